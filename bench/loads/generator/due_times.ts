/**
 * Tracks each record's scheduled send time and its latency. The offset determines the scheduled
 * time, because the generator is the partition's only producer. Latency is measured from that time
 * even if the record was sent late, which avoids coordinated omission.
 */
import { Histogram } from "../../histogram.ts";
import type { Percentiles } from "./spec.ts";

const US_PER_MS = 1000;

export interface Schedule {
  /** When the first batch is due, on the same clock as the arrival times. */
  readonly startMs: number;
  /** The time between batches. */
  readonly intervalMs: number;
  readonly recordsPerBatch: number;
  /** Batches that are due within this time after the start are not recorded. */
  readonly warmupMs: number;
  /** After the warm-up, percentiles are also computed for each period of this length. */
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
  private readonly completedPeriods: Percentiles[] = [];
  private periodEndMs: number;

  constructor(private readonly schedule: Schedule) {
    const { startMs, warmupMs, periodMs } = schedule;
    this.periodEndMs = startMs + warmupMs + periodMs;
  }

  /** Returns the scheduled send time of the batch that contains `offset`. */
  dueMs(offset: number): number {
    const { startMs, intervalMs, recordsPerBatch } = this.schedule;
    return startMs + Math.floor(offset / recordsPerBatch) * intervalMs;
  }

  /** Records that the consumer received a batch. Must be called in offset order. */
  arrived(baseOffset: number, nowMs: number): void {
    const { startMs, warmupMs, periodMs, recordsPerBatch } = this.schedule;
    const dueMs = this.dueMs(baseOffset);
    if (dueMs < startMs + warmupMs) return;
    while (dueMs >= this.periodEndMs) {
      this.endPeriod();
      this.periodEndMs += periodMs;
    }
    const latencyUs = (nowMs - dueMs) * US_PER_MS;
    this.all.record(latencyUs, recordsPerBatch);
    this.period.record(latencyUs, recordsPerBatch);
  }

  private endPeriod(): void {
    this.completedPeriods.push(percentiles(this.period));
    this.period.reset();
  }

  /** Returns the percentiles overall and for each period, including a final partial one. */
  result(): Percentiles & { readonly periods: readonly Percentiles[] } {
    if (this.period.count > 0) this.endPeriod();
    return { ...percentiles(this.all), periods: this.completedPeriods };
  }
}
