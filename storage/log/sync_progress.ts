/**
 * How much of a log is known to be on the device, and since when something waits to go there.
 *
 * A sync notes what it is about when it begins and counts when it has ended, unless the log was cut
 * meanwhile: the offsets that it was about may belong to other records then.
 */
import type { Clock } from "../../lib/async/clock.ts";

/** What the log consists of when a sync begins. */
export interface SyncScope {
  /** Everything before it will be on the device, the indexes of the active segment left aside. */
  readonly endOffset: number;
  /** Where the active segment begins. */
  readonly activeSegmentOffset: number;
}

export class DeviceProgress {
  private indexedOffset: number;
  private dataOffset: number;
  private waitingSinceMs: number | null = null;
  private untouched: boolean;
  /** How often the log was cut. */
  private cuts = 0;

  /** @param nowMs What the monotonic clock says: since then waits what recovery has found. */
  constructor(recoveryPoint: number, logEndOffset: number, nowMs: number) {
    this.indexedOffset = recoveryPoint;
    this.dataOffset = recoveryPoint;
    this.untouched = recoveryPoint === logEndOffset;
    if (!this.untouched) this.waitingSinceMs = nowMs;
  }

  /**
   * Everything before it is on the device, indexes included: recovery begins here. Those of the
   * active segment are only written when it is closed.
   */
  get recoveryPoint(): number {
    return this.indexedOffset;
  }

  /** Everything before it is on the device, the indexes of the active segment left aside. */
  get endOffset(): number {
    return this.dataOffset;
  }

  /** Everything before it is on the device, by either of both. */
  get durableOffset(): number {
    return Math.max(this.indexedOffset, this.dataOffset);
  }

  /** Since when something waits, by the monotonic clock; null: nothing does. */
  get sinceMs(): number | null {
    return this.waitingSinceMs;
  }

  /** Whether all was on the device, indexes included, when the log was opened, and nothing has come. */
  get isUntouched(): boolean {
    return this.untouched;
  }

  /** The log has files that must be fsynced on shutdown, although nothing was appended. */
  noteTouched(): void {
    this.untouched = false;
  }

  /** Something was appended. The clock is only asked where nothing waits yet: that costs a call. */
  noteAppend(clock: Clock): void {
    this.untouched = false;
    this.waitingSinceMs ??= clock.monotonic();
  }

  /** All that was appended so far is on its way, as far as anybody waits for it. */
  noteUnderWay(): void {
    this.waitingSinceMs = null;
  }

  /** A sync begins. What it returns is to be called once it has ended well. */
  begin({ endOffset, activeSegmentOffset }: SyncScope): () => void {
    const { cuts } = this;
    return () => {
      if (cuts !== this.cuts) return;
      this.indexedOffset = Math.max(this.indexedOffset, activeSegmentOffset);
      this.dataOffset = Math.max(this.dataOffset, endOffset);
    };
  }

  /**
   * The log was cut, so that it ends like this now. The active segment was a closed one perhaps; its
   * indexes on the device are longer than it then.
   */
  noteCut({ endOffset, activeSegmentOffset }: SyncScope): void {
    this.cuts++;
    this.untouched = false;
    this.indexedOffset = Math.min(this.indexedOffset, activeSegmentOffset);
    this.dataOffset = Math.min(this.dataOffset, endOffset);
  }

  /** Everything is on the device, indexes included: the log is closed. */
  noteClosed(logEndOffset: number): void {
    this.indexedOffset = logEndOffset;
  }
}
