/** Reading partitions as they are stored: whole batches, and what is known beside them. */
import { pause, systemClock } from "../../lib/async/clock.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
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

/**
 * What comes next in partitions that one node leads, each from its offset on: as soon as there is something
 * in one of them. Throws `KafkaError`, such as OFFSET_OUT_OF_RANGE; after one that may pass, the leaders are
 * to be asked for again (`ClusterClient.retrying`).
 */
export async function fetchBatches(
  cluster: ClusterClient,
  topic: string,
  offsets: ReadonlyMap<number, number>,
  { isolation = "uncommitted", maxWaitMs = FETCH_WAIT_MS, bytesMax = FETCH_BYTES_MAX }:
    FetchOptions = {},
): Promise<Map<number, FetchedBatches>> {
  const [first] = offsets.keys();
  const { topicId } = await cluster.topic(topic);
  const request = () =>
    cluster.askLeader(topic, first, Fetch, {
      maxWaitMs,
      minBytes: 1,
      maxBytes: bytesMax,
      isolationLevel: ISOLATION[isolation],
      topics: [{
        topic,
        topicId,
        partitions: Array.from(offsets, ([partition, fetchOffset]) => ({
          partition,
          fetchOffset,
          partitionMaxBytes: bytesMax,
        })),
      }],
    });
  let answer = await request();
  // A client that exceeds its quota gets a response without any partition (KIP-219).
  while (answer.errorCode === 0 && answer.responses.length === 0 && answer.throttleTimeMs > 0) {
    await pause(systemClock, answer.throttleTimeMs);
    answer = await request();
  }
  requireNoError(answer.errorCode);
  const fetched = new Map<number, FetchedBatches>();
  for (const result of answer.responses.flatMap(({ partitions }) => partitions)) {
    const { partitionIndex: partition, errorCode, records, abortedTransactions } = result;
    requireNoError(
      errorCode,
      errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
        ? `offset ${offsets.get(partition)} is not in partition ${partition} of ${topic}`
        : null,
    );
    const { highWatermark, lastStableOffset, logStartOffset } = result;
    fetched.set(partition, {
      bytes: records ?? new Uint8Array(0),
      highWatermark,
      lastStableOffset,
      logStartOffset,
      aborted: abortedTransactions ?? [],
    });
  }
  return fetched;
}
