/**
 * When records are due, and how late they arrived: by their offsets, since the generator alone writes
 * to the partition. A record that leaves late because the one before it was held up counts from when
 * it was due: so nothing is left out of what users wait for (coordinated omission).
 */
import { Histogram } from "../../histogram.ts";
import type { Percentiles } from "./spec.ts";

const US_PER_MS = 1000;

export interface Schedule {
  /** When the first batch is due, on the clock that arrivals are told by, in milliseconds. */
  readonly beginMs: number;
  /** Between batches. */
  readonly intervalMs: number;
  readonly recordsPerBatch: number;
  /** So long after the beginning nothing counts. */
  readonly warmupMs: number;
  /** Percentiles are kept for each such period after it. */
  readonly periodMs: number;
}

const percentiles = (histogram: Histogram): Percentiles => ({
  p50: histogram.at(0.5),
  p99: histogram.at(0.99),
  p999: histogram.at(0.999),
});

export class DueTimes {
  private readonly all = new Histogram();
  private readonly period = new Histogram();
  private readonly ended: Percentiles[] = [];
  private periodEndMs: number;

  constructor(private readonly schedule: Schedule) {
    const { beginMs, warmupMs, periodMs } = schedule;
    this.periodEndMs = beginMs + warmupMs + periodMs;
  }

  /** When the batch that begins with `offset` is due. */
  dueMs(offset: number): number {
    const { beginMs, intervalMs, recordsPerBatch } = this.schedule;
    return beginMs + Math.floor(offset / recordsPerBatch) * intervalMs;
  }

  /** A batch reached its consumer. Batches are told in order. */
  arrived(baseOffset: number, nowMs: number): void {
    const { beginMs, warmupMs, periodMs, recordsPerBatch } = this.schedule;
    const dueMs = this.dueMs(baseOffset);
    if (dueMs < beginMs + warmupMs) return;
    while (dueMs >= this.periodEndMs) {
      this.endPeriod();
      this.periodEndMs += periodMs;
    }
    const lateUs = (nowMs - dueMs) * US_PER_MS;
    this.all.record(lateUs, recordsPerBatch);
    this.period.record(lateUs, recordsPerBatch);
  }

  private endPeriod(): void {
    this.ended.push(percentiles(this.period));
    this.period.reset();
  }

  /** Of all, and of each period that was begun. */
  result(): Percentiles & { readonly periods: readonly Percentiles[] } {
    if (this.period.count > 0) this.endPeriod();
    return { ...percentiles(this.all), periods: this.ended };
  }
}
