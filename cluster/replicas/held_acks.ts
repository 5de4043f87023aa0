/**
 * The writes with acks=1 that are acknowledged like those with acks=all, because an early failover could
 * otherwise lose them (ADR 69). They stay held after the leadership has ended, so that they fail.
 */
import type { Leadership } from "../replication/leadership.ts";

export class HeldAcks {
  private endOffset = 0;

  /** Whether the write that ends at `endOffset` is held. */
  includes(endOffset: number): boolean {
    return endOffset <= this.endOffset;
  }

  /** Holds a write with acks=1 while the leader's offer to be replaced is open. */
  onWrite(endOffset: number, { waits, mayHaveSuccessor }: Leadership, nowMs: number): void {
    if (!waits.onAcksOneWrite(endOffset, mayHaveSuccessor, nowMs)) return;
    this.endOffset = Math.max(this.endOffset, endOffset);
  }

  /** A leader without a possible successor releases the writes, because its ISR may never commit them. */
  onIsrChange(leadership: Leadership | null): void {
    if (leadership?.mayHaveSuccessor) return;
    leadership?.waits.onEarlyAck(this.endOffset);
    this.endOffset = 0;
  }

  /** The log may have been truncated since the previous leadership. */
  startEpoch(startOffset: number): void {
    this.endOffset = Math.min(this.endOffset, startOffset);
  }
}
