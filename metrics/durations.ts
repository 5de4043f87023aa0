/** A latency histogram with 36 bucket bounds, stored in a `CounterStore`. */
import type { CounterStore } from "./counter_store.ts";

/** Seven bounds per decade keep the error of a quantile within 25 percent. */
const STEPS = [1, 1.5, 2, 2.5, 3.5, 5, 7];

/**
 * The upper bounds of the buckets, from 100 microseconds to 10 seconds. In seconds, the Prometheus
 * convention.
 */
export const BOUNDS_S: readonly number[] = [
  ...[-4, -3, -2, -1, 0].flatMap((decade) => STEPS.map((step) => Number(`${step}e${decade}`))),
  10,
];

const boundsMs = Float64Array.from(BOUNDS_S, (bound) => bound * 1000);

/** One slot per bound and one overflow slot, followed by the sum in milliseconds. */
const COUNTS = BOUNDS_S.length + 1;
const SUM = COUNTS;
const SLOTS = COUNTS + 1;

export class LatencyHistogram {
  private readonly at: number;
  /** The counts at the last two calls of `rotate`. */
  private before = new Float64Array(COUNTS);
  private last = new Float64Array(COUNTS);

  constructor(private readonly store: CounterStore) {
    this.at = store.allocate(SLOTS);
  }

  record(ms: number): void {
    let low = 0;
    let high = BOUNDS_S.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (ms <= boundsMs[middle]) high = middle;
      else low = middle + 1;
    }
    const { values } = this.store;
    values[this.at + low]++;
    values[this.at + SUM] += ms;
  }

  /** A view of the non-cumulative counts for each of `BOUNDS_S` and the overflow bucket. */
  get counts(): Float64Array {
    return this.store.values.subarray(this.at, this.at + COUNTS);
  }

  get count(): number {
    return this.counts.reduce((sum, count) => sum + count, 0);
  }

  get sumMs(): number {
    return this.store.values[this.at + SUM];
  }

  /**
   * Excludes durations recorded before the previous `rotate` call from `quantilesMs`. The counts
   * are unaffected.
   */
  rotate(): void {
    this.before = this.last;
    this.last = this.counts.slice();
  }

  /**
   * Returns quantiles of the recent durations in milliseconds, interpolated linearly within a
   * bucket, or 0 if there are none.
   */
  quantilesMs(quantiles: readonly number[]): number[] {
    const recent = this.counts.map((count, i) => count - this.before[i]);
    const total = recent.reduce((sum, count) => sum + count, 0);
    return quantiles.map((quantile) => quantileMs(recent, total * quantile));
  }
}

function quantileMs(counts: Float64Array, rank: number): number {
  let below = 0;
  for (let i = 0; i < BOUNDS_S.length; i++) {
    const count = counts[i];
    if (count > 0 && below + count >= rank) {
      const from = i === 0 ? 0 : boundsMs[i - 1];
      return from + (boundsMs[i] - from) * (rank - below) / count;
    }
    below += count;
  }
  return counts[BOUNDS_S.length] === 0 ? 0 : boundsMs[BOUNDS_S.length - 1];
}
