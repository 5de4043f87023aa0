/**
 * Follows the end of a topic: each record comes once and in the order of its partition, as soon as it is
 * written. Nothing is read while whoever follows is busy, so the log itself is the only buffer. Who falls behind
 * nevertheless, and was at the end before, goes on near the end and is told how much he has missed.
 */
import { type ClusterClient, mayPass } from "../../../client/cluster.ts";
import {
  type FetchedBatches,
  type FetchPosition,
  offsetOutOfRangeError,
} from "../../../client/consumer/fetch.ts";
import { type FetchedPartition, Fetcher } from "../../../client/consumer/fetcher.ts";
import { EARLIEST, LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { type Clock, pause } from "../../../lib/async/clock.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";

/** Of one Fetch, in bytes; what is shown of it may be several times as large. */
const FETCH_BYTES_MAX = 1024 * 1024;

/** Whoever takes longer than this for what he was given is too slow, in milliseconds. */
const SLOW_MS = 2_000;

/** How far behind the end somebody slow may be, and where he goes on otherwise, in offsets. */
const BEHIND_MAX = 10_000;
const KEPT_BEHIND = 1_000;

const RETRY_MS = 250;
/** How often in a row reading may fail. */
const FAILURES_MAX = 40;
/** A topic that is not there may only be unknown to one node yet; more likely it is deleted. */
const UNKNOWN_MAX = 3;

/** How often is looked whether there are more partitions, in milliseconds. */
const PARTITIONS_MS = 30_000;
/** How often unavailable partitions are checked, in milliseconds. */
const UNAVAILABLE_MS = 1_000;

export interface TailPiece {
  readonly partition: number;
  /** What to read from `offset` on; there may be nothing in it. */
  readonly fetched: FetchedBatches;
  readonly offset: number;
  /** So many offsets before it were left out. */
  readonly leftOut: number;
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
  /** By partition, where to begin. */
  readonly offsets: ReadonlyMap<number, number>;
  readonly takesNewPartitions?: boolean;
  readonly isolation?: "committed" | "uncommitted";
  /** Takes what has come. Returns where to go on, once more may come. */
  readonly take: (piece: TailPiece) => Promise<number>;
}

export class RecordTail {
  private readonly fetcher: Fetcher;
  private readonly leftOut = new Map<number, number>();
  /** Partitions of which somebody has seen the end. */
  private readonly live = new Set<number>();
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

  /** Ends when it is closed. Throws what does not pass, such as UNKNOWN_TOPIC_OR_PARTITION. */
  async run(): Promise<void> {
    const { client, clock, topic } = this.options;
    while (!this.closed) {
      try {
        await this.follow(await this.refreshAssignment());
      } catch (error) {
        if (this.closed) return;
        const isUnknown = isError(error, "UNKNOWN_TOPIC_OR_PARTITION");
        const failuresMax = isUnknown ? UNKNOWN_MAX : FAILURES_MAX;
        if (!mayPass(error) || ++this.failures > failuresMax) throw error;
        await pause(clock, RETRY_MS);
      }
      client.forget(topic);
    }
  }

  /** Adds new partitions and pauses unavailable ones. Returns the milliseconds until the next refresh. */
  private async refreshAssignment(): Promise<number> {
    const { fetcher, options: { client, topic, takesNewPartitions, availability } } = this;
    if (takesNewPartitions) {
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
      if (outOfRange.length > 0) await this.resetOffsets(outOfRange);
      for (const each of fetched) if (!this.closed) await this.deliver(each);
    }
  }

  private async deliver(fetched: FetchedPartition): Promise<void> {
    const { partition, offset, batches } = fetched;
    const end = this.endOf(batches);
    if (batches.bytes.length === 0) {
      if (offset >= end) this.live.add(partition);
      return;
    }
    const { clock, take } = this.options;
    const beginMs = clock.monotonic();
    const leftOut = this.leftOut.get(partition) ?? 0;
    const next = await take({ partition, fetched: batches, offset, leftOut });
    this.leftOut.delete(partition);
    this.fetcher.advance(fetched, next);
    const isSlow = clock.monotonic() - beginMs > SLOW_MS;
    if (isSlow && this.live.has(partition)) await this.goNearEnd(partition, next);
    else if (next >= end) this.live.add(partition);
  }

  private endOf({ highWatermark, lastStableOffset }: FetchedBatches): number {
    return this.options.isolation === "committed" ? lastStableOffset : highWatermark;
  }

  private async goNearEnd(partition: number, next: number): Promise<void> {
    const { client, topic } = this.options;
    const end = (await listOffsets(client, topic, [partition], LATEST)).get(partition)!;
    if (end - next <= BEHIND_MAX) return;
    this.missed(partition, end - KEPT_BEHIND - next);
    this.fetcher.seek({ topic, partition }, end - KEPT_BEHIND);
  }

  private missed(partition: number, count: number): void {
    this.leftOut.set(partition, (this.leftOut.get(partition) ?? 0) + count);
  }

  /** Goes on where the log begins if records were deleted, or at its end if it is shorter than it was. */
  private async resetOffsets(positions: readonly FetchPosition[]): Promise<void> {
    const { client, topic } = this.options;
    const partitions = positions.map(({ partition }) => partition);
    const [begins, ends] = await Promise.all(
      [EARLIEST, LATEST].map((time) => listOffsets(client, topic, partitions, time)),
    );
    let moved = false;
    for (const { partition, offset } of positions) {
      const [begin, end] = [begins.get(partition)!, ends.get(partition)!];
      if (offset >= begin && offset <= end) continue;
      if (offset < begin) this.missed(partition, begin - offset);
      this.fetcher.seek({ topic, partition }, offset < begin ? begin : end);
      moved = true;
    }
    if (!moved) throw offsetOutOfRangeError(positions[0]);
  }

  close(): void {
    this.closed = true;
    this.fetcher.close();
  }
}

function isError(error: unknown, name: ErrorName): boolean {
  return error instanceof KafkaError && error.errorName === name;
}
