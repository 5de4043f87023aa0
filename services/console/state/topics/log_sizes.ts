/** Collects the disk usage of partitions from all brokers. */
import type { TopicImage } from "../../../host.ts";
import { ascending } from "../../../../client/availability.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import { DescribeLogDirs } from "../../../../protocol/messages/35_describe_log_dirs.ts";
import type { Nodes } from "../nodes.ts";

export interface LogDirectory {
  readonly nodeId: number;
  readonly path: string;
  readonly errorCode: number;
  /** The total size of its logs. */
  readonly bytes: number;
  readonly totalBytes: number | null;
  readonly usableBytes: number | null;
}

export interface LogSizes {
  readonly directories: readonly LogDirectory[];
  /** The size of each partition's replica on a broker, keyed by `NODE/TOPIC`. */
  readonly replicas: ReadonlyMap<string, ReadonlyMap<number, number>>;
  /** Brokers that host replicas, and did not respond or have an offline log directory. */
  readonly missingNodes: readonly number[];
}

const orNull = (bytes: number) => bytes < 0 ? null : bytes;

export async function logSizes(
  nodes: Nodes,
  topics: ReadonlyMap<string, TopicImage>,
): Promise<LogSizes> {
  const replicas = new Map<string, Map<number, number>>();
  const directories = await nodes.queryAll(async (node) => {
    const { results } = await nodes.client.sendToNode(node, DescribeLogDirs, { topics: null });
    return results.map(({ errorCode, logDir, topics, totalBytes, usableBytes }): LogDirectory => {
      let bytes = 0;
      for (const { name, partitions } of topics) {
        const key = `${node.id}/${name}`;
        const sizes = replicas.get(key) ?? new Map<number, number>();
        replicas.set(key, sizes);
        for (const { partitionIndex, partitionSize, isFutureKey } of partitions) {
          bytes += partitionSize;
          // A future log, which is still being copied, is not a replica yet.
          if (!isFutureKey) sizes.set(partitionIndex, partitionSize);
        }
      }
      return {
        nodeId: node.id,
        path: logDir,
        errorCode,
        bytes,
        totalBytes: errorCode === ErrorCode.NONE ? orNull(totalBytes) : null,
        usableBytes: errorCode === ErrorCode.NONE ? orNull(usableBytes) : null,
      };
    });
  });
  const complete = new Set(directories.map(({ nodeId }) => nodeId));
  for (const { nodeId, errorCode } of directories) {
    if (errorCode !== ErrorCode.NONE) complete.delete(nodeId);
  }
  const missing = new Set<number>();
  for (const { partitions } of topics.values()) {
    for (const partition of partitions) {
      for (const id of partition.replicas) if (!complete.has(id)) missing.add(id);
    }
  }
  return { directories, replicas, missingNodes: ascending(missing) };
}

/** Returns the size of a partition's replica on a broker, or null if it is unknown. */
export function sizeOf(
  { replicas }: LogSizes,
  nodeId: number,
  topic: string,
  partition: number,
): number | null {
  return replicas.get(`${nodeId}/${topic}`)?.get(partition) ?? null;
}
