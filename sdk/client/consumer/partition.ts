/** The state of a partition during one assignment. */
import { partitionName } from "../../../client/admin/group_offsets.ts";
import type { TopicPartition } from "../api.d.ts";
import { RecordBuffer, UNKNOWN } from "./record_buffer.ts";
import type { RecordDecoder } from "./record_decoder.ts";
import type { Origin, RecordOwner } from "./transaction_link.ts";

/** The offsets since a partition was assigned or repositioned. They only increase. Records retain this object. */
export class Progress implements Origin {
  /** The offset of the first fetch. */
  start: number | null = null;
  /** All records before this offset were processed. */
  processed = UNKNOWN;
  epoch = UNKNOWN;
  /** The offset of the last processed record. */
  lastProcessed = UNKNOWN;
  /** The target of a seek. It may be out of range, so it counts as processed only after a fetch or `commit`. */
  target = UNKNOWN;
  committed = UNKNOWN;
  /** A transaction has committed the records before this offset, so a retry would duplicate their output. */
  transacted = UNKNOWN;
  /** The highest offset of a commit that was sent, which may have taken effect. */
  sent = UNKNOWN;

  constructor(readonly owner: RecordOwner, readonly name: string) {}

  acceptTarget(): void {
    this.processed = Math.max(this.processed, this.target);
  }
}

/** Consecutive failures to get past an offset. */
interface Failure {
  readonly offset: number;
  readonly sinceMs: number;
  readonly cause: unknown;
  /** The offset that must pass the record. A transaction can fail after its records count as processed. */
  readonly until: "processed" | "committed";
  /** Whether `onError` paused the partition. */
  hasPaused?: boolean;
}

export class Partition {
  readonly id: TopicPartition;
  readonly name: string;
  topicId: string | undefined;
  /** Is stored with each committed offset. */
  metadata: string | undefined;
  buffer = new RecordBuffer();
  progress: Progress;
  /** Is aborted once this consumer must no longer commit. */
  readonly loss = new AbortController();
  isPaused = false;
  isRevoked = false;
  /** Whether a handler or the loop has its records. */
  isBusy = false;
  /** Whether its handler has exceeded `handlerTimeout`, so that closing does not wait for it. */
  hasTimedOut = false;
  /** Delivery and fetching stop during each callback, seek, rewind, backoff or schema lookup. */
  holds = 0;
  openTransactions = 0;
  /** Counts the calls of `seek`, so that the last one applies. */
  seeks = 0;
  /** Counts the changes of position other than rewinds. */
  moves = 0;
  /** The target of the last seek, until a commit replaces it as the offset to rewind to. */
  sought = UNKNOWN;
  /** The last record that a codec has loaded its schemas for. */
  loaded = UNKNOWN;
  /** The uncommitted ranges that `onError` skipped, which a rewind must not deliver again. */
  skipped: { readonly first: number; readonly last: number }[] = [];
  /** Whether the last failure of the handler was an expired transaction. */
  hasExpired = false;
  private lastFailure: Failure | null = null;
  private failedOffset = UNKNOWN;
  private failures = 0;

  constructor(
    { topic, partition }: TopicPartition,
    readonly decoder: RecordDecoder,
    owner: RecordOwner,
  ) {
    this.id = Object.freeze({ topic, partition });
    this.name = partitionName(topic, partition);
    this.progress = new Progress(owner, this.name);
  }

  get isLost(): boolean {
    return this.loss.signal.aborted;
  }

  get isFlowing(): boolean {
    return this.holds === 0 && !this.isPaused && !this.isRevoked;
  }

  get isIdle(): boolean {
    return !this.isBusy && this.openTransactions === 0;
  }

  /** Null once the failed record is processed. */
  get failure(): Failure | null {
    const { lastFailure, progress } = this;
    return lastFailure !== null && progress[lastFailure.until] <= lastFailure.offset
      ? lastFailure
      : null;
  }

  noteFailure(offset: number, cause: unknown, nowMs: number): void {
    const until = this.progress.processed > offset ? "committed" : "processed";
    this.lastFailure = { offset, cause, until, sinceMs: this.failure?.sinceMs ?? nowMs };
  }

  clearFailure(): void {
    this.lastFailure = null;
  }

  /** Drops the prefetched records, and makes the delivered ones stale. */
  reset(): void {
    this.buffer = new RecordBuffer();
    this.progress = new Progress(this.progress.owner, this.name);
    this.loaded = UNKNOWN;
  }

  /** Like `reset`, for a position that is unrelated to the earlier one. */
  move(): void {
    this.reset();
    this.skipped = [];
    this.moves++;
    this.clearFailure();
  }

  /** Returns the number of consecutive failures at this offset. */
  countFailure(offset: number): number {
    this.failures = offset === this.failedOffset ? this.failures + 1 : 1;
    this.failedOffset = offset;
    return this.failures;
  }

  isSkipped(offset: number): boolean {
    return this.skipped.some(({ first, last }) => first <= offset && offset <= last);
  }

  /** Returns the offset to commit for a record. It includes trailing markers, so that the lag reaches 0. */
  positionAfter(offset: number): { offset: number; leaderEpoch: number } {
    const { buffer } = this;
    if (buffer.lastTaken !== offset) {
      return { offset: offset + 1, leaderEpoch: buffer.epochs.before(offset + 1) };
    }
    if (buffer.isDrained) buffer.peek();
    return { offset: buffer.position, leaderEpoch: buffer.epoch };
  }

  markCommitted(progress: Progress, offset: number): void {
    progress.committed = Math.max(progress.committed, offset);
    if (progress !== this.progress) return;
    if (offset >= this.sought) this.sought = UNKNOWN;
    this.skipped = this.skipped.filter(({ last }) => last >= offset);
  }
}
