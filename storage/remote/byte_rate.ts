/** Limits the bytes per second that are copied to or fetched from the store (KIP-956). */
import type { Clock } from "../../lib/async/clock.ts";

/** The bytes of this many milliseconds may be transferred without waiting. */
const BURST_MS = 1000;

export class ByteRate {
  /** When the bytes so far are paid for, on the monotonic clock. */
  private paidMs = -Infinity;

  constructor(private readonly clock: Clock) {}

  /** How long the next transfer must wait. */
  get waitMs(): number {
    return Math.max(0, this.paidMs - this.clock.monotonic());
  }

  charge(bytes: number, bytesPerSecond: number): void {
    const fromMs = Math.max(this.paidMs, this.clock.monotonic() - BURST_MS);
    this.paidMs = fromMs + bytes * 1000 / bytesPerSecond;
  }
}
