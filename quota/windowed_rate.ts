/**
 * A rate over the most recent time windows, as Kafka measures it for quotas (`Rate` of a
 * `SampledStat`). Amounts are summed into one sample per window, and divided by the time that the
 * samples span.
 *
 * Times are integer milliseconds from a monotonic clock.
 */

const MS_PER_SECOND = 1000;

/** The sample windows of a rate (`quota.window.num`, `quota.window.size.seconds`). */
export interface RateWindows {
  /** The number of windows, including the current one. */
  readonly windows: number;
  readonly windowMs: number;
}

interface Sample {
  startMs: number;
  lastEventMs: number;
  sum: number;
}

export class WindowedRate {
  /**
   * At most one more than the number of windows, because the oldest sample may still overlap them.
   */
  private readonly samples: Sample[] = [];
  private current = 0;

  constructor(private readonly windows: RateWindows) {}

  /** Records an amount. A negative amount undoes an earlier one. */
  record(amount: number, nowMs: number): void {
    let sample = this.samples[this.current] ?? this.startSample(0, nowMs);
    if (nowMs - sample.startMs >= this.windows.windowMs) {
      sample = this.startSample((this.current + 1) % (this.windows.windows + 1), nowMs);
    }
    sample.sum += amount;
    sample.lastEventMs = nowMs;
  }

  /** Returns the average rate per second. */
  perSecond(nowMs: number): number {
    this.purgeObsoleteSamples(nowMs);
    let sum = 0;
    for (const sample of this.samples) sum += sample.sum;
    return sum / (this.spanMs(nowMs) / MS_PER_SECOND);
  }

  /**
   * Returns the time that the samples span, in milliseconds. It is at least the length of all
   * windows but the current one, so that initial activity is not mistaken for a high rate.
   */
  spanMs(nowMs: number): number {
    this.purgeObsoleteSamples(nowMs);
    const { windows, windowMs } = this.windows;
    let oldestMs = nowMs;
    for (const { startMs } of this.samples) oldestMs = Math.min(oldestMs, startMs);
    const elapsedMs = nowMs - oldestMs;
    const missing = windows - 1 - Math.trunc(elapsedMs / windowMs);
    return Math.max(missing > 0 ? elapsedMs + missing * windowMs : elapsedMs, 1);
  }

  private startSample(index: number, nowMs: number): Sample {
    this.current = index;
    const sample = this.samples[index] ??= { startMs: 0, lastEventMs: 0, sum: 0 };
    return restart(sample, nowMs);
  }

  /** Resets samples whose last event is older than all windows. */
  private purgeObsoleteSamples(nowMs: number): void {
    const { windows, windowMs } = this.windows;
    for (const sample of this.samples) {
      if (nowMs - sample.lastEventMs >= windows * windowMs) restart(sample, nowMs);
    }
  }
}

function restart(sample: Sample, nowMs: number): Sample {
  sample.startMs = nowMs;
  sample.lastEventMs = nowMs;
  sample.sum = 0;
  return sample;
}
