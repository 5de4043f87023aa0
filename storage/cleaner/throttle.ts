/** Limits the cleaner's average I/O rate to `log.cleaner.io.max.bytes.per.second` by sleeping. */
import type { Clock } from "../../lib/async/clock.ts";

/** How often the rate is checked. Same as in Kafka. */
const CHECK_INTERVAL_MS = 300;

const MS_PER_SECOND = 1000;

export class Throttle {
  private periodStartMs: number;
  private bytes = 0;

  /** `sleep` must block for the given number of milliseconds. */
  constructor(
    private readonly clock: Clock,
    private readonly sleep: (ms: number) => void,
    private readonly bytesPerSecond: number,
  ) {
    this.periodStartMs = clock.monotonic();
  }

  /** Records bytes that were read or written, and sleeps if the rate is too high. */
  add(bytes: number): void {
    this.bytes += bytes;
    const elapsedMs = this.clock.monotonic() - this.periodStartMs;
    if (elapsedMs <= CHECK_INTERVAL_MS) return;
    const targetMs = this.bytes / this.bytesPerSecond * MS_PER_SECOND;
    if (targetMs > elapsedMs) this.sleep(Math.round(targetMs - elapsedMs));
    this.periodStartMs = this.clock.monotonic();
    this.bytes = 0;
  }
}
