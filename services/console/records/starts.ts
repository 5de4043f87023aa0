/** Where reading begins in the partitions of a topic. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { EARLIEST, LATEST, listOffsets } from "../../../client/consumer/reader.ts";

export type From =
  | "newest"
  | "oldest"
  | { readonly time: number }
  | { readonly offsets: { readonly [partition: string]: string } };

/** The partitions of a topic, or those of them that are given. Throws UNKNOWN_TOPIC_OR_PARTITION. */
export async function partitionsOf(
  client: ClusterClient,
  topic: string,
  given?: readonly number[],
): Promise<readonly number[]> {
  if (given !== undefined) return [...new Set(given)];
  const { partitions } = await client.topic(topic);
  return partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b);
}

/** The first offsets whose records are of a time or later; the ends where there are none. */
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

/** By partition. Those without an offset of their own, where others have one, are new: from the beginning. */
export async function startOffsets(
  client: ClusterClient,
  topic: string,
  partitions: readonly number[],
  from: From,
): Promise<Map<number, number>> {
  if (from === "newest") return await listOffsets(client, topic, partitions, LATEST);
  if (from === "oldest") return await listOffsets(client, topic, partitions, EARLIEST);
  if ("time" in from) return await offsetsAt(client, topic, partitions, from.time);
  const given = new Map(Object.entries(from.offsets).map(([key, at]) => [Number(key), Number(at)]));
  const others = partitions.filter((partition) => !given.has(partition));
  const begins = others.length === 0
    ? new Map()
    : await listOffsets(client, topic, others, EARLIEST);
  return new Map(partitions.map((each) => [each, given.get(each) ?? begins.get(each)!]));
}
