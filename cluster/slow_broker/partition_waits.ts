/**
 * What a leader knows about the writes to one partition that are not replicated yet, and whether it may
 * therefore be replaced early (ADR 69).
 *
 * A leader that hangs cannot say that it has acknowledged records which only it has. So it offers a move in
 * advance, while it has no such records. Until the offer has expired, it acknowledges nothing uncommitted.
 */
import { RECENT_WRITE_MS } from "./rules.ts";
import { WaitTimer } from "./wait_timer.ts";

/**
 * A follower repeats an offer for `RECENT_WRITE_MS`. The rest allows for the delivery of its report, and for
 * the election.
 */
const OFFER_MS = 2 * RECENT_WRITE_MS;

export class PartitionWaits {
  /** The end offset of the last write that waits for the ISR. */
  awaitedOffset = 0;
  readonly flush = new WaitTimer();
  private acksAllMs = -Infinity;
  private acksOneMs = -Infinity;
  /** The end offset of the last write that was acknowledged before it was committed. */
  private earlyAckOffset = 0;
  private offeredMs = -Infinity;

  onAcksAllWrite(endOffset: number, nowMs: number): void {
    this.acksAllMs = nowMs;
    this.onAwaitedWrite(endOffset);
  }

  /** Returns whether the write must be committed before it is acknowledged. */
  onAcksOneWrite(endOffset: number, canCommit: boolean, nowMs: number): boolean {
    this.acksOneMs = nowMs;
    const isHeld = canCommit && nowMs - this.offeredMs < OFFER_MS;
    if (isHeld) this.onAwaitedWrite(endOffset);
    else this.onEarlyAck(endOffset);
    return isHeld;
  }

  /** A duplicate of an earlier write ends below the latest one. */
  private onAwaitedWrite(endOffset: number): void {
    this.awaitedOffset = Math.max(this.awaitedOffset, endOffset);
  }

  onEarlyAck(endOffset: number): void {
    this.earlyAckOffset = Math.max(this.earlyAckOffset, endOffset);
  }

  /** Whether the partition is being written with acks=all, or such a write still waits. */
  isWritten(highWatermark: number, nowMs: number): boolean {
    return highWatermark < this.awaitedOffset || nowMs - this.acksAllMs < RECENT_WRITE_MS;
  }

  /** Offers a move unless the partition has acks=1 producers. Returns whether it did. */
  offerMove(highWatermark: number, nowMs: number): boolean {
    if (highWatermark < this.earlyAckOffset || nowMs - this.acksOneMs < RECENT_WRITE_MS) {
      return false;
    }
    this.offeredMs = nowMs;
    return true;
  }

  /**
   * Starts a leader epoch. The inherited records count as awaited, because consumers and coordinators
   * wait for their commit. The previous leader may also have acknowledged them early.
   */
  startEpoch(startOffset: number): void {
    this.awaitedOffset = startOffset;
    this.earlyAckOffset = startOffset;
    this.flush.reset();
  }
}
