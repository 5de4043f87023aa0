/**
 * Counts audit events that could not be written, and logs the counts so that no drop goes
 * unreported.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";

const PERIOD_MS = 60_000;

export class AuditDrops {
  total = 0;
  private logged = 0;
  private reason = "";
  private timer: Timer | null = null;

  constructor(
    private readonly sink: "file" | "topic",
    private readonly logger: LogOutput,
    private readonly clock: Clock,
  ) {}

  /** The first drop is logged immediately, and later ones together once a minute. */
  add(reason: string, count = 1): void {
    this.total += count;
    this.reason = reason;
    if (this.timer === null) this.logPeriodically();
  }

  private logPeriodically(): void {
    const hasNewDrops = this.total > this.logged;
    this.flush();
    if (hasNewDrops) this.timer = this.clock.schedule(PERIOD_MS, () => this.logPeriodically());
  }

  flush(): void {
    this.timer?.cancel();
    this.timer = null;
    const { sink, total, reason } = this;
    if (total === this.logged) return;
    this.logger.warn("audit events dropped", { sink, dropped: total - this.logged, total, reason });
    this.logged = total;
  }
}
