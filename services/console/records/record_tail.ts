/**
 * Tails a topic, delivering each record once, in partition order, as soon as it is produced.
 * Nothing is fetched while the subscriber is busy, so the log itself is the only buffer. A
 * subscriber that had caught up and then falls too far behind skips to near the end and is notified
 * of the number of skipped offsets.
 */
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import type { FetchedBatches } from "../../../client/consumer/fetch.ts";
import { type FetchedPartition, Fetcher } from "../../../client/consumer/fetcher.ts";
import { LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { type Clock, sleep } from "../../../lib/async/clock.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";

/** The maximum size of a fetch. The rendered records may be several times larger. */
const FETCH_BYTES_MAX = 1024 * 1024;

/** A subscriber that takes longer than this to handle one chunk is considered slow. */
const SLOW_MS = 2_000;

/** The maximum lag of a slow subscriber, and its lag after skipping ahead, in offsets. */
const LAG_MAX = 10_000;
const LAG_AFTER_SKIP = 1_000;

const RETRY_MS = 250;
/** The maximum number of consecutive failures. */
const FAILURES_MAX = 40;
/**
 * Retries after which an unknown topic is considered deleted. One node's metadata may just be
 * stale.
 */
const UNKNOWN_MAX = 3;

/** How often to check for new partitions. */
const PARTITIONS_MS = 30_000;
/** How often unavailable partitions are checked, in milliseconds. */
const UNAVAILABLE_MS = 1_000;

export interface TailChunk {
  readonly partition: number;
  /** The batches to read from `offset`. They may contain no records. */
  readonly fetched: FetchedBatches;
  readonly offset: number;
  /** The number of offsets skipped before `offset`. */
  readonly skipped: number;
}

/** Lets a tail continue with the other partitions during an outage. */
export interface TailAvailability {
  /** Returns the partitions that cannot be read now, and reports them to the subscriber. */
  readonly check: (partitions: readonly number[]) => Promise<readonly number[]>;
  /** Runs a fetch. Throws a retriable error if the leader is dead or hung. */
  readonly fetchFrom: <T>(leader: number, fetch: () => Promise<T>) => Promise<T>;
}

export interface RecordTailOptions {
  readonly availability?: TailAvailability;
  readonly client: ClusterClient;
  readonly clock: Clock;
  readonly topic: string;
  /** The start offset of each partition. */
  readonly offsets: ReadonlyMap<number, number>;
  readonly includesNewPartitions?: boolean;
  readonly isolation?: "committed" | "uncommitted";
  /** Handles a chunk. Resolves to the next offset once the subscriber is ready for more. */
  readonly take: (chunk: TailChunk) => Promise<number>;
}

export class RecordTail {
  private readonly fetcher: Fetcher;
  private readonly skipped = new Map<number, number>();
  /** Partitions in which the subscriber has caught up at least once. */
  private readonly caughtUp = new Set<number>();
  private closed = false;
  private failures = 0;

  constructor(private readonly options: RecordTailOptions) {
    const { client, clock, topic, isolation, offsets, availability } = options;
    this.fetcher = new Fetcher({
      cluster: client,
      clock,
      isolation,
      bytesMax: FETCH_BYTES_MAX,
      includeAborted: true,
      guard: availability?.fetchFrom,
      // `run` retries, because the subscriber must first learn which partitions are unavailable.
      shouldRetry: () => false,
    });
    this.fetcher.assign(
      Array.from(offsets, ([partition, offset]) => ({ topic, partition, offset })),
    );
  }

  /**
   * Runs until the tail is closed. Throws non-retriable errors, and retriable ones that persist.
   */
  async run(): Promise<void> {
    const { client, clock, topic } = this.options;
    while (!this.closed) {
      try {
        await this.follow(await this.refreshAssignment());
      } catch (error) {
        if (this.closed) return;
        if (isError(error, "CORRUPT_MESSAGE")) throw error;
        const isUnknown = isError(error, "UNKNOWN_TOPIC_OR_PARTITION");
        const failuresMax = isUnknown ? UNKNOWN_MAX : FAILURES_MAX;
        if (!isRetriableError(error) || ++this.failures > failuresMax) throw error;
        await sleep(clock, RETRY_MS);
      }
      client.invalidateTopic(topic);
    }
  }

  /** Adds new partitions and pauses unavailable ones. Returns the milliseconds until the next refresh. */
  private async refreshAssignment(): Promise<number> {
    const {
      fetcher,
      options: { client, topic, includesNewPartitions, availability },
    } = this;
    if (includesNewPartitions) {
      for (const { partitionIndex: partition } of (await client.topic(topic)).partitions) {
        const added = { topic, partition };
        if (fetcher.position(added) === undefined) fetcher.seek(added, 0);
      }
    }
    const { positions } = fetcher;
    const unavailable = new Set(await availability?.check(positions.map((each) => each.partition)));
    for (const position of positions) {
      if (unavailable.has(position.partition)) fetcher.pause(position);
      else fetcher.resume(position);
    }
    // This throws if the topic was deleted, even if all partitions are paused.
    await client.topic(topic);
    return unavailable.size > 0 ? UNAVAILABLE_MS : PARTITIONS_MS;
  }

  private async follow(durationMs: number): Promise<void> {
    const { clock } = this.options;
    const endMs = clock.monotonic() + durationMs;
    while (!this.closed && clock.monotonic() < endMs) {
      const { fetched, outOfRange } = await this.fetcher.poll(endMs - clock.monotonic());
      if (fetched.length > 0) this.failures = 0;
      for (const each of outOfRange) {
        const lost = await this.fetcher.recover(each);
        if (lost?.reason !== "deleted") continue;
        this.countSkipped(lost.partition, lost.resumeOffset - lost.offset);
      }
      for (const each of fetched) if (!this.closed) await this.deliver(each);
    }
  }

  private async deliver(fetched: FetchedPartition): Promise<void> {
    const { partition, offset, batches } = fetched;
    const end = this.endOffset(batches);
    if (batches.bytes.length === 0) {
      // A read-only cluster reports no end offset while it reads the manifest.
      if (end >= 0 && offset >= end) this.caughtUp.add(partition);
      return;
    }
    const { clock, take } = this.options;
    const startMs = clock.monotonic();
    const skipped = this.skipped.get(partition) ?? 0;
    const next = await take({ partition, fetched: batches, offset, skipped });
    this.skipped.delete(partition);
    this.fetcher.advance(fetched, next);
    const isSlow = clock.monotonic() - startMs > SLOW_MS;
    if (isSlow && this.caughtUp.has(partition)) await this.skipToNearEnd(partition, next);
    else if (next >= end) this.caughtUp.add(partition);
  }

  private endOffset({ highWatermark, lastStableOffset }: FetchedBatches): number {
    return this.options.isolation === "committed" ? lastStableOffset : highWatermark;
  }

  private async skipToNearEnd(partition: number, next: number): Promise<void> {
    const { client, topic } = this.options;
    const end = (await listOffsets(client, topic, [partition], LATEST)).get(partition)!;
    if (end - next <= LAG_MAX) return;
    this.countSkipped(partition, end - LAG_AFTER_SKIP - next);
    this.fetcher.seek({ topic, partition }, end - LAG_AFTER_SKIP);
  }

  private countSkipped(partition: number, count: number): void {
    this.skipped.set(partition, (this.skipped.get(partition) ?? 0) + count);
  }

  close(): void {
    this.closed = true;
    this.fetcher.close();
  }
}

function isError(error: unknown, name: ErrorName): boolean {
  return error instanceof KafkaError && error.errorName === name;
}
