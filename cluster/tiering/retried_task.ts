/** Runs one background operation at a time, and repeats it with a backoff until it succeeds. */
import { backoffMs } from "../../lib/async/backoff.ts";
import type { Timer } from "../../lib/async/clock.ts";
import type { TieringOptions } from "./context.ts";

type Options = Pick<TieringOptions, "config" | "clock" | "random" | "stats">;

export class RetriedTask {
  private isRunning = false;
  private isRequested = false;
  private isStopped = false;
  private failures = 0;
  private backoff: Timer | null = null;

  /** @param operation Names the task in the log and in health checks. */
  constructor(
    private readonly options: Options,
    private readonly operation: string,
    private readonly work: () => Promise<void>,
  ) {}

  /** Runs the task soon, unless a retry is already scheduled. */
  request(): void {
    this.isRequested = true;
    if (!this.isRunning && !this.isStopped && this.backoff === null) void this.run();
  }

  /** Like `request`, but ends a backoff, because the situation has changed. */
  restart(): void {
    this.backoff?.cancel();
    this.backoff = null;
    this.failures = 0;
    this.request();
  }

  private async run(): Promise<void> {
    const { stats } = this.options;
    this.isRunning = true;
    try {
      while (this.isRequested && !this.isStopped) {
        this.isRequested = false;
        await Promise.resolve(); // The caller may be applying a metadata image.
        if (!this.isStopped) await this.work();
        this.failures = 0;
        if (!this.isStopped) stats.clear(this.operation);
      }
    } catch (error) {
      if (this.isStopped) return;
      stats.fail(this.operation, error);
      this.retryLater();
    } finally {
      this.isRunning = false;
    }
  }

  private retryLater(): void {
    const { config, clock, random } = this.options;
    const initialMs = config.number("remote.log.manager.task.retry.backoff.ms");
    const msMax = config.number("remote.log.manager.task.retry.backoff.max.ms");
    const jitter = config.number("remote.log.manager.task.retry.jitter");
    const delayMs = backoffMs(this.failures++, initialMs, msMax, random, jitter);
    this.backoff = clock.schedule(delayMs, () => {
      this.backoff = null;
      this.request();
    });
  }

  stop(): void {
    this.isStopped = true;
    this.backoff?.cancel();
    this.options.stats.clear(this.operation);
  }
}
