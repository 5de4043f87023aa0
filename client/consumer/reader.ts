/** Reading the records of a partition, from an offset on. */
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import {
  type CompressionId,
  decompressAsync,
} from "../../protocol/records/compression/compression.ts";
import {
  batchesOf,
  MAX_DECOMPRESSED_BATCH_BYTES,
  type Record,
  recordsOf,
} from "../../protocol/records/read.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";
import { fetchBatches, type FetchedBatches, ISOLATION, type Isolation } from "./fetch.ts";
import { TransactionOutcomes } from "./transactions.ts";

const CONSUMER_REPLICA_ID = -1;
/** Timestamps that stand for the ends of a partition. */
export const LATEST = -1;
export const EARLIEST = -2;

/** Where reading begins: at an offset, at a time in milliseconds since 1970, or at an end. */
export type StartPosition =
  | "beginning"
  | "end"
  | { readonly offset: number }
  | { readonly timestamp: number };

/**
 * The offset that a position stands for. A negative offset counts back from the end, to the
 * beginning at most.
 */
export async function resolvePosition(
  cluster: ClusterClient,
  topic: string,
  partition: number,
  position: StartPosition,
  isolation?: Isolation,
): Promise<number> {
  const beginning = () => listOffset(cluster, topic, partition, EARLIEST);
  if (position === "beginning") return await beginning();
  const end = (await listOffsets(cluster, topic, [partition], LATEST, isolation)).get(partition)!;
  if (position === "end") return end;
  if ("timestamp" in position) {
    const found = await listOffset(cluster, topic, partition, position.timestamp);
    return found < 0 ? end : found;
  }
  if (position.offset >= 0) return position.offset;
  return Math.max(await beginning(), end + position.offset);
}

/** The offset for a timestamp, or -1 where no record is as late (`ListOffsets`). */
export async function listOffset(
  cluster: ClusterClient,
  topic: string,
  partition: number,
  timestamp: number,
): Promise<number> {
  return (await listOffsets(cluster, topic, [partition], timestamp)).get(partition)!;
}

/** As `listOffset`, for several partitions of a topic: one request for each of their leaders. */
export function listOffsets(
  cluster: ClusterClient,
  topic: string,
  partitions: readonly number[],
  timestamp: number,
  isolation: Isolation = "uncommitted",
): Promise<Map<number, number>> {
  return cluster.retrying(async () => {
    const leaders = await cluster.leaders(topic, partitions);
    const answers = await Promise.all(
      [...leaders.values()].map((led) =>
        cluster.askLeader(topic, led[0], ListOffsets, {
          replicaId: CONSUMER_REPLICA_ID,
          isolationLevel: ISOLATION[isolation],
          topics: [{
            name: topic,
            partitions: led.map((partitionIndex) => ({ partitionIndex, timestamp })),
          }],
        })
      ),
    );
    const results = answers.flatMap(({ topics }) => topics[0].partitions);
    return new Map(results.map(({ partitionIndex, errorCode, offset }) => {
      requireNoError(errorCode);
      return [partitionIndex, offset];
    }));
  });
}

export interface FetchedRecords {
  readonly records: Record[];
  readonly nextOffset: number;
  /** Up to where there is something to read. */
  readonly highWatermark: number;
}

/** Reads what comes next in a partition; nothing where nothing comes within half a second. */
export async function fetchRecords(
  cluster: ClusterClient,
  topic: string,
  partition: number,
  offset: number,
): Promise<FetchedRecords> {
  const fetched = await fetchPartitions(cluster, topic, new Map([[partition, offset]]));
  return fetched.get(partition)!;
}

/**
 * Reads what comes next in partitions, each from its offset on. As soon as something comes in one
 * of them, those with the same leader are answered; the others after half a second at most.
 */
export function fetchPartitions(
  cluster: ClusterClient,
  topic: string,
  offsets: ReadonlyMap<number, number>,
): Promise<Map<number, FetchedRecords>> {
  return cluster.retrying(async () => {
    const leaders = await cluster.leaders(topic, [...offsets.keys()]);
    const fetched = await Promise.all(
      [...leaders.values()].map((partitions) =>
        fetchFromLeader(cluster, topic, partitions, offsets)
      ),
    );
    return new Map(fetched.flat());
  });
}

async function fetchFromLeader(
  cluster: ClusterClient,
  topic: string,
  partitions: readonly number[],
  offsets: ReadonlyMap<number, number>,
): Promise<[partition: number, FetchedRecords][]> {
  const own = new Map(partitions.map((partition) => [partition, offsets.get(partition)!]));
  const fetched: [number, FetchedRecords][] = [];
  for (const [partition, batches] of await fetchBatches(cluster, topic, own)) {
    const decoded = await decodeRecords(batches, own.get(partition)!);
    fetched.push([partition, { ...decoded, highWatermark: batches.highWatermark }]);
  }
  return fetched;
}

/**
 * Decodes the records from `offset` on, and returns them with the next offset to fetch. Omits control records and
 * the aborted transactions that the response lists, which it does only under read_committed.
 */
export async function decodeRecords(
  { bytes, aborted, lastStableOffset }: FetchedBatches,
  offset: number,
): Promise<{ records: Record[]; nextOffset: number }> {
  const outcomes = new TransactionOutcomes(aborted, lastStableOffset);
  const records: Record[] = [];
  let nextOffset = offset;
  for (const batch of batchesOf(bytes)) {
    nextOffset = Math.max(nextOffset, batch.nextOffset);
    if (outcomes.of(batch) === "aborted" || batch.isControl) continue;
    const stored = batch.bytes.subarray(batch.recordsStart, batch.end);
    const compression = batch.compression as CompressionId;
    const data = await decompressAsync(compression, stored, MAX_DECOMPRESSED_BATCH_BYTES);
    for (const record of recordsOf(batch, data)) {
      if (record.offset >= offset) records.push(record);
    }
  }
  return { records, nextOffset };
}
