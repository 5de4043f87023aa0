/** Percentiles of many durations in little memory: the one place that imports `hdr-histogram-js`. */
import { build } from "hdr-histogram-js";

/** Whatever takes longer counts as this long, in microseconds: an hour. */
const US_MAX = 3_600_000_000;

/** Significant digits that are kept of each duration. */
const DIGITS = 3;

/** Durations in microseconds. */
export class Histogram {
  private readonly counts = build({
    lowestDiscernibleValue: 1,
    highestTrackableValue: US_MAX,
    numberOfSignificantValueDigits: DIGITS,
    useWebAssembly: false,
  });

  /** Counts a duration, `times` times. */
  record(us: number, times = 1): void {
    this.counts.recordValueWithCount(Math.min(US_MAX, Math.max(0, Math.round(us))), times);
  }

  get count(): number {
    return this.counts.totalCount;
  }

  /** The duration that `share` of all did not exceed: 0.99 for the 99th percentile. */
  at(share: number): number {
    return this.counts.getValueAtPercentile(share * 100);
  }

  reset(): void {
    this.counts.reset();
  }
}
