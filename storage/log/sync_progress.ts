/**
 * Tracks how much of a log is fsynced, and how long records have been waiting for an fsync.
 *
 * An fsync captures its range when it starts and takes effect when it completes. It is ignored if
 * the log was truncated in between, because the same offsets may then belong to other records.
 */
import type { Clock } from "../../lib/async/clock.ts";

/** The range that an fsync covers. */
export interface SyncScope {
  /** Records below this offset will be fsynced. The active segment's indexes will not. */
  readonly endOffset: number;
  /** The base offset of the active segment. */
  readonly activeSegmentOffset: number;
}

export class SyncProgress {
  private indexedOffset: number;
  private dataOffset: number;
  private waitingSinceMs: number | null = null;
  private untouched: boolean;
  private forcedOffset = 0;
  private truncations = 0;
  /** Records below this offset need an fsync before they are committed, but not for acks=1. */
  requestedOffset = 0;
  /**
   * The requests are fulfilled up to this offset. Unlike `endOffset`, it also shows that the
   * writes that the fsync was queued behind have completed, such as the rename of a future log.
   */
  fulfilledOffset = 0;
  /** Called when an fsync advances the recovery point. */
  onRecoveryPoint: (() => void) | null = null;

  /** @param nowMs Monotonic time. Recovered records count as unsynced from this time. */
  constructor(recoveryPoint: number, logEndOffset: number, nowMs: number) {
    this.indexedOffset = recoveryPoint;
    this.dataOffset = recoveryPoint;
    this.untouched = recoveryPoint === logEndOffset;
    if (!this.untouched) this.waitingSinceMs = nowMs;
  }

  /**
   * Records and indexes below this offset are fsynced, so recovery starts here. The indexes of the
   * active segment are written only when it is closed.
   */
  get recoveryPoint(): number {
    return this.indexedOffset;
  }

  /** Records below this offset are fsynced. The active segment's indexes may not be. */
  get endOffset(): number {
    return this.dataOffset;
  }

  /** The higher of `recoveryPoint` and `endOffset`. */
  get durableOffset(): number {
    return Math.max(this.indexedOffset, this.dataOffset);
  }

  /** The monotonic time since which records have been waiting for an fsync, or null if none are. */
  get sinceMs(): number | null {
    return this.waitingSinceMs;
  }

  /** Whether the log was fully fsynced when it was opened and has not been modified since. */
  get isUntouched(): boolean {
    return this.untouched;
  }

  /** The log has files that must be fsynced on shutdown, although nothing was appended. */
  markTouched(): void {
    this.untouched = false;
  }

  /** Records an append. Reads the clock only for the first unsynced append, to save a call. */
  recordAppend(clock: Clock): void {
    this.untouched = false;
    this.waitingSinceMs ??= clock.monotonic();
  }

  /** Requires an fsync before the records below `offset` are acknowledged. */
  force(offset: number): void {
    this.forcedOffset = offset;
  }

  get isForced(): boolean {
    return this.forcedOffset > this.dataOffset;
  }

  /** Stops the `flush.ms` timer, because an fsync of all appended records has been requested. */
  recordSyncRequest(): void {
    this.waitingSinceMs = null;
  }

  /** Records the start of an fsync. Call the returned function when it succeeds. */
  begin({ endOffset, activeSegmentOffset }: SyncScope): () => void {
    const { truncations } = this;
    return () => {
      if (truncations !== this.truncations) return;
      if (activeSegmentOffset > this.indexedOffset) this.onRecoveryPoint?.();
      this.indexedOffset = Math.max(this.indexedOffset, activeSegmentOffset);
      this.dataOffset = Math.max(this.dataOffset, endOffset);
    };
  }

  /**
   * Records a truncation to this new end. The active segment may previously have been closed, in
   * which case its indexes on disk extend beyond the new end.
   */
  recordTruncation({ endOffset, activeSegmentOffset }: SyncScope): void {
    this.truncations++;
    this.forcedOffset = Math.min(this.forcedOffset, endOffset);
    this.requestedOffset = Math.min(this.requestedOffset, endOffset);
    this.fulfilledOffset = Math.min(this.fulfilledOffset, endOffset);
    this.untouched = false;
    this.indexedOffset = Math.min(this.indexedOffset, activeSegmentOffset);
    this.dataOffset = Math.min(this.dataOffset, endOffset);
  }

  /** Records that the log was closed with all records and indexes fsynced. */
  markClosed(logEndOffset: number): void {
    this.indexedOffset = logEndOffset;
  }
}
