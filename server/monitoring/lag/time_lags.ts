/**
 * Derives the time lag of groups from their offsets, and retains what the next scrape needs (ADR 72).
 * A scrape calls `start`, then `observe` for every offset, resolves the `lookups`, and calls `finish`.
 */
import type { Clock } from "../../../lib/async/clock.ts";
import { forEachInSteps, type Steps } from "../../../lib/async/steps.ts";
import { ageSeconds, type NextRecord, partialAge } from "../../../protocol/next_record.ts";
import { EndHistory } from "./end_history.ts";

/** Further lagging partitions of a scrape have an unknown age, and are judged by their offsets alone. */
const POSITIONS_TRACKED_MAX = 100_000;

/** Retention and compaction can remove a record, so each scrape repeats about this many earlier lookups. */
const REFRESHES_PER_SCRAPE = 1_000;

/**
 * Beyond this many lookups in a scrape, a group's age on a topic is measured only once per interval. Until its
 * turn, the previous measurement is reported, unless it has expired.
 */
const LOOKUPS_PER_SCRAPE = 2_000;
const MEASUREMENT_INTERVAL_MS = 60_000;
const MEASUREMENT_EXPIRY_MS = 5 * 60_000;

/** The state of a topic or partition is dropped if the scrapes of this long have not included it. */
const RETAINED_MS = 10 * 60 * 1000;

export interface PartitionEnds {
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  /** Known only for a local log. */
  readonly logStartOffset?: number;
}

export interface Observation {
  readonly partition: number;
  readonly offset: number;
  /** Unix time in milliseconds since which the offset has not changed. */
  readonly changedMs: number;
  /** Set if the offset counts only for one of them. For example, a record in retry backoff has only an age. */
  readonly role?: "age" | "wait";
}

/** A group's position in a partition in which it has lag. */
export interface Position {
  readonly topic: string;
  observed: Observation;
  end: number;
  history: EndHistory;
  /** The result of the latest successful lookup. */
  next: NextRecord | null;
  /** The monotonic time since which some record has been waiting. Retention or compaction may replace that record. */
  waitingSinceMs: number;
  /** True while the position needs a lookup that has not finished. */
  isDeferred: boolean;
  scrape: number;
}

/** The time lag of a group on a topic. Each value is the maximum over the partitions in seconds, or NaN if unknown. */
export class TopicTimeLag {
  age = 0;
  wait = 0;
  stalled = 0;
  /** The age in the latest scrape that deferred no lookup, and its monotonic time. */
  measuredAge = NaN;
  measuredMs = -Infinity;
  /** Whether a partition may have a longer wait. */
  isPartial = false;
  /** Whether a member reads a partition that has records, but no committed offset. */
  hasUncommitted = false;
  /** Unix time in milliseconds of the latest commit or subscribed member. */
  activeMs = -Infinity;
  /** The sum of a share group's offsets, and the Unix time at which it was first seen. */
  shareOffsets: { sum: number; changedMs: number } | null = null;
  /** For partitions without a committed offset, the end offset when the group was first seen subscribed. */
  baselines: Map<number, number> | null = null;
  positions: Map<number, Position> | null = null;
  scrape = 0;
  seenMs = 0;

  constructor(readonly group: string, readonly topic: string, readonly topicId: string) {}
}

export class TimeLags {
  /** Keyed by topic ID and group. */
  private readonly topics = new Map<string, TopicTimeLag>();
  /** Keyed by topic ID, and indexed by partition. */
  private readonly histories = new Map<string, EndHistory[]>();
  private scrape = 0;
  private startMs = 0;
  private trackedCount = 0;
  private refreshPeriod = 1;
  /** The Unix time of this scrape in milliseconds. */
  nowMs = 0;
  /** The positions that need a lookup in this scrape, and those whose lookup is repeated. */
  private missing = new Map<TopicTimeLag, Position[]>();
  private repeated: Position[] = [];

  constructor(private readonly clock: Pick<Clock, "now" | "monotonic">) {}

  start(): void {
    this.scrape++;
    this.startMs = this.clock.monotonic();
    this.nowMs = this.clock.now();
    this.refreshPeriod = Math.max(1, Math.ceil(this.trackedCount / REFRESHES_PER_SCRAPE));
    this.trackedCount = 0;
    this.missing = new Map();
    this.repeated = [];
  }

  topicOf(group: string, topic: string, topicId: string): TopicTimeLag {
    const create = () => new TopicTimeLag(group, topic, topicId);
    const lag = this.topics.getOrInsertComputed(topicId + group, create);
    if (lag.scrape === this.scrape) return lag;
    lag.age = lag.wait = lag.stalled = 0;
    lag.isPartial = lag.hasUncommitted = false;
    lag.scrape = this.scrape;
    lag.seenMs = this.startMs;
    return lag;
  }

  /** `ends` is undefined if the partition is unavailable. */
  observe(lag: TopicTimeLag, observed: Observation, ends: PartitionEnds | undefined): void {
    if (ends === undefined) {
      lag.age = NaN;
      lag.isPartial = true;
      return;
    }
    const { partition, offset, role } = observed;
    const histories = this.histories.getOrInsertComputed(lag.topicId, () => []);
    const history = histories[partition] ??= new EndHistory();
    if (history.sampledMs !== this.startMs) history.add(ends.lastStableOffset, this.startMs);
    const end = ends.highWatermark;
    if (offset >= end) return;
    const key = role === "age" ? ~partition : partition;
    const before = lag.positions?.get(key);
    const isValid = before?.observed.offset === offset && (before.next?.offset ?? 0) <= end;
    const next = isValid ? before.next : null;
    const current = {
      topic: lag.topic,
      observed: before ? Object.assign(before.observed, { role }, observed) : observed,
      end,
      history,
      next,
      waitingSinceMs: isValid ? before.waitingSinceMs : Infinity,
      isDeferred: false,
      scrape: this.scrape,
    };
    if (this.trackedCount === POSITIONS_TRACKED_MAX) return this.include(lag, current);
    // Replacing the objects at each scrape would fill the old generation, whose collection pauses the node.
    const position = before ? Object.assign(before, current) : current;
    (lag.positions ??= new Map()).set(key, position);
    const isDue = (this.trackedCount++ + this.scrape) % this.refreshPeriod === 0;
    if (next?.state === "stable" || next?.state === "remote") {
      if (isDue) this.repeated.push(position);
    } else if (next === null || next.offset < end) {
      position.isDeferred = true;
      this.missing.getOrInsertComputed(lag, () => []).push(position);
    }
  }

  /** Returns the positions to look up, oldest measurement first. A topic's groups are adjacent, to reuse open files. */
  *lookups(): Steps<Position[]> {
    const turns = new Map<number, Map<string, Position[][]>>();
    for (const [{ measuredMs, topic }, positions] of this.missing) {
      yield;
      turns.getOrInsertComputed(measuredMs, () => new Map()).getOrInsert(topic, []).push(positions);
    }
    const found: Position[] = [];
    for (const [measuredMs, topics] of [...turns].sort(([a], [b]) => a - b)) {
      const isDue = this.startMs - measuredMs >= MEASUREMENT_INTERVAL_MS;
      for (const positions of topics.values().flatMap((groups) => groups)) {
        if (!isDue && found.length >= LOOKUPS_PER_SCRAPE) break;
        yield* forEachInSteps(positions, (each) => found.push(each));
      }
    }
    return found.concat(this.repeated);
  }

  private include(lag: TopicTimeLag, position: Position): void {
    const { observed, end, history, next, isDeferred } = position;
    const { offset } = next ?? observed;
    if (offset >= end) return void (position.waitingSinceMs = Infinity);
    // A search that ended before `end` says nothing about the records after it.
    const age = next?.state === "none" ? null : ageSeconds(next, this.nowMs);
    if (observed.role !== "wait" && !isDeferred) lag.age = Math.max(lag.age, age ?? NaN);
    if (observed.role === "age") return;
    // A single offset that could not be read may be a transaction marker.
    if (next?.batchBytes === undefined && end - offset === 1) return void (lag.isPartial = true);
    const waitedMs = Math.round(this.startMs - position.waitingSinceMs);
    const wait = Math.max(history.waitSeconds(offset, age), waitedMs / 1000);
    if (next?.state === "stable") position.waitingSinceMs = this.startMs - wait * 1000;
    const unchanged = Math.round(this.nowMs - observed.changedMs) / 1000;
    lag.wait = Math.max(lag.wait, wait);
    lag.stalled = Math.max(lag.stalled, Math.min(wait, unchanged));
  }

  /** Returns the topics of this scrape. They are valid until the next one starts. */
  *finish(): Steps<TopicTimeLag[]> {
    const found: TopicTimeLag[] = [];
    const isRecent = (timeMs: number) => this.startMs - timeMs <= RETAINED_MS;
    for (const [name, lag] of this.topics) {
      yield;
      if (!isRecent(lag.seenMs)) this.topics.delete(name);
      if (lag.scrape !== this.scrape) continue;
      for (const [key, position] of lag.positions ?? []) {
        yield;
        if (position.scrape === this.scrape) this.include(lag, position);
        else lag.positions!.delete(key);
      }
      if (!this.missing.get(lag)?.some(({ isDeferred }) => isDeferred)) {
        [lag.measuredAge, lag.measuredMs] = [lag.age, this.startMs];
      }
      const hasExpired = this.startMs - lag.measuredMs > MEASUREMENT_EXPIRY_MS;
      lag.age = hasExpired ? NaN : Math.max(lag.age, lag.measuredAge);
      if (lag.hasUncommitted) lag.age = partialAge(lag.age) ?? NaN;
      // One unavailable partition must neither hide a stall in another, nor look like no lag.
      if (lag.isPartial && lag.wait === 0) lag.wait = lag.stalled = NaN;
      found.push(lag);
    }
    for (const [topicId, histories] of this.histories) {
      yield;
      if (!histories.some(({ sampledMs }) => isRecent(sampledMs))) this.histories.delete(topicId);
    }
    return found;
  }
}
