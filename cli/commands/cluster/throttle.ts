/** `cluster throttle`: the reassignment throttle, and Kafka's replication throttles. */
import { setThrottle } from "../../../client/admin/reassignment/execute.ts";
import { NOTICES } from "../../../client/admin/reassignment/notices.ts";
import {
  readOperationConfigs,
  THROTTLE_BYTES_PER_SECOND_MIN,
} from "../../../client/admin/reassignment/operation_configs.ts";
import {
  readReplicationThrottles,
  removeReplicationThrottles,
  type ReplicationThrottles,
} from "../../../client/admin/reassignment/replication_throttles.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { parseBytes } from "../../../lib/text/units.ts";
import { type Command, ExitCode, noArguments, onlyArgument } from "../../command.ts";
import { withCluster } from "../../connection/connect.ts";
import { rateText } from "./progress.ts";
import { CHANGE_OPTIONS, printResult, printWarnings } from "./result.ts";

const REMOVE = "remove-replication-throttles";

/** Parses `50MB` or `50MB/s` into bytes per second. Throws `ArgumentError`. */
export function throttleRate(text: string): number {
  const rate = parseBytes(text.replace(/\/s$/, ""));
  if (rate !== null && rate >= THROTTLE_BYTES_PER_SECOND_MIN) return rate;
  throw new ArgumentError(
    `invalid throttle "${text}": expected at least 1kB per second, such as 50MB or 1GiB`,
  );
}

const throttleText = (rate: number | null) => rate === null ? "none" : rateText(rate);

function throttleLines({ brokers, topics }: ReplicationThrottles): string[] {
  return [
    ...brokers.map(({ broker, leaderBytesPerSecond: leader, followerBytesPerSecond: follower }) =>
      `  ${broker === null ? "all brokers" : `broker ${broker}`}  leader ${
        throttleText(leader)
      }  follower ${throttleText(follower)}`
    ),
    ...topics.map(({ topic, leaderReplicas, followerReplicas }) =>
      `  topic ${topic}  leader ${leaderReplicas ?? "none"}  follower ${followerReplicas ?? "none"}`
    ),
  ];
}

async function readThrottles(cluster: ClusterClient): Promise<ReplicationThrottles> {
  const { topics } = await cluster.metadata(null);
  const throttles = await readReplicationThrottles(cluster, topics.map(({ name }) => name!));
  const { missingBrokers } = throttles;
  if (missingBrokers.length > 0) printWarnings([NOTICES.throttlesUnknown(missingBrokers)]);
  return throttles;
}

async function show(args: Arguments, cluster: ClusterClient): Promise<void> {
  // This fails without the DescribeConfigs permission, so a missing rate below is not just hidden.
  const throttles = await readThrottles(cluster);
  const rate = (await readOperationConfigs(cluster))?.throttleBytesPerSecond ?? null;
  const lines = throttleLines(throttles);
  printResult(args, { throttleBytesPerSecond: rate, replicationThrottles: throttles }, [
    `reassignment throttle: ${throttleText(rate)}`,
    `replication throttles: ${lines.length || "none"}`,
    ...lines,
  ]);
}

async function remove(args: Arguments, cluster: ClusterClient): Promise<void> {
  const dryRun = args.has("dry-run");
  const removed = await readThrottles(cluster);
  if (!dryRun) await removeReplicationThrottles(cluster, removed);
  const lines = throttleLines(removed);
  const heading = `${dryRun ? "Would remove" : "Removed"} these replication throttles:`;
  printResult(
    args,
    { dryRun, removed },
    lines.length === 0 ? ["No replication throttles found."] : [heading, ...lines],
  );
}

export const clusterThrottle: Command = {
  name: "cluster throttle",
  summary: "Show, change or remove the throttles of reassignments",
  usage: "cluster throttle [RATE|none] [--dry-run] [OPTION]...",
  options: {
    ...CHANGE_OPTIONS,
    [REMOVE]: { summary: "Remove Kafka's replication throttles from all brokers and topics" },
  },
  notes:
    "RATE, such as 50MB, limits the bytes per second that each broker copies for the reassignments\n" +
    "in progress, and ends with them. Replication throttles (*.replication.throttled.*) are separate.\n" +
    "kafka-reassign-partitions leaves them behind unless you run it with --verify.",
  run(args) {
    if (args.has(REMOVE) || args.positional.length === 0) {
      noArguments(args, `; --${REMOVE} takes no rate`);
      return withCluster(args, async (cluster) => {
        await (args.has(REMOVE) ? remove : show)(args, cluster);
        return ExitCode.OK;
      });
    }
    const text = onlyArgument(args, "rate");
    const after = text === "none" ? null : throttleRate(text);
    const dryRun = args.has("dry-run");
    return withCluster(args, async (cluster) => {
      const before = await setThrottle(cluster, after, dryRun);
      const verb = dryRun ? "Would change" : "Changed";
      printResult(args, { dryRun, before, after }, [
        `${verb} the reassignment throttle from ${throttleText(before)} to ${throttleText(after)}.`,
      ]);
      return ExitCode.OK;
    });
  },
};
