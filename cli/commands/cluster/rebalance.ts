/** `cluster rebalance` and `cluster drain`: redistribute replicas and leaders. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { applyMinIsr, planConfiguredMinIsr } from "../../../client/admin/min_isr.ts";
import type { Arguments } from "../../../lib/text/args.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type Command, ExitCode, InputError, noArguments, onlyArgument } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { printError, printLine } from "../../format/output.ts";
import { balanceLeaders } from "./leadership.ts";
import { printMinIsrChanges } from "./min_isr.ts";
import { nodeId } from "./node_id.ts";
import { electPreferred, reassign, reassigningPartitions } from "./reassignment.ts";
import {
  changedPartitions,
  type PlacedPartition,
  PlacementError,
  planDrain,
  planRebalance,
  planReplicationFactor,
} from "./placement.ts";
import { type ClusterNode, partitionLabel, readNodes, readPartitions } from "./state.ts";

const OPTIONS = {
  ...CONNECT_OPTIONS,
  "dry-run": { summary: "Show the changes without applying them" },
} as const;

/** Returns the target assignment of all partitions, in the same order. */
type Plan = (
  partitions: readonly PlacedPartition[],
  nodes: readonly ClusterNode[],
) => readonly PlacedPartition[];

/** Replaces each partition with its changed version, if there is one. */
function withChanges(
  partitions: readonly PlacedPartition[],
  changes: readonly PlacedPartition[],
): PlacedPartition[] {
  const byName = new Map(changes.map((each) => [partitionLabel(each), each]));
  return partitions.map((each) => byName.get(partitionLabel(each)) ?? each);
}

/** Prints the plan and, unless this is a dry run, executes it. */
async function executePlan(args: Arguments, cluster: ClusterClient, plan: Plan): Promise<void> {
  const moving = await reassigningPartitions(cluster);
  if (moving.size > 0) {
    throw new InputError(
      `${pluralize(moving.size, "reassignment is", "reassignments are")} in progress; retry ` +
        "after completion",
    );
  }
  const { nodes } = await readNodes(cluster);
  const all = await readPartitions(cluster);
  const partitions = all.filter(({ leader }) => leader !== null);
  const offline = all.filter(({ leader }) => leader === null);
  if (offline.length > 0) {
    printError(`skipping offline partitions: ${offline.map(partitionLabel)}`);
  }
  const changes = changedPartitions(partitions, plan(partitions, nodes));
  const before = new Map(partitions.map((each) => [partitionLabel(each), each.replicas]));
  let newReplicas = 0;
  for (const change of changes) {
    const old = before.get(partitionLabel(change))!;
    newReplicas += change.replicas.filter((id) => !old.includes(id)).length;
    printLine(`${partitionLabel(change)}  ${old} -> ${change.replicas}`);
  }
  const summary = `${pluralize(changes.length, "partition")} (${
    pluralize(newReplicas, "new replica")
  })`;
  if (args.has("dry-run")) return printLine(`Would reassign ${summary}.`);
  await reassign(cluster, changes);
  const elected = await electPreferred(cluster);
  printLine(`Reassigned ${summary} and elected ${pluralize(elected, "preferred leader")}.`);
}

/** Must run after the replicas are copied: until then, a higher minimum would block acks=all. */
async function raiseMinIsr(args: Arguments, cluster: ClusterClient): Promise<void> {
  try {
    const changes = await cluster.withRetries(() => planConfiguredMinIsr(cluster));
    if (!args.has("dry-run")) await cluster.withRetries(() => applyMinIsr(cluster, changes));
    printMinIsrChanges(changes);
  } catch (error) {
    // Rebalancing itself needs only the Alter permission, and has succeeded.
    if (!(error instanceof KafkaError && error.errorName.endsWith("AUTHORIZATION_FAILED"))) {
      throw error;
    }
    printError(
      `min.insync.replicas was not raised (${error.errorName}); run "takhin cluster set-min-isr" ` +
        "with the DescribeConfigs and AlterConfigs permissions",
    );
  }
}

export const clusterRebalance: Command = {
  name: "cluster rebalance",
  summary: "Balance replicas and leaders across brokers with the fewest moves",
  usage: "cluster rebalance [--replication-factor N] [--dry-run] [OPTION]...",
  options: {
    ...OPTIONS,
    "replication-factor": {
      value: "N",
      letter: "r",
      summary: "Add replicas to partitions that have fewer than N",
    },
  },
  notes: "The replicas of a partition are placed in different racks if possible. The command " +
    "waits for the\nreassignments to complete. If you interrupt it, they continue; run it " +
    "again to finish.\nWith --replication-factor, min.insync.replicas is then raised to the " +
    "value in the brokers'\nconfiguration files, for the cluster and its internal topics.",
  run(args) {
    noArguments(args);
    const replicas = args.integer("replication-factor", 1) ?? 1;
    return withCluster(args, async (cluster) => {
      await executePlan(args, cluster, (partitions, nodes) => {
        const [up, down] = [nodes.filter(({ isUp }) => isUp), nodes.filter(({ isUp }) => !isUp)];
        if (down.length > 0) {
          printError(`skipping replicas on brokers that are down: ${down.map(({ id }) => id)}`);
        }
        if (up.length < replicas) {
          printError(
            `replication factor ${replicas} needs ${replicas} running brokers, found ${up.length}; run this again once they are up`,
          );
        }
        const expanded = withChanges(partitions, planReplicationFactor(partitions, replicas, up));
        const placed = withChanges(expanded, planRebalance(expanded, up, down));
        return balanceLeaders(placed, up.map(({ id }) => id));
      });
      if (replicas > 1) await raiseMinIsr(args, cluster);
      return ExitCode.OK;
    });
  },
};

export const clusterDrain: Command = {
  name: "cluster drain",
  summary: "Move all replicas off a broker before removing it",
  usage: "cluster drain NODE [--dry-run] [OPTION]...",
  options: OPTIONS,
  run(args) {
    const leaving = nodeId(onlyArgument(args, "node ID"));
    return withCluster(args, async (cluster) => {
      await executePlan(args, cluster, (partitions, nodes) => {
        if (!nodes.some(({ id }) => id === leaving)) {
          throw new InputError(
            `broker ${leaving} not found; the brokers are ${nodes.map(({ id }) => id)}`,
          );
        }
        const others = nodes.filter(({ id, isUp }) => isUp && id !== leaving);
        const changes = orInputError(() => planDrain(partitions, leaving, others));
        const names = new Set(changes.map(partitionLabel));
        const placed = withChanges(partitions, changes);
        const ids = others.map(({ id }) => id);
        return balanceLeaders(placed, ids, (each) => names.has(partitionLabel(each)));
      });
      return ExitCode.OK;
    });
  },
};

/** Reports an impossible plan as a user error, without a stack trace. */
function orInputError<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof PlacementError) throw new InputError(error.message);
    throw error;
  }
}
