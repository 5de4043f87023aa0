/**
 * The windowed join of two streams: inner, left and outer.
 *
 * As in Kafka, a late record is still joined with the records that are retained. It is reported as late if results
 * may be missing or wrong because of it: its window reaches expired records, it is too old to be stored, or it
 * matches a record that may already have been emitted as unmatched.
 *
 * Kafka emits an unmatched record early or late, depending on the other records of its task. If tasks share their
 * stream time, that would depend on timing, so the record is emitted exactly when its window closes (ADR 47).
 */
import type { Codec } from "../api.d.ts";
import { pooledCopy } from "../../runtime/bytes.ts";
import {
  type Forward,
  type Message,
  message,
  type Operator,
  type OperatorContext,
  type RawHeaders,
  type StorePlan,
} from "../model/plan.ts";
import type { WindowBytes, WindowEntry } from "../model/stores.ts";
import type { JoinBounds } from "./definitions.ts";
import { NO_HEADERS } from "./record_headers.ts";
import { StoreHeader } from "./store_header.ts";
import { UnmatchedRecords } from "./unmatched_records.ts";

export interface JoinSideSpec {
  readonly store: StorePlan;
  /** Set if this side's records are emitted without a match too. */
  readonly unmatched?: StorePlan;
}

export interface StreamJoinSpec {
  readonly window: JoinBounds;
  readonly left: JoinSideSpec;
  readonly right: JoinSideSpec;
  joiner(left: unknown, right: unknown, key: unknown): unknown;
}

/** An entry's tag is its sequence number times `OUTCOMES`, plus what happened when the record arrived. */
const OUTCOMES = 3;
const SETTLED = 0;
const WAITING = 1;
const EMITTED_UNMATCHED = 2;

interface Side {
  readonly store: WindowBytes;
  readonly unmatched: UnmatchedRecords | undefined;
  readonly codec: Codec<unknown>;
  /** How much later than this side's record a match may be. */
  readonly reachMs: number;
  readonly retentionMs: number;
  /** Earlier records have expired. As in Kafka, only this side's own timestamps advance it. */
  retainedFrom: number;
}

export function createStreamJoin(
  spec: StreamJoinSpec,
  context: OperatorContext,
  [output]: readonly Forward[],
): Operator {
  return new StreamJoin(spec, context, output);
}

class StreamJoin implements Operator {
  readonly inputs: readonly Forward[] = [
    (record) => this.#process(record, this.#left, this.#right),
    (record) => this.#process(record, this.#right, this.#left),
  ];
  readonly #spec: StreamJoinSpec;
  readonly #context: OperatorContext;
  readonly #output: Forward;
  /** One codec serves all stores, so that a key is encoded once and has the same bytes on both sides. */
  readonly #keyCodec: Codec<unknown>;
  readonly #header: StoreHeader;
  readonly #left: Side;
  readonly #right: Side;
  /** The largest timestamp of both sides. */
  #streamTime: number;
  /** Orders the records that have the same key and timestamp. */
  #sequence: number;
  /** Unmatched records are checked only once a window at this time has closed. See `#nextCheckTime`. */
  #checkTime: number;
  readonly #isShared: boolean;
  /** If stream time is shared, no unmatched record is due before this time. */
  #dueTime = 0;

  constructor(spec: StreamJoinSpec, context: OperatorContext, output: Forward) {
    this.#spec = spec;
    this.#context = context;
    this.#output = output;
    this.#isShared = context.sharesStreamTime ?? false;
    this.#keyCodec = context.codecs(spec.left.store).key;
    this.#header = new StoreHeader(context.window(spec.left.store), [-1, 0, Infinity, 0, 0]);
    const [streamTime, sequence, checkTime, leftFrom, rightFrom] = this.#header.fields;
    this.#streamTime = streamTime;
    this.#sequence = sequence;
    this.#checkTime = checkTime;
    const { beforeMs, afterMs } = spec.window;
    this.#left = this.#openSide(spec.left, afterMs, beforeMs, leftFrom);
    this.#right = this.#openSide(spec.right, beforeMs, afterMs, rightFrom);
  }

  flush(): void {
    const left = this.#left;
    const right = this.#right;
    left.store.expire(left.retainedFrom);
    right.store.expire(right.retainedFrom);
    this.#header.write(
      [this.#streamTime, this.#sequence, this.#checkTime, left.retainedFrom, right.retainedFrom],
    );
  }

  advanceStreamTime(streamTime: number): void {
    this.#streamTime = Math.max(this.#streamTime, streamTime);
    this.#emitClosed(NO_HEADERS);
    // The other task's record belongs to one side, so it must not expire the records of both.
    if (this.#isShared) return;
    advanceRetention(this.#left, streamTime);
    advanceRetention(this.#right, streamTime);
  }

  #openSide(spec: JoinSideSpec, reachMs: number, otherReachMs: number, retainedFrom: number): Side {
    const context = this.#context;
    return {
      store: context.window(spec.store),
      unmatched: spec.unmatched &&
        new UnmatchedRecords(
          context.window(spec.unmatched),
          this.#isShared ? Infinity : this.#streamTime,
        ),
      codec: context.codecs(spec.store).value,
      reachMs,
      // Kafka has no minimum here, and then loses matches at the window's bound even if records are in order.
      retentionMs: reachMs + Math.max(1, otherReachMs + this.#spec.window.graceMs),
      retainedFrom,
    };
  }

  #process(record: Message, own: Side, other: Side): void {
    const { timestamp } = record;
    const time = this.#context.closingTime(timestamp);
    this.#streamTime = Math.max(this.#streamTime, time);
    if (this.#isShared && this.#streamTime >= this.#dueTime) this.#emitClosed(NO_HEADERS);
    if (record.key === null) {
      if (own.unmatched === undefined || record.value === null) this.#context.drop("nullKey");
      else this.#emit(own, record, null, timestamp);
      return;
    }
    if (record.value === null) return this.#context.drop("nullValue");
    advanceRetention(own, time);
    if (!this.#isShared && time === this.#streamTime && this.#checkTime < this.#openFrom(own)) {
      this.#emitClosed(record.headers);
    }
    this.#join(record, own, other);
  }

  #join(record: Message, own: Side, other: Side): void {
    const { timestamp } = record;
    const key = this.#keyCodec.encode(record.key);
    // The joiner and downstream operators could change the value, or make the codec reuse its buffer.
    const value = pooledCopy(own.codec.encode(record.value));
    const from = Math.max(0, timestamp - other.reachMs);
    const to = timestamp + own.reachMs;
    const isRetained = timestamp >= own.retainedFrom;
    let isLate = !isRetained || from < other.retainedFrom;
    let isMatched = false;
    for (const match of other.store.fetch(key, Math.max(from, other.retainedFrom), to)) {
      isMatched = true;
      if (!this.#cancelUnmatched(other, match)) isLate = true;
      this.#emit(own, record, other.codec.decode(match.value), Math.max(timestamp, match.time));
    }

    let tag = this.#sequence++ * OUTCOMES;
    if (isMatched || own.unmatched === undefined) {
      tag += SETTLED;
    } else if (this.#isShared ? timestamp < this.#openFrom(own) : to < this.#streamTime) {
      // Kafka does not wait for the grace period here.
      tag += EMITTED_UNMATCHED;
      this.#emit(own, record, null, timestamp);
    } else {
      tag += WAITING;
      own.unmatched.add(key, timestamp, tag, value);
      this.#checkTime = Math.min(this.#checkTime, timestamp);
      this.#dueTime = Math.min(this.#dueTime, this.#closeTime(own, timestamp));
    }
    if (isRetained) own.store.put(key, timestamp, tag, value, timestamp);
    if (isLate) this.#context.drop("late");
  }

  /** Returns false if the stored record's unmatched result may already have been emitted. */
  #cancelUnmatched(side: Side, entry: WindowEntry): boolean {
    const outcome = entry.tag % OUTCOMES;
    if (outcome !== WAITING) return outcome === SETTLED;
    return side.unmatched?.remove(entry) === true || entry.time >= this.#openFrom(side);
  }

  /** The windows of a side's earlier records have closed. */
  #openFrom(side: Side): number {
    return this.#streamTime - side.reachMs - this.#spec.window.graceMs;
  }

  /** The stream time that closes the window of a record, by default of the first unmatched one. */
  #closeTime(side: Side, time = side.unmatched?.firstTime() ?? Infinity): number {
    return time + side.reachMs + this.#spec.window.graceMs + 1;
  }

  #emit(side: Side, record: Message, match: unknown, timestamp: number): void {
    const result = side === this.#left
      ? this.#spec.joiner(record.value, match, record.key)
      : this.#spec.joiner(match, record.value, record.key);
    this.#output(message(record.key, result, timestamp, record.headers));
  }

  /**
   * Emits the unmatched records whose windows have closed, by time, and the right side first on a tie. As in Kafka,
   * they have the headers of the record that closed them.
   */
  #emitClosed(headers: RawHeaders): void {
    const lefts = this.#left.unmatched?.takeBefore(this.#openFrom(this.#left));
    const rights = this.#right.unmatched?.takeBefore(this.#openFrom(this.#right));
    let left = lefts?.next().value;
    let right = rights?.next().value;
    let lastTime = -1;
    // The order of closing is the same however far stream time advances in one step.
    const leftDelayMs = this.#isShared ? this.#left.reachMs - this.#right.reachMs : 0;
    while (left || right) {
      if (right && (!left || right.time <= left.time + leftDelayMs)) {
        lastTime = right.time;
        this.#emitUnmatched(this.#right, right, headers);
        right = rights?.next().value;
      } else if (left) {
        lastTime = left.time;
        this.#emitUnmatched(this.#left, left, headers);
        left = lefts?.next().value;
      }
    }
    if (!this.#isShared) this.#checkTime = this.#nextCheckTime(lastTime);
    else this.#dueTime = Math.min(this.#closeTime(this.#left), this.#closeTime(this.#right));
  }

  #emitUnmatched(side: Side, { key, value, time }: WindowEntry, headers: RawHeaders): void {
    const record = message(this.#keyCodec.decode(key), side.codec.decode(value), time, headers);
    const closedMs = this.#closeTime(side, time);
    this.#context.forwardClosed(closedMs, () => this.#emit(side, record, null, time), record);
  }

  /**
   * Kafka walks all unmatched records in order, until one after it has seen an open window on both sides, and
   * checks again when the record where it stopped is due. That can delay a result by another window, and so decides
   * the order of the output. This finds the same record's time without the walk.
   */
  #nextCheckTime(lastEmittedTime: number): number {
    const lefts = this.#left.unmatched;
    const rights = this.#right.unmatched;
    if (lefts !== undefined && rights !== undefined) {
      const left = lefts.firstTime();
      const right = rights.firstTime();
      if (left !== Infinity && right !== Infinity) {
        const next = left >= right
          ? Math.min(lefts.firstTime(left, 1), rights.firstTime(left + 1))
          : Math.min(rights.firstTime(right, 1), lefts.firstTime(right));
        return next === Infinity ? Math.max(left, right) : next;
      }
    }
    const last = Math.max(lastEmittedTime, lefts?.lastTime() ?? -1, rights?.lastTime() ?? -1);
    return last < 0 ? Infinity : last;
  }
}

function advanceRetention(side: Side, timestamp: number): void {
  side.retainedFrom = Math.max(side.retainedFrom, timestamp - side.retentionMs + 1);
}
