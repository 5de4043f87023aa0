/** Fetches raw record batches, with each partition's offsets and aborted transactions. */
import { sleep } from "../../lib/async/clock.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { convertLegacyMessages } from "../../protocol/records/legacy.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import { describeThrottle } from "../throttling.ts";
import { checkForNewLeader } from "./deposed_leader.ts";
import type { EpochRanges } from "./epoch_ranges.ts";

const FETCH_BYTES_MAX = 8 * 1024 * 1024;
const FETCH_WAIT_MS = 500;

/** A fetch that a quota rejects for this long fails. On Apache Kafka, a batch that exceeds the quota of all windows never passes. */
const THROTTLED_MS_MAX = 60_000;

/** Each rejection divides the size limit of the next attempt by this. */
const THROTTLED_BYTES_DIVISOR = 8;

/** The last version that identifies topics by name. */
const TOPIC_NAMES_VERSION_MAX = 12;

/** Kafka's isolation levels: read_uncommitted and read_committed. */
export const ISOLATION = { uncommitted: 0, committed: 1 } as const;
export type Isolation = keyof typeof ISOLATION;

export interface FetchOptions {
  readonly isolation?: Isolation;
  /** How long the broker waits if no records are available. */
  readonly maxWaitMs?: number;
  /** The size limit across all partitions. The first batch is returned even if it is larger. */
  readonly bytesMax?: number;
  /** The size limit of each partition (default: `bytesMax`). */
  readonly partitionBytesMax?: number;
  /** The leader, if the caller knows it (default: from the client's metadata). */
  readonly leader?: Node;
  /** Links the `fetchBatches` calls that read one partition, so that a truncation between them is out of range. */
  readonly epochs?: EpochRanges;
}

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface FetchPosition extends TopicPartition {
  readonly offset: number;
}

/** The epochs with which the leader detects stale metadata and truncation (KIP-320). */
export interface FetchEpochs {
  readonly currentLeaderEpoch?: number;
  readonly lastFetchedEpoch?: number;
}

type TopicResponse = Decoded<typeof Fetch.response>["responses"][number];

/** The producer and first offset of an aborted transaction. */
export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
}

export interface FetchedBatches {
  /** The first batch may start before the requested offset, and the last may be truncated. */
  readonly bytes: Uint8Array;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  /** The aborted transactions that overlap these batches. Set only under read_committed. */
  readonly aborted: readonly AbortedTransaction[];
}

export function offsetOutOfRangeError({ topic, partition, offset }: FetchPosition): KafkaError {
  const message = `offset ${offset} is out of range for partition ${topic}-${partition}`;
  return new KafkaError("OFFSET_OUT_OF_RANGE", message);
}

/**
 * Sends a Fetch request for partitions that have the same leader. The caller checks the partitions' error codes.
 * It waits for the quota, and throws the retriable THROTTLING_QUOTA_EXCEEDED if that takes too long.
 */
export async function sendFetch(
  cluster: ClusterClient,
  positions: readonly (FetchPosition & FetchEpochs)[],
  topicIds: ReadonlyMap<string, { readonly topicId: string }>,
  options: FetchOptions,
): Promise<readonly TopicResponse[]> {
  const { isolation = "uncommitted", maxWaitMs = FETCH_WAIT_MS } = options;
  const { bytesMax = FETCH_BYTES_MAX, partitionBytesMax = bytesMax } = options;
  const topics = Array.from(
    Map.groupBy(positions, ({ topic }) => topic),
    ([topic, topicPositions]) => ({
      topic,
      topicId: topicIds.get(topic)!.topicId,
      partitions: topicPositions.map((
        { partition, offset, currentLeaderEpoch = -1, lastFetchedEpoch = -1 },
      ) => ({
        partition,
        currentLeaderEpoch,
        lastFetchedEpoch,
        fetchOffset: offset,
        partitionMaxBytes: partitionBytesMax,
      })),
    }),
  );
  const [{ topic, partition }] = positions;
  const isolationLevel = ISOLATION[isolation];
  let request = { maxWaitMs, minBytes: 1, maxBytes: bytesMax, isolationLevel, topics };
  // Topics have no IDs while `inter.broker.protocol.version` is below 2.8.
  const versionMax = topics.some(({ topicId }) => topicId === ZERO_UUID)
    ? TOPIC_NAMES_VERSION_MAX
    : undefined;
  let throttledMs = 0;
  for (;;) {
    const { errorCode, responses, throttleTimeMs } = options.leader === undefined
      ? await cluster.sendToLeader(topic, partition, Fetch, request, versionMax)
      : await cluster.sendToNode(options.leader, Fetch, request, versionMax);
    requireNoError(errorCode);
    // A client that exceeds its quota gets a response without any partition (KIP-219).
    if (responses.length > 0 || throttleTimeMs <= 0) return responses;
    throttledMs += throttleTimeMs;
    if (throttledMs >= THROTTLED_MS_MAX) {
      const throttle = describeThrottle({ apiName: Fetch.name, throttleMs: throttleTimeMs });
      throw new KafkaError("THROTTLING_QUOTA_EXCEEDED", throttle);
    }
    // A large response would never fit while other clients use a part of the same quota.
    request = { ...request, maxBytes: Math.ceil(request.maxBytes / THROTTLED_BYTES_DIVISOR) };
    await sleep(cluster.clock, throttleTimeMs);
  }
}

/**
 * Converts message formats v0 and v1, so that readers see only record batches. The result ends before an
 * unreadable message, and the fetch that starts there throws INVALID_RECORD.
 */
export function toFetchedBatches(
  data: TopicResponse["partitions"][number],
  { topic, partition, offset }: FetchPosition,
): FetchedBatches {
  const { records, highWatermark, lastStableOffset, logStartOffset, abortedTransactions } = data;
  const { bytes, problem } = convertLegacyMessages(records ?? new Uint8Array(0));
  if (problem !== null && bytes.length === 0) {
    throw new KafkaError(
      "INVALID_RECORD",
      `cannot read offset ${offset} of ${topic}-${partition}: ${problem}`,
    );
  }
  return {
    bytes,
    highWatermark,
    lastStableOffset,
    logStartOffset,
    aborted: abortedTransactions ?? [],
  };
}

/**
 * Fetches from partitions that have the same leader, and returns as soon as any of them has
 * records. Throws `KafkaError`, such as OFFSET_OUT_OF_RANGE. After a retriable error, the caller
 * must refresh the leaders (`ClusterClient.withRetries`).
 */
export async function fetchBatches(
  cluster: ClusterClient,
  topic: string,
  offsets: ReadonlyMap<number, number>,
  options: FetchOptions = {},
): Promise<Map<number, FetchedBatches>> {
  const topics = new Map([[topic, await cluster.topic(topic)]]);
  const epochs = topics.get(topic)!.topicId === ZERO_UUID ? undefined : options.epochs;
  const positions = Array.from(offsets, ([partition, offset]) => (
    { topic, partition, offset, lastFetchedEpoch: epochs?.before(offset) }
  ));
  const responses = await sendFetch(cluster, positions, topics, options);
  const fetched = new Map<number, FetchedBatches>();
  for (const data of responses.flatMap(({ partitions }) => partitions)) {
    const { partitionIndex: partition, errorCode } = data;
    const position = { topic, partition, offset: offsets.get(partition)! };
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      // The leader may have the offset, and only lack the epoch.
      if (epochs) return fetchBatches(cluster, topic, offsets, { ...options, epochs: undefined });
      // A former leader that lags returns this error too, unless the request has an epoch (KIP-320).
      const known = topics.get(topic)!.partitions.find((each) => each.partitionIndex === partition);
      const fenced = { ...position, currentLeaderEpoch: known?.leaderEpoch };
      const [again] = await sendFetch(cluster, [fenced], topics, { ...options, maxWaitMs: 0 });
      const code = again?.partitions[0]?.errorCode ?? errorCode;
      if (code !== errorCode) requireNoError(code);
      if (await checkForNewLeader(cluster, topics.get(topic)!, [partition])) {
        throw new KafkaError("NOT_LEADER_OR_FOLLOWER", `${topic}-${partition} has a new leader`);
      }
      throw offsetOutOfRangeError(position);
    }
    if (errorCode === ErrorCode.CORRUPT_MESSAGE) {
      throw corruptRecordsError(position);
    }
    requireNoError(errorCode);
    const { offset } = position;
    const { endOffset } = data.divergingEpoch;
    if (endOffset >= 0 && (endOffset < offset || !epochs)) throw offsetOutOfRangeError(position);
    const batches = endOffset < 0
      ? toFetchedBatches(data, position)
      : await fetchAfterGap(cluster, position, offset - 1, epochs!.before(offset), options);
    if (batches === null) throw offsetOutOfRangeError(position);
    fetched.set(partition, batches);
    epochs?.addBatches(batches.bytes, offset);
  }
  return fetched;
}

/**
 * A replica that copies a compacted log lacks the epochs that have no record left, so it reports a divergence.
 * Returns the next batches if the leader has no record from `gapStart` to the position, and then a later epoch.
 */
export async function fetchAfterGap(
  cluster: ClusterClient,
  { topic, partition, offset }: FetchPosition,
  gapStart: number,
  leaderEpoch: number,
  options: FetchOptions,
): Promise<FetchedBatches | null> {
  const offsets = new Map([[partition, gapStart]]);
  try {
    const fetched = await fetchBatches(cluster, topic, offsets, { ...options, epochs: undefined });
    const batches = fetched.get(partition);
    if (batches === undefined) return null;
    const [first] = batchesOf(batches.bytes);
    return first?.baseOffset >= offset && first.leaderEpoch > leaderEpoch ? batches : null;
  } catch (error) {
    // The log has changed again, so the reported divergence stands.
    if (codeOf(error) === ErrorCode.OFFSET_OUT_OF_RANGE) return null;
    throw error;
  }
}

/** A broker returns CORRUPT_MESSAGE only if it cannot repair the records. */
export function corruptRecordsError({ topic, partition, offset }: FetchPosition): KafkaError {
  return new KafkaError(
    "CORRUPT_MESSAGE",
    `cannot read offset ${offset} of ${topic}-${partition}: it is corrupt on the broker; ` +
      "`takhin cluster status` shows the remedy",
  );
}
