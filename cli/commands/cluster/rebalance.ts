/** `cluster rebalance` and `cluster drain`: replicas and leaders go where they belong. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { applyMinIsr, planConfiguredMinIsr } from "../../../client/admin/min_isr.ts";
import type { Arguments } from "../../../lib/text/args.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type Command, ExitCode, InputError, noArguments, onlyArgument } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { complain, counted, printLine } from "../../format/output.ts";
import { evenLeaders } from "./leadership.ts";
import { printMinIsrChanges } from "./min_isr.ts";
import { nodeId } from "./node_id.ts";
import { electPreferred, move, movingPartitions } from "./moving.ts";
import {
  changed,
  drained,
  type PlacedPartition,
  PlacementError,
  rebalanced,
  replicated,
} from "./placement.ts";
import { type ClusterNode, nameOf, readNodes, readPartitions } from "./state.ts";

const OPTIONS = {
  ...CONNECT_OPTIONS,
  "dry-run": { summary: "Only shows what would change." },
} as const;

/** Says what all partitions are to be like, in the same order. */
type Plan = (
  partitions: readonly PlacedPartition[],
  nodes: readonly ClusterNode[],
) => readonly PlacedPartition[];

/** Puts changed partitions in the place of those that they were. */
function withChanges(
  partitions: readonly PlacedPartition[],
  changes: readonly PlacedPartition[],
): PlacedPartition[] {
  const byName = new Map(changes.map((each) => [nameOf(each), each]));
  return partitions.map((each) => byName.get(nameOf(each)) ?? each);
}

/** Shows and does what is planned. */
async function carryOut(args: Arguments, cluster: ClusterClient, plan: Plan): Promise<void> {
  const moving = await movingPartitions(cluster);
  if (moving.size > 0) {
    throw new InputError(`${counted(moving.size, "partition is", "partitions are")} moving; wait`);
  }
  const { nodes } = await readNodes(cluster);
  const all = await readPartitions(cluster);
  const partitions = all.filter(({ leader }) => leader !== null);
  const offline = all.filter(({ leader }) => leader === null);
  if (offline.length > 0) {
    complain(`offline partitions cannot be copied and stay as they are: ${offline.map(nameOf)}`);
  }
  const changes = changed(partitions, plan(partitions, nodes));
  const before = new Map(partitions.map((each) => [nameOf(each), each.replicas]));
  let copies = 0;
  for (const change of changes) {
    const old = before.get(nameOf(change))!;
    copies += change.replicas.filter((id) => !old.includes(id)).length;
    printLine(`${nameOf(change)}  ${old} -> ${change.replicas}`);
  }
  const what = `${counted(changes.length, "partition")}, ${counted(copies, "replica")} to copy`;
  if (args.has("dry-run")) return printLine(`Would change: ${what}.`);
  await move(cluster, changes);
  const elected = await electPreferred(cluster);
  printLine(`Changed: ${what}; ${counted(elected, "leader")} elected.`);
}

/** Must run after the replicas are copied: until then, a higher minimum would block acks=all. */
async function raiseMinIsr(args: Arguments, cluster: ClusterClient): Promise<void> {
  try {
    const changes = await cluster.retrying(() => planConfiguredMinIsr(cluster));
    if (!args.has("dry-run")) await cluster.retrying(() => applyMinIsr(cluster, changes));
    printMinIsrChanges(changes);
  } catch (error) {
    // Rebalancing itself needs only the Alter permission, and has succeeded.
    if (!(error instanceof KafkaError && error.errorName.endsWith("AUTHORIZATION_FAILED"))) {
      throw error;
    }
    complain(
      `min.insync.replicas was not raised (${error.errorName}); run "takhin cluster set-min-isr" ` +
        "with the DescribeConfigs and AlterConfigs permissions",
    );
  }
}

export const clusterRebalance: Command = {
  name: "cluster rebalance",
  summary: "Spreads replicas and leaders evenly over the nodes, with the fewest moves.",
  usage: "cluster rebalance [--replication-factor N] [--dry-run] [OPTION]...",
  options: {
    ...OPTIONS,
    "replication-factor": {
      value: "N",
      letter: "r",
      summary: "Add replicas to partitions that have fewer than N.",
    },
  },
  notes:
    "Replicas of a partition go to different racks where there are enough. It waits until all is\n" +
    "copied; interrupted, the cluster goes on, and another run does the rest.\n" +
    "With --replication-factor, min.insync.replicas is then raised to the value in the brokers'\n" +
    "configuration files, for the cluster and its internal topics.",
  run(args) {
    noArguments(args);
    const replicas = args.integer("replication-factor", 1) ?? 1;
    return withCluster(args, async (cluster) => {
      await carryOut(args, cluster, (partitions, nodes) => {
        const [up, down] = [nodes.filter(({ isUp }) => isUp), nodes.filter(({ isUp }) => !isUp)];
        if (down.length > 0) {
          complain(`what is on nodes that are down stays there: ${down.map(({ id }) => id)}`);
        }
        if (up.length < replicas) {
          complain(
            `replication factor ${replicas} needs ${replicas} running brokers, found ${up.length}; run this again once they are up`,
          );
        }
        const enough = withChanges(partitions, replicated(partitions, replicas, up));
        const placed = withChanges(enough, rebalanced(enough, up, down));
        return evenLeaders(placed, up.map(({ id }) => id));
      });
      if (replicas > 1) await raiseMinIsr(args, cluster);
      return ExitCode.OK;
    });
  },
};

export const clusterDrain: Command = {
  name: "cluster drain",
  summary: "Moves all replicas off a node, so that it can go.",
  usage: "cluster drain NODE [--dry-run] [OPTION]...",
  options: OPTIONS,
  run(args) {
    const leaving = nodeId(onlyArgument(args, "the node's id"));
    return withCluster(args, async (cluster) => {
      await carryOut(args, cluster, (partitions, nodes) => {
        if (!nodes.some(({ id }) => id === leaving)) {
          throw new InputError(`there is no node ${leaving}, only ${nodes.map(({ id }) => id)}`);
        }
        const others = nodes.filter(({ id, isUp }) => isUp && id !== leaving);
        const changes = orInputError(() => drained(partitions, leaving, others));
        const names = new Set(changes.map(nameOf));
        const placed = withChanges(partitions, changes);
        const ids = others.map(({ id }) => id);
        return evenLeaders(placed, ids, (each) => names.has(nameOf(each)));
      });
      return ExitCode.OK;
    });
  },
};

/** A plan that cannot be made is the asker's to mend. */
function orInputError<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (error instanceof PlacementError) throw new InputError(error.message);
    throw error;
  }
}
