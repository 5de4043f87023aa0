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
