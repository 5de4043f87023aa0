/**
 * Follows the end of a topic: each record comes once and in the order of its partition, as soon as it is
 * written. Nothing is read while whoever follows is busy, so the log itself is the only buffer. Who falls behind
 * nevertheless, and was at the end before, goes on near the end and is told how much he has missed.
 */
import { type ClusterClient, mayPass } from "../../../client/cluster.ts";
import type { FetchedBatches } from "../../../client/consumer/fetch.ts";
import { EARLIEST, LATEST, listOffsets } from "../../../client/consumer/reader.ts";
import { type Clock, pause, type Timer } from "../../../lib/async/clock.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import { fetchStored } from "../../../client/consumer/transactions.ts";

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
const LOOK_AGAIN = Symbol();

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
  private readonly offsets: Map<number, number>;
  private readonly leftOut = new Map<number, number>();
  /** Partitions of which somebody has seen the end. */
  private readonly live = new Set<number>();
  private closed = false;
  /** Set once the leaders have to be asked for again, or the tail ends. */
  private failure: unknown = null;
  private failures = 0;

  constructor(private readonly options: RecordTailOptions) {
    this.offsets = new Map(options.offsets);
  }

  /** Ends when it is closed. Throws what does not pass, such as UNKNOWN_TOPIC_OR_PARTITION. */
  async run(): Promise<void> {
    const { client, clock, topic } = this.options;
    while (!this.closed) {
      this.failure = null;
      let look: Timer | undefined;
      try {
        if (this.options.takesNewPartitions) await this.findNew();
        const all = [...this.offsets.keys()];
        const unavailable = new Set(await this.options.availability?.check(all));
        const lookMs = unavailable.size > 0 ? UNAVAILABLE_MS : PARTITIONS_MS;
        look = clock.schedule(lookMs, () => this.failure ??= LOOK_AGAIN);
        const leaders = await client.leaders(topic, all.filter((each) => !unavailable.has(each)));
        await Promise.all(Array.from(leaders, ([leader, led]) => this.follow(leader, led)));
        if (leaders.size === 0) {
          await pause(clock, UNAVAILABLE_MS);
          this.failure = LOOK_AGAIN;
        }
      } catch (error) {
        this.failure = error;
      }
      look?.cancel();
      client.forget(topic);
      if (this.closed || this.failure === LOOK_AGAIN) continue;
      const isUnknown = isError(this.failure, "UNKNOWN_TOPIC_OR_PARTITION");
      const failuresMax = isUnknown ? UNKNOWN_MAX : FAILURES_MAX;
      if (!mayPass(this.failure) || ++this.failures > failuresMax) throw this.failure;
      await pause(clock, RETRY_MS);
    }
  }

  /** Partitions that have come about are read from their beginning. */
  private async findNew(): Promise<void> {
    const { partitions } = await this.options.client.topic(this.options.topic);
    for (const { partitionIndex } of partitions) {
      if (!this.offsets.has(partitionIndex)) this.offsets.set(partitionIndex, 0);
    }
  }

  /** Reads what one node leads, until something fails there or with another one. */
  private async follow(leader: number, partitions: readonly number[]): Promise<void> {
    const { client, topic, isolation, availability } = this.options;
    // Whoever was read last comes last.
    const order = new Set(partitions);
    const isOver = () => this.closed || this.failure !== null;
    while (!isOver()) {
      try {
        const wanted = new Map(Array.from(order, (each) => [each, this.offsets.get(each)!]));
        const fetch = () =>
          fetchStored(client, topic, wanted, { isolation, bytesMax: FETCH_BYTES_MAX });
        const fetched = await (availability?.fetchFrom(leader, fetch) ?? fetch());
        this.failures = 0;
        for (const [partition, found] of fetched) {
          if (isOver()) return;
          if (found.bytes.length > 0) {
            order.delete(partition);
            order.add(partition);
          }
          await this.give(partition, found);
        }
      } catch (error) {
        if (this.closed) return;
        if (isError(error, "OFFSET_OUT_OF_RANGE") && await this.returnToLog(partitions)) continue;
        this.failure ??= error;
      }
    }
  }

  private async give(partition: number, fetched: FetchedBatches): Promise<void> {
    const offset = this.offsets.get(partition)!;
    const end = this.endOf(fetched);
    if (fetched.bytes.length === 0) {
      if (offset >= end) this.live.add(partition);
      return;
    }
    const { clock, take } = this.options;
    const beginMs = clock.monotonic();
    const leftOut = this.leftOut.get(partition) ?? 0;
    const next = await take({ partition, fetched, offset, leftOut });
    this.leftOut.delete(partition);
    this.offsets.set(partition, next);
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
    this.offsets.set(partition, end - KEPT_BEHIND);
  }

  private missed(partition: number, count: number): void {
    this.leftOut.set(partition, (this.leftOut.get(partition) ?? 0) + count);
  }

  /** Goes on where the log begins if records were deleted, or at its end if it is shorter than it was. */
  private async returnToLog(partitions: readonly number[]): Promise<boolean> {
    const { client, topic } = this.options;
    const [begins, ends] = await Promise.all(
      [EARLIEST, LATEST].map((time) => listOffsets(client, topic, partitions, time)),
    );
    let moved = false;
    for (const partition of partitions) {
      const offset = this.offsets.get(partition)!;
      const [begin, end] = [begins.get(partition)!, ends.get(partition)!];
      if (offset >= begin && offset <= end) continue;
      if (offset < begin) this.missed(partition, begin - offset);
      this.offsets.set(partition, offset < begin ? begin : end);
      moved = true;
    }
    return moved;
  }

  close(): void {
    this.closed = true;
  }
}

function isError(error: unknown, name: ErrorName): boolean {
  return error instanceof KafkaError && error.errorName === name;
}
