/** Estimates how much a follower must still copy before it can join its ISRs. */
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type ClusterClient, ConnectionError, type Node } from "../../cluster.ts";
import { describeLogDirs } from "../log_dirs.ts";
import { type ClusterPartition, partitionLabel } from "./layout.ts";

/** The estimate is optional, so a broker that hangs must not delay the caller for long. */
const TIMEOUT_MS = 2_000;

const MIB = 2 ** 20;

export type LaggingPartition = Pick<ClusterPartition, "topic" | "partition" | "leader">;

/** Returns the sizes by `partitionLabel`, or null if the broker does not provide them. */
async function readSizes(
  cluster: ClusterClient,
  node: Node | undefined,
  partitions: readonly LaggingPartition[],
): Promise<Map<string, number> | null> {
  if (node === undefined) return null;
  try {
    const request = describeLogDirs(cluster, node, partitions);
    const directories = await awaitWithTimeout(cluster.clock, TIMEOUT_MS, request);
    const logs = directories?.flatMap(({ logs }) => logs).filter(({ isFuture }) => !isFuture);
    return logs ? new Map(logs.map((log) => [partitionLabel(log), log.bytes])) : null;
  } catch (error) {
    if (error instanceof KafkaError || error instanceof ConnectionError) return null;
    throw error;
  }
}

/** Returns the bytes by which the follower's logs are smaller than the leaders', or null if unknown. */
export async function readBacklogBytes(
  cluster: ClusterClient,
  nodes: readonly Node[],
  followerId: number,
  lagging: readonly LaggingPartition[],
): Promise<number | null> {
  if (lagging.length === 0) return 0;
  const sizesOn = (nodeId: number | null, partitions: readonly LaggingPartition[]) =>
    readSizes(cluster, nodes.find(({ id }) => id === nodeId), partitions);
  const byLeader = Map.groupBy(lagging, ({ leader }) => leader);
  const [copied, ...led] = await Promise.all([
    sizesOn(followerId, lagging),
    ...Array.from(byLeader, ([leader, partitions]) => sizesOn(leader, partitions)),
  ]);
  if (copied === null || led.includes(null)) return null;
  return led.flatMap((sizes) => [...sizes!])
    .reduce((sum, [label, bytes]) => sum + Math.max(0, bytes - (copied.get(label) ?? 0)), 0);
}

/** Returns a clause about the node, or null if the backlog is unknown or too small to matter. */
export function describeBacklog(bytes: number | null): string | null {
  if (bytes === null || bytes < MIB) return null;
  return `must still copy about ${Math.round(bytes / MIB)} MiB`;
}
