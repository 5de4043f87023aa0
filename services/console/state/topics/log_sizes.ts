/** Collects the disk usage of partitions from all brokers. */
import type { TopicImage } from "../../../host.ts";
import { describeLogDirs, type LogDir } from "../../../../client/admin/log_dirs.ts";
import { ascending } from "../../../../client/availability.ts";
import { ErrorCode } from "../../../../protocol/errors.ts";
import type { Nodes } from "../nodes.ts";

export interface LogDirectory extends Omit<LogDir, "logs"> {
  readonly nodeId: number;
  /** The total size of its logs. */
  readonly bytes: number;
}

export interface LogSizes {
  readonly directories: readonly LogDirectory[];
  /** The size of each partition's replica on a broker, keyed by `NODE/TOPIC`. */
  readonly replicas: ReadonlyMap<string, ReadonlyMap<number, number>>;
  /** Brokers that host replicas, and did not respond or have an offline log directory. */
  readonly missingNodes: readonly number[];
}

export async function logSizes(
  nodes: Nodes,
  topics: ReadonlyMap<string, TopicImage>,
): Promise<LogSizes> {
  const replicas = new Map<string, Map<number, number>>();
  const directories = await nodes.queryAll(async (node) => {
    const found = await describeLogDirs(nodes.client, node);
    return found.map(({ logs, ...directory }): LogDirectory => {
      let total = 0;
      for (const { topic, partition, bytes, isFuture } of logs) {
        const key = `${node.id}/${topic}`;
        total += bytes;
        if (!isFuture) replicas.set(key, (replicas.get(key) ?? new Map()).set(partition, bytes));
      }
      return { ...directory, nodeId: node.id, bytes: total };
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
