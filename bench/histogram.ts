/**
 * Computes latency percentiles in constant memory. This is the only module that imports
 * `hdr-histogram-js`.
 */
import { build } from "hdr-histogram-js";

/** One hour. Longer durations are clamped to this value. */
const US_MAX = 3_600_000_000;

/** The number of significant digits recorded for each duration. */
const DIGITS = 3;

/** A histogram of durations in microseconds. */
export class Histogram {
  private readonly counts = build({
    lowestDiscernibleValue: 1,
    highestTrackableValue: US_MAX,
    numberOfSignificantValueDigits: DIGITS,
    useWebAssembly: false,
  });

  /** Records `times` occurrences of a duration. */
  record(us: number, times = 1): void {
    this.counts.recordValueWithCount(Math.min(US_MAX, Math.max(0, Math.round(us))), times);
  }

  get count(): number {
    return this.counts.totalCount;
  }

  /** Returns the duration at a quantile, such as 0.99 for the 99th percentile. */
  at(quantile: number): number {
    return this.counts.getValueAtPercentile(quantile * 100);
  }

  reset(): void {
    this.counts.reset();
  }
}
