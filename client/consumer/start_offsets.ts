/** Resolves the offsets at which reading starts in a topic's partitions. */
import type { ClusterClient } from "../cluster.ts";
import { EARLIEST, LATEST, listOffsets } from "./reader.ts";

export type From =
  | "newest"
  | "oldest"
  | { readonly time: number }
  | { readonly offsets: { readonly [partition: string]: string } };

/**
 * Returns the requested partitions, or all of the topic's partitions by default. Throws
 * UNKNOWN_TOPIC_OR_PARTITION.
 */
export async function partitionsOf(
  client: ClusterClient,
  topic: string,
  requested?: readonly number[],
): Promise<readonly number[]> {
  if (requested !== undefined) return [...new Set(requested)];
  const { partitions } = await client.topic(topic);
  return partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
}

/**
 * Returns each partition's first offset with a timestamp at or after `time`, or its end offset if
 * there is none.
 */
export async function offsetsAt(
  client: ClusterClient,
  topic: string,
  partitions: readonly number[],
  time: number,
): Promise<Map<number, number>> {
  const [found, ends] = await Promise.all(
    [time, LATEST].map((each) => listOffsets(client, topic, partitions, each)),
  );
  return new Map(partitions.map((partition) => {
    const offset = found.get(partition)!;
    return [partition, offset < 0 ? ends.get(partition)! : offset];
  }));
}

/**
 * Returns the start offset of each partition. A partition that is missing from `from.offsets` is
 * new, so it is read from the start.
 */
export async function startOffsets(
  client: ClusterClient,
  topic: string,
  partitions: readonly number[],
  from: From,
): Promise<Map<number, number>> {
  if (from === "newest") return await listOffsets(client, topic, partitions, LATEST);
  if (from === "oldest") return await listOffsets(client, topic, partitions, EARLIEST);
  if ("time" in from) return await offsetsAt(client, topic, partitions, from.time);
  const requested = new Map(
    Object.entries(from.offsets).map(([key, at]) => [Number(key), Number(at)]),
  );
  const others = partitions.filter((partition) => !requested.has(partition));
  const earliest = others.length === 0
    ? new Map()
    : await listOffsets(client, topic, others, EARLIEST);
  return new Map(partitions.map((each) => [each, requested.get(each) ?? earliest.get(each)!]));
}
