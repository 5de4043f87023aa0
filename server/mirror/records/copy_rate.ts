/** Measures and throttles the rate at which a broker copies records. */
import type { Clock } from "../../../lib/async/clock.ts";

const SAMPLES_MAX = 10;

/** Unused quota is saved for this long, and one response may use this much of it. */
const BURST_MS = 500;

interface Sample {
  readonly atMs: number;
  readonly bytes: number;
  readonly offsets: number;
}

export class CopyRate {
  private bytes = 0;
  private offsets = 0;
  private readonly samples: Sample[] = [];
  /** The debt is in bytes, so that a new limit applies immediately. */
  private debtBytes = 0;
  private debtAtMs: number;

  constructor(
    private readonly clock: Clock,
    private readonly bytesPerSecondMax: () => number | null,
  ) {
    this.debtAtMs = clock.monotonic();
    this.sample();
  }

  record(bytes: number, offsets: number): void {
    this.bytes += bytes;
    this.offsets += offsets;
    this.debtBytes += bytes;
  }

  get burstBytes(): number {
    return (this.bytesPerSecondMax() ?? Infinity) * BURST_MS / 1000;
  }

  /** Returns how long the next fetch must wait. */
  delayMs(): number {
    const limit = this.bytesPerSecondMax();
    const elapsedMs = this.clock.monotonic() - this.debtAtMs;
    this.debtAtMs += elapsedMs;
    if (limit === null) return this.debtBytes = 0;
    this.debtBytes = Math.max(this.debtBytes - elapsedMs * limit / 1000, -this.burstBytes);
    return Math.max(0, Math.ceil(this.debtBytes / limit * 1000));
  }

  sample(): void {
    const { bytes, offsets, samples } = this;
    if (samples.push({ atMs: this.clock.monotonic(), bytes, offsets }) > SAMPLES_MAX) {
      samples.shift();
    }
  }

  report(): { copiedBytes: number; bytesPerSecond: number; offsetsPerSecond: number } {
    const [{ atMs, bytes, offsets }] = this.samples;
    const seconds = Math.max(1, (this.clock.monotonic() - atMs) / 1000);
    return {
      copiedBytes: this.bytes,
      bytesPerSecond: Math.ceil((this.bytes - bytes) / seconds),
      offsetsPerSecond: Math.ceil((this.offsets - offsets) / seconds),
    };
  }
}
