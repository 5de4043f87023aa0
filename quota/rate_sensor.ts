/** Measures an entity's rate, and computes its throttle time if the rate exceeds the quota. */
import { type RateWindows, WindowedRate } from "./windowed_rate.ts";

/** The largest throttle time that fits in a response (an int32), in milliseconds. */
export const THROTTLE_MS_MAX = 0x7fffffff;

const MS_PER_SECOND = 1000;

/** The sensor state that `SensorTable` manages. */
export interface Sensor {
  /** When the sensor was last used, in milliseconds. */
  lastUsedMs: number;
  /** The quota in units per second, or Infinity if there is none. */
  limit: number;
}

/** Rounds and caps a throttle time for a response. NaN, from a NaN quota, becomes 0. */
export function roundThrottleMs(ms: number, maxMs = THROTTLE_MS_MAX): number {
  return ms > 0 ? Math.min(Math.round(ms), maxMs) : 0;
}

export class RateSensor implements Sensor {
  lastUsedMs: number;
  private readonly rate: WindowedRate;
  /** The end of the throttle time that `charge` or `overdraw` has caused, and the quota at that time. */
  private debtEndMs = -Infinity;
  private debtLimit = Infinity;
  private overdraftEndMs = -Infinity;
  /** When the client that may overdraw next started to wait, and until when it must retry to keep its turn. */
  private longestWaitSinceMs = 0;
  private longestWaitUntilMs = -Infinity;

  /** `throttleMsMax` lets request and connection quotas cap the throttle time at one window. */
  constructor(
    public limit: number,
    windows: RateWindows,
    nowMs: number,
    private readonly throttleMsMax = THROTTLE_MS_MAX,
  ) {
    this.rate = new WindowedRate(windows);
    this.lastUsedMs = nowMs;
  }

  /** Records an amount without checking the quota. */
  count(amount: number, nowMs: number): void {
    this.lastUsedMs = nowMs;
    this.rate.record(amount, nowMs);
  }

  /**
   * Records an amount for a client that is not muted for its whole throttle time. That time is stored, because the
   * windows drop even the largest amount after a few seconds.
   */
  charge(amount: number, nowMs: number): void {
    this.count(amount, nowMs);
    this.debtEndMs = nowMs + this.debtMs(nowMs);
    this.debtLimit = this.limit;
  }

  /**
   * Records an amount that the windows cannot hold. The client then waits until the quota has covered all their
   * contents, so that its average rate stays within the quota.
   */
  overdraw(amount: number, nowMs: number): void {
    this.count(amount, nowMs);
    const waitMs = this.rate.perSecond(nowMs) / this.limit * this.rate.spanMs(nowMs);
    this.overdraftEndMs = nowMs + Math.max(roundThrottleMs(waitMs), this.debtMs(nowMs));
    this.debtEndMs = this.overdraftEndMs;
    this.debtLimit = this.limit;
    this.longestWaitUntilMs = -Infinity;
  }

  /** Notes a client that has been throttled since `sinceMs`, and is expected to retry within `retryMs`. */
  noteWait(sinceMs: number, nowMs: number, retryMs: number): void {
    if (!this.isLongestWait(sinceMs, nowMs)) return;
    this.longestWaitSinceMs = sinceMs;
    this.longestWaitUntilMs = nowMs + retryMs;
  }

  /** One client overdraws at a time, and it is the one that has waited longest. */
  mayOverdraw(sinceMs: number, nowMs: number): boolean {
    const isOverdrawn = nowMs < this.overdraftEndMs && this.debtMs(nowMs) > 0;
    return !isOverdrawn && this.isLongestWait(sinceMs, nowMs);
  }

  private isLongestWait(sinceMs: number, nowMs: number): boolean {
    return sinceMs <= this.longestWaitSinceMs || nowMs > this.longestWaitUntilMs;
  }

  /** Returns the remaining throttle time. A change of the quota cancels the stored one. */
  debtMs(nowMs: number): number {
    const storedMs = this.debtLimit === this.limit ? this.debtEndMs - nowMs : 0;
    return Math.max(storedMs, this.record(0, nowMs));
  }

  /** Returns the amount that can be recorded now without exceeding the quota. It is negative above the quota. */
  remaining(nowMs: number): number {
    return (this.limit - this.rate.perSecond(nowMs)) * this.rate.spanMs(nowMs) / MS_PER_SECOND;
  }

  /**
   * Records an amount, and returns the throttle time in milliseconds (`QuotaUtils.throttleTime`).
   * Waiting (O - T) / T * W brings an observed rate O over a window W down to the limit T.
   */
  record(amount: number, nowMs: number): number {
    this.count(amount, nowMs);
    const rate = this.rate.perSecond(nowMs);
    // As in Kafka, a NaN quota fails this check but results in no throttling.
    if (rate <= this.limit) return 0;
    const waitMs = (rate - this.limit) / this.limit * this.rate.spanMs(nowMs);
    return roundThrottleMs(waitMs, this.throttleMsMax);
  }
}
