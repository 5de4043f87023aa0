/**
 * The four offsets of a log, which are always in this order:
 *
 *     log start offset <= last stable offset <= high watermark <= log end offset
 *
 * Every transition keeps the order by clamping rather than by throwing, because offsets also come
 * from checkpoints that a crash may have left behind or ahead of the segments.
 */
import type { ProducerState } from "../producer/producer_state.ts";

export interface LoadedOffsets {
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
}

type Transactions = Pick<ProducerState, "firstUndecidedOffset">;

export class LogOffsets {
  private start: number;
  private committed: number;
  private end: number;

  constructor(loaded: LoadedOffsets, private readonly transactions: Transactions) {
    this.start = loaded.logStartOffset;
    this.end = loaded.logEndOffset;
    this.committed = this.clamp(loaded.highWatermark);
  }

  get logStartOffset(): number {
    return this.start;
  }

  /** Consumers with `read_committed` may read up to this offset. */
  get lastStableOffset(): number {
    const { start, committed } = this;
    const undecided = this.transactions.firstUndecidedOffset(committed) ?? committed;
    // An open transaction may have started before the log start offset.
    return Math.max(start, Math.min(undecided, committed));
  }

  get highWatermark(): number {
    return this.committed;
  }

  /** The offset of the next record to be appended. */
  get logEndOffset(): number {
    return this.end;
  }

  /** Advances the log start offset, at most to the high watermark. */
  raiseStart(offset: number): void {
    this.start = Math.max(this.start, Math.min(offset, this.committed));
  }

  /** Moves the log start offset back, to include records that only the object store has. */
  extendStart(offset: number): void {
    this.start = Math.min(this.start, offset);
  }

  /** Advances the high watermark, at most to the log end offset. Returns whether it moved. */
  raiseHighWatermark(offset: number): boolean {
    const raised = Math.min(offset, this.end);
    if (raised <= this.committed) return false;
    this.committed = raised;
    return true;
  }

  /** Sets the high watermark to that of the log that this one replaces, even if it is lower. */
  adoptHighWatermark(offset: number): void {
    this.committed = this.clamp(offset);
  }

  /** Moves the log end offset after an append or a truncation. No other offset stays above it. */
  setEnd(offset: number): void {
    this.end = offset;
    if (this.committed > offset) this.committed = offset;
    if (this.start > offset) this.start = offset;
  }

  /** Moves all offsets to `offset`, because the log is now empty. */
  resetTo(offset: number): void {
    this.start = offset;
    this.committed = offset;
    this.end = offset;
  }

  private clamp(offset: number): number {
    return Math.min(Math.max(offset, this.start), this.end);
  }
}
