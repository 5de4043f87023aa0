/** Logs a warning at most once per minute, for conditions that can occur many times per second. */
import type { Clock } from "../async/clock.ts";
import type { LogFields, LogOutput } from "./log_output.ts";

const PERIOD_MS = 60_000;

export class RareWarning {
  private toldMs = -Infinity;
  /** The number of occurrences since the warning was last logged. */
  private untold = 0;

  constructor(
    private readonly message: string,
    private readonly logger: LogOutput,
    private readonly clock: Clock,
  ) {}

  tell(fields: LogFields): void {
    const nowMs = this.clock.monotonic();
    if (nowMs - this.toldMs < PERIOD_MS) {
      this.untold++;
      return;
    }
    const before = this.untold > 0 ? { timesBefore: this.untold } : {};
    this.logger.warn(this.message, { ...fields, ...before });
    this.toldMs = nowMs;
    this.untold = 0;
  }
}
