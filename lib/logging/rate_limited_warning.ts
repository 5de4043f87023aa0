/** Logs a warning at most once per minute, for conditions that can occur many times per second. */
import type { Clock } from "../async/clock.ts";
import type { LogFields, LogOutput } from "./log_output.ts";

const PERIOD_MS = 60_000;

export class RateLimitedWarning {
  private lastLoggedMs = -Infinity;
  /** The number of occurrences since the warning was last logged. */
  private suppressed = 0;

  constructor(
    private readonly message: string,
    private readonly logger: LogOutput,
    private readonly clock: Clock,
  ) {}

  log(fields: LogFields): void {
    const nowMs = this.clock.monotonic();
    if (nowMs - this.lastLoggedMs < PERIOD_MS) {
      this.suppressed++;
      return;
    }
    const before = this.suppressed > 0 ? { timesBefore: this.suppressed } : {};
    this.logger.warn(this.message, { ...fields, ...before });
    this.lastLoggedMs = nowMs;
    this.suppressed = 0;
  }
}
