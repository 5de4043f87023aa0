/** A warning for what may happen many times a second, and is told once a minute at most. */
import type { Clock } from "../async/clock.ts";
import type { LogFields, LogOutput } from "./log_output.ts";

const PERIOD_MS = 60_000;

export class RareWarning {
  private toldMs = -Infinity;
  /** How many times it was due since it was told. */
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
