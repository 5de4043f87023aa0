/** Describes a broker's log directories. This requires DESCRIBE on the cluster. */
import { ErrorCode } from "../../protocol/errors.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import type { TopicPartition } from "../consumer/fetch.ts";

export interface LogDir {
  readonly path: string;
  /** Set if the directory is offline. */
  readonly errorCode: number;
  /** The volume's size and free space, or null if they are unknown. */
  readonly totalBytes: number | null;
  readonly usableBytes: number | null;
  /** Whether it accepts no new replicas (KIP-1066). */
  readonly isCordoned: boolean;
  /** A future log is still being copied from another directory, and is not a replica yet. */
  readonly logs: readonly (TopicPartition & { bytes: number; isFuture: boolean })[];
}

/** Returns the unchecked response, for diagnostics. */
export function sendDescribeLogDirs(
  cluster: ClusterClient,
  node: Node,
  selected: readonly TopicPartition[] | null = null,
) {
  const topics = selected && Array.from(
    Map.groupBy(selected, ({ topic }) => topic),
    ([topic, ofTopic]) => ({ topic, partitions: ofTopic.map(({ partition }) => partition) }),
  );
  return cluster.sendToNode(node, DescribeLogDirs, { topics });
}

/** Includes the logs of the selected partitions, or of all partitions. Throws `KafkaError`. */
export async function describeLogDirs(
  cluster: ClusterClient,
  node: Node,
  selected: readonly TopicPartition[] | null = null,
): Promise<LogDir[]> {
  const response = await sendDescribeLogDirs(cluster, node, selected);
  requireNoError(response.errorCode);
  return response.results.map(({ errorCode, totalBytes, usableBytes, ...directory }) => ({
    path: directory.logDir,
    errorCode,
    totalBytes: errorCode === ErrorCode.NONE && totalBytes >= 0 ? totalBytes : null,
    usableBytes: errorCode === ErrorCode.NONE && usableBytes >= 0 ? usableBytes : null,
    isCordoned: directory.isCordoned,
    logs: directory.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, partitionSize, isFutureKey }) => {
        return { topic, partition, bytes: partitionSize, isFuture: isFutureKey };
      })
    ),
  }));
}
