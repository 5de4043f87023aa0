/** Reading partitions as they are stored: whole batches, and what is known beside them. */
import { pause } from "../../lib/async/clock.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

const FETCH_BYTES_MAX = 8 * 1024 * 1024;
const FETCH_WAIT_MS = 500;

/** Kafka's isolation levels: all that is written, or only what no open transaction holds up. */
export const ISOLATION = { uncommitted: 0, committed: 1 } as const;
export type Isolation = keyof typeof ISOLATION;

export interface FetchOptions {
  readonly isolation?: Isolation;
  /** How long to wait where there is nothing yet, in milliseconds. */
  readonly maxWaitMs?: number;
  /** Of all partitions together; the first batch comes whatever its size. */
  readonly bytesMax?: number;
}

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface FetchPosition extends TopicPartition {
  readonly offset: number;
}

type TopicResponse = Decoded<typeof Fetch.response>["responses"][number];

/** Where a transaction begins that was aborted. */
export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
}

export interface FetchedBatches {
  /** Whole batches; the first may begin before the offset that was asked for, the last may be cut. */
  readonly bytes: Uint8Array;
  /** Up to where there is something to read. */
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  /** Those that the batches may belong to; told for `committed` only. */
  readonly aborted: readonly AbortedTransaction[];
}

export function offsetOutOfRangeError({ topic, partition, offset }: FetchPosition): KafkaError {
  const message = `offset ${offset} is not in partition ${partition} of ${topic}`;
  return new KafkaError("OFFSET_OUT_OF_RANGE", message);
}

/** Sends a Fetch request for partitions that have the same leader. The caller checks the partitions' error codes. */
export async function sendFetch(
  cluster: ClusterClient,
  positions: readonly FetchPosition[],
  topicIds: ReadonlyMap<string, { readonly topicId: string }>,
  { isolation = "uncommitted", maxWaitMs = FETCH_WAIT_MS, bytesMax = FETCH_BYTES_MAX }:
    FetchOptions,
): Promise<readonly TopicResponse[]> {
  const topics = Array.from(Map.groupBy(positions, ({ topic }) => topic), ([topic, own]) => ({
    topic,
    topicId: topicIds.get(topic)!.topicId,
    partitions: own.map(({ partition, offset }) => ({
      partition,
      fetchOffset: offset,
      partitionMaxBytes: bytesMax,
    })),
  }));
  const [{ topic, partition }] = positions;
  for (;;) {
    const { errorCode, responses, throttleTimeMs } = await cluster.askLeader(
      topic,
      partition,
      Fetch,
      {
        maxWaitMs,
        minBytes: 1,
        maxBytes: bytesMax,
        isolationLevel: ISOLATION[isolation],
        topics,
      },
    );
    requireNoError(errorCode);
    // A client that exceeds its quota gets a response without any partition (KIP-219).
    if (responses.length > 0 || throttleTimeMs <= 0) return responses;
    await pause(cluster.clock, throttleTimeMs);
  }
}

export function batchesIn(data: TopicResponse["partitions"][number]): FetchedBatches {
  const { records, highWatermark, lastStableOffset, logStartOffset, abortedTransactions } = data;
  return {
    bytes: records ?? new Uint8Array(0),
    highWatermark,
    lastStableOffset,
    logStartOffset,
    aborted: abortedTransactions ?? [],
  };
}

/**
 * What comes next in partitions that one node leads, each from its offset on: as soon as there is something
 * in one of them. Throws `KafkaError`, such as OFFSET_OUT_OF_RANGE; after one that may pass, the leaders are
 * to be asked for again (`ClusterClient.retrying`).
 */
export async function fetchBatches(
  cluster: ClusterClient,
  topic: string,
  offsets: ReadonlyMap<number, number>,
  options: FetchOptions = {},
): Promise<Map<number, FetchedBatches>> {
  const positions = Array.from(offsets, ([partition, offset]) => ({ topic, partition, offset }));
  const topics = new Map([[topic, await cluster.topic(topic)]]);
  const responses = await sendFetch(cluster, positions, topics, options);
  const fetched = new Map<number, FetchedBatches>();
  for (const data of responses.flatMap(({ partitions }) => partitions)) {
    const { partitionIndex: partition, errorCode } = data;
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      throw offsetOutOfRangeError({ topic, partition, offset: offsets.get(partition)! });
    }
    requireNoError(errorCode);
    fetched.set(partition, batchesIn(data));
  }
  return fetched;
}
