/**
 * The token bucket of the controller mutation quota (KIP-599). It refills at the quota rate, up to
 * the total quota of all windows, and can be overdrawn.
 */
import { roundThrottleMs, type Sensor } from "./rate_sensor.ts";
import type { RateWindows } from "./windowed_rate.ts";

const MS_PER_SECOND = 1000;

export class TokenBucket implements Sensor {
  lastUsedMs: number;
  /** Negative if the bucket is overdrawn. */
  private tokens = Infinity;
  private filledMs: number;

  constructor(public limit: number, private readonly windows: RateWindows, nowMs: number) {
    this.filledMs = nowMs;
    this.lastUsedMs = nowMs;
  }

  /** Takes tokens, even if that overdraws the bucket. */
  take(amount: number, nowMs: number): void {
    this.lastUsedMs = nowMs;
    this.fill(nowMs);
    this.tokens = Math.min(this.burst, this.tokens - amount);
  }

  isOverdrawn(nowMs: number): boolean {
    this.fill(nowMs);
    return this.tokens < 0;
  }

  /** Returns the time until the bucket is no longer overdrawn, in milliseconds. */
  overdrawnMs(nowMs: number): number {
    this.fill(nowMs);
    return roundThrottleMs(-this.tokens / this.limit * MS_PER_SECOND);
  }

  /** The capacity: the total quota of all windows. */
  private get burst(): number {
    return this.windows.windows * this.windows.windowMs / MS_PER_SECOND * this.limit;
  }

  private fill(nowMs: number): void {
    const elapsedMs = nowMs - this.filledMs;
    this.filledMs = nowMs;
    // With an infinite or NaN limit, the bucket is always full.
    if (!(this.limit < Infinity)) this.tokens = Infinity;
    else this.tokens = Math.min(this.burst, this.tokens + this.limit * elapsedMs / MS_PER_SECOND);
  }
}
