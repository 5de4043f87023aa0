/** `cluster rebalance`, `cluster drain` and `cluster elect-leaders`: redistribute replicas and leaders. */
import {
  applyMinIsr,
  type MinIsrChange,
  planConfiguredMinIsr,
} from "../../../client/admin/min_isr.ts";
import {
  canRecord,
  clearFinishedOperation,
  electLeaders,
  operationOf,
  startPlan,
} from "../../../client/admin/reassignment/execute.ts";
import {
  type ClusterPartition,
  type PartitionId,
  partitionLabel,
  readPartitions,
} from "../../../client/admin/reassignment/layout.ts";
import { noticeText, partitionList } from "../../../client/admin/reassignment/notices.ts";
import {
  changesReplicas,
  durationMsMin,
  type Goal,
  type Plan,
  type ReplicationFactors,
} from "../../../client/admin/reassignment/plan.ts";
import { ProgressMeter } from "../../../client/admin/reassignment/progress.ts";
import { readPlan } from "../../../client/admin/reassignment/read_plan.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type Command, ExitCode, InputError, noArguments, onlyArgument } from "../../command.ts";
import { withCluster } from "../../connection/connect.ts";
import { printError, printLine } from "../../format/output.ts";
import { sizeText } from "../../format/size.ts";
import {
  planUncleanElections,
  runUncleanElections,
  type UncleanElection,
} from "../../../client/admin/elections.ts";
import { minIsrChangeText } from "./min_isr.ts";
import { nodeId } from "./node_id.ts";
import { durationText, pollDelay, rateText, waitForReassignments } from "./progress.ts";
import { offerLines, readDefaultTargets, readOffer } from "./rebalance_offer.ts";
import { CHANGE_OPTIONS, printResult, printWarnings } from "./result.ts";
import { throttleRate } from "./throttle.ts";

/** A broker's metadata can trail the controller's, so the result is checked up to this many times. */
const VERIFY_ATTEMPTS_MAX = 10;

export const REASSIGN_OPTIONS = {
  ...CHANGE_OPTIONS,
  throttle: {
    value: "RATE",
    summary: "Limit the bytes per second that each broker copies, such as 50MB",
  },
} as const;

const WAIT_NOTES =
  "The command shows its progress and waits for the reassignments. If you interrupt it, they\n" +
  "continue; see `takhin cluster reassignments` and `takhin cluster cancel`.";

export function throttleOption(args: Arguments): number | null {
  const text = args.text("throttle");
  return text === undefined ? null : throttleRate(text);
}

/** Throws `InputError` if the goal is impossible. */
async function requirePlan(cluster: ClusterClient, goal: Goal): Promise<Plan> {
  const plan = await cluster.withRetries(() => readPlan(cluster, goal));
  if (plan.impossible !== null) throw new InputError(noticeText(plan.impossible));
  printWarnings(plan.warnings);
  return plan;
}

export function printPlan(args: Arguments, plan: Plan, throttle: number | null): void {
  for (const change of args.has("json") ? [] : plan.changes.filter(changesReplicas)) {
    printLine(`${partitionLabel(change)}  ${change.before} -> ${change.after}`);
  }
  if (plan.partitionsMoved === 0 || plan.bytesToCopy === null) return;
  const ms = durationMsMin(plan, throttle);
  const duration = ms === null
    ? ""
    : `, which takes about ${durationText(ms)} at ${rateText(throttle!)} per broker`;
  printError(`${sizeText(plan.bytesToCopy)} to copy${duration}`);
}

/** The partitions that did not reach their target, or that are still on the drained broker. */
async function findIncomplete(
  cluster: ClusterClient,
  { goal, changes }: Plan,
): Promise<PartitionId[]> {
  const targets = new Map(changes.map((each) => [partitionLabel(each), `${each.after}`]));
  for (let attempt = 1;; attempt++) {
    const all = await cluster.withRetries(() => readPartitions(cluster));
    const missed = all.filter((each) =>
      (targets.get(partitionLabel(each)) ?? `${each.replicas}`) !== `${each.replicas}`
    );
    if (missed.length === 0 || attempt === VERIFY_ATTEMPTS_MAX) {
      const left = goal.kind === "drain"
        ? all.filter(({ replicas }) => replicas.includes(goal.broker))
        : missed;
      return left.map(({ topic, partition }) => ({ topic, partition }));
    }
    await pollDelay();
  }
}

interface Outcome {
  readonly elected: number;
  readonly incomplete: readonly PartitionId[];
}

export async function executePlan(
  cluster: ClusterClient,
  plan: Plan,
  throttle: number | null,
): Promise<Outcome> {
  const isRecorded = await startPlan(cluster, plan, throttle);
  const labels = new Set(plan.changes.map(partitionLabel));
  const afterward = isRecorded
    ? `the controller ${
      throttle === null ? "" : "removes the throttle and "
    }elects the preferred leaders`
    : "run `takhin cluster elect-leaders`";
  const minIsr = plan.goal.kind === "rebalance" && plan.goal.replicationFactor !== undefined
    ? " Then run this command again to raise min.insync.replicas."
    : "";
  await waitForReassignments(cluster, {
    meter: new ProgressMeter(operationOf(plan, cluster.clock.now())),
    isDone: ({ partitions }) => !partitions.some((each) => labels.has(partitionLabel(each))),
    note: `When they are complete, ${afterward}.${minIsr}`,
  });
  if (isRecorded) await cluster.withRetries(() => clearFinishedOperation(cluster));
  const incomplete = await findIncomplete(cluster, plan);
  const skipped = new Set(incomplete.map(partitionLabel));
  const changes = plan.changes.filter((each) => !skipped.has(partitionLabel(each)));
  const { elected, warnings } = await cluster.withRetries(() => electLeaders(cluster, { changes }));
  printWarnings(warnings);
  return { elected, incomplete };
}

/** Must run after the replicas are copied: until then, a higher minimum would block acks=all. */
async function raiseMinIsr(
  cluster: ClusterClient,
  factors: ReplicationFactors,
  isDryRun: boolean,
): Promise<MinIsrChange[]> {
  const replicasMin = typeof factors === "number"
    ? factors
    : factors.values().reduce((lowest, each) => Math.min(lowest, each), Infinity);
  try {
    const changes = await cluster.withRetries(() => planConfiguredMinIsr(cluster, replicasMin));
    if (!isDryRun) await cluster.withRetries(() => applyMinIsr(cluster, changes));
    return changes;
  } catch (error) {
    // Rebalancing itself needs only the Alter permission, and has succeeded.
    if (!(error instanceof KafkaError && error.errorName.endsWith("AUTHORIZATION_FAILED"))) {
      throw error;
    }
    printError(
      `min.insync.replicas was not raised (${error.errorName}); run "takhin cluster set-min-isr" ` +
        "with the DescribeConfigs and AlterConfigs permissions",
    );
    return [];
  }
}

function incompleteError({ goal }: Plan, incomplete: readonly PartitionId[]): InputError {
  const count = pluralize(incomplete.length, "partition");
  const problem = goal.kind === "drain"
    ? `broker ${goal.broker} still has replicas of ${count}`
    : `the reassignment of ${count} was canceled or replaced`;
  return new InputError(
    `${problem}: ${partitionList(incomplete)}; run this command again to finish`,
  );
}

/** Prints the plan and, unless this is a dry run, executes it. */
function reassign(args: Arguments, goal: Goal): Promise<number> {
  const throttle = throttleOption(args);
  const dryRun = args.has("dry-run");
  return withCluster(args, async (cluster) => {
    const plan = await requirePlan(cluster, goal);
    if (throttle !== null) await canRecord(cluster, plan, throttle);
    const belowDefault = goal.kind === "rebalance" ? await readOffer(cluster, plan) : null;
    printPlan(args, plan, throttle);
    const { elected, incomplete } = dryRun
      ? { elected: 0, incomplete: [] }
      : await executePlan(cluster, plan, throttle);
    const factors = goal.kind === "rebalance" ? goal.replicationFactor : undefined;
    const minIsrChanges = factors !== undefined && incomplete.length === 0
      ? await raiseMinIsr(cluster, factors, dryRun)
      : [];
    const { changes: partitions, brokers, partitionsMoved, newReplicas, bytesToCopy, warnings } =
      plan;
    const count = partitions.filter(changesReplicas).length;
    const summary = `${pluralize(count, "partition")} (${pluralize(newReplicas, "new replica")})`;
    const line = dryRun
      ? `Would reassign ${summary}.`
      : `Reassigned ${summary} and elected ${pluralize(elected, "preferred leader")}.`;
    printResult(
      args,
      {
        dryRun,
        partitionsMoved,
        newReplicas,
        bytesToCopy,
        elected,
        incomplete,
        minIsrChanges,
        ...goal.kind === "rebalance" && { belowDefault },
        warnings,
        brokers,
        partitions,
      },
      incomplete.length > 0
        ? []
        : [line, ...minIsrChanges.map(minIsrChangeText), ...offerLines(belowDefault)],
    );
    if (incomplete.length > 0) throw incompleteError(plan, incomplete);
    return ExitCode.OK;
  });
}

export const clusterRebalance: Command = {
  name: "cluster rebalance",
  summary: "Balance replicas and leaders across brokers with the fewest moves",
  usage: "cluster rebalance [--replication-factor N] [--throttle RATE] [--dry-run] [OPTION]...",
  options: {
    ...REASSIGN_OPTIONS,
    "replication-factor": {
      value: "N",
      letter: "r",
      summary: 'Raise all topics, even internal ones, to N replicas or "default"',
    },
  },
  notes: `${WAIT_NOTES}\nThe replicas of a partition are placed in different racks if possible.\n` +
    "Each topic's leaders and replicas are spread evenly. Topics below their default replication\n" +
    "factor are listed, with the command that raises them.\n" +
    '"default" is default.replication.factor, or the config for an internal topic, such as\n' +
    "offsets.topic.replication.factor.\n" +
    "With --replication-factor, min.insync.replicas is then raised to the value in the brokers'\n" +
    "configuration files (default: 2 for three replicas), for the cluster and its internal topics.",
  async run(args) {
    noArguments(args);
    if (args.text("replication-factor") === "default") {
      const replicationFactor = await withCluster(
        args,
        (cluster) => cluster.withRetries(() => readDefaultTargets(cluster)),
      );
      return reassign(args, { kind: "rebalance", replicationFactor });
    }
    const replicas = args.integer("replication-factor", 1) ?? 1;
    return reassign(args, {
      kind: "rebalance",
      replicationFactor: replicas > 1 ? replicas : undefined,
    });
  },
};

export const clusterDrain: Command = {
  name: "cluster drain",
  summary: "Move all replicas off a broker before removing it",
  usage: "cluster drain NODE [--throttle RATE] [--dry-run] [OPTION]...",
  options: REASSIGN_OPTIONS,
  notes: `${WAIT_NOTES}\nIt exits with code 1 if the broker still has replicas at the end.`,
  run: (args) => reassign(args, { kind: "drain", broker: nodeId(onlyArgument(args, "node ID")) }),
};

export const clusterElectLeaders: Command = {
  name: "cluster elect-leaders",
  summary: "Elect the preferred leaders, or run an unclean election",
  usage: "cluster elect-leaders [--unclean [--topic TOPIC]] [--dry-run] [OPTION]...",
  options: {
    ...CHANGE_OPTIONS,
    unclean: { summary: "Elect leaders for offline partitions; records may be lost" },
    topic: { value: "TOPIC", summary: "Topic for --unclean (default: all)" },
    partition: { value: "N", summary: "Partition of that topic (default: all)" },
  },
  notes:
    "The preferred leader is a partition's first replica. It is elected only if it is in the ISR.\n" +
    "An unclean election picks the most complete running replica. Acknowledged records that\n" +
    "only stopped brokers have may be lost, so start those brokers instead if you can.",
  run(args) {
    noArguments(args);
    if (args.has("unclean")) {
      return withCluster(args, (cluster) => electUncleanLeaders(cluster, args));
    }
    if (args.has("topic") || args.has("partition")) {
      throw new ArgumentError("--topic and --partition require --unclean");
    }
    const dryRun = args.has("dry-run");
    return withCluster(args, async (cluster) => {
      const plan = await requirePlan(cluster, { kind: "election" });
      const { changes: partitions, brokers } = plan;
      const { elected, warnings: failures } = dryRun
        ? { elected: 0, warnings: [] }
        : await electLeaders(cluster, plan);
      printWarnings(failures);
      printResult(args, {
        dryRun,
        elected,
        warnings: [...plan.warnings, ...failures],
        brokers,
        partitions,
      }, [
        ...partitions.map((each) =>
          `${partitionLabel(each)}  leader ${each.leaderBefore} -> ${each.leaderAfter}`
        ),
        `${dryRun ? "Would elect" : "Elected"} ${
          pluralize(dryRun ? partitions.length : elected, "preferred leader")
        }.`,
      ]);
      return failures.length === 0 ? ExitCode.OK : ExitCode.FAILED;
    });
  },
};

/** Returns the partitions that `--topic` and `--partition` select. Throws if they match none. */
async function selectedPartitions(
  cluster: ClusterClient,
  args: Arguments,
): Promise<ClusterPartition[]> {
  const topic = args.text("topic");
  const index = args.integer("partition", 0);
  if (topic === undefined && index !== undefined) {
    throw new InputError("--partition requires --topic");
  }
  const all = await readPartitions(cluster);
  if (topic === undefined) return all;
  const selected = all.filter((each) =>
    each.topic === topic && each.partition === (index ?? each.partition)
  );
  if (selected.length > 0) return selected;
  throw new InputError(
    index === undefined ? `topic ${topic} not found` : `partition ${topic}-${index} not found`,
  );
}

function describe({ running, down, error }: UncleanElection): string {
  if (running.length === 0) return `no replica is running; start broker ${down.join(" or ")}`;
  if (error !== undefined) return `failed: ${error}`;
  const lost = down.length === 0 ? "that it lacks" : `that only broker ${down.join(" or ")} has`;
  return `most complete replica of ${running.join(", ")}; acknowledged records ${lost} may be lost`;
}

/** `cluster elect-leaders --unclean`: elects leaders although committed records may be lost. */
async function electUncleanLeaders(
  cluster: ClusterClient,
  args: Arguments,
): Promise<number> {
  const dryRun = args.has("dry-run");
  const partitions = await planUncleanElections(cluster, await selectedPartitions(cluster, args));
  if (!dryRun) await runUncleanElections(cluster, partitions);
  const count =
    partitions.filter(({ running, error }) => running.length > 0 && error === undefined).length;
  printResult(args, { dryRun, elected: dryRun ? 0 : count, partitions }, [
    ...partitions.map((each) => `${partitionLabel(each)}  ${describe(each)}`),
    `${dryRun ? "Would elect" : "Elected"} ${pluralize(count, "leader")} by unclean election.`,
  ]);
  return count === partitions.length ? ExitCode.OK : ExitCode.FAILED;
}
