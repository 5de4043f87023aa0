/** Calls a handler once, within the job timeout. */
import { type Clock, every, type Timer } from "../../lib/async/clock.ts";

/** The timeout counts ticks, so that a neighbor that blocks the event loop costs a job at most one. */
const TIMEOUT_TICKS = 10;

export class RejectError extends Error {
  override name = "RejectError";
}

export class JobTimeoutError extends Error {
  override name = "JobTimeoutError";

  constructor(timeoutMs: number) {
    super(
      `The job timed out after ${timeoutMs} ms. If it needs longer, raise jobTimeoutMs in work().`,
    );
  }
}

export class Attempt {
  private readonly controller = new AbortController();
  private isSignalUsed = false;
  private timer: Timer | null = null;
  /** When the handler was called; null unless it is running. */
  runningSinceMs: number | null = null;
  /** Why the lock was lost. */
  lockLoss: Error | null = null;

  get handlerSignal(): AbortSignal {
    this.isSignalUsed = true;
    return this.controller.signal;
  }

  /** Whether the handler may have returned because of its signal, without finishing the job. */
  get mayBeIncomplete(): boolean {
    return this.isSignalUsed && this.controller.signal.aborted;
  }

  loseLock(error: Error): void {
    this.lockLoss = error;
    this.controller.abort(error);
  }

  /** Whether the handler has only passed on the loss of its lock. */
  isLockLoss(error: unknown): boolean {
    const reason = this.lockLoss;
    return reason !== null && (error === reason || (error as Error | null)?.cause === reason);
  }

  /** Cancels the timeout, after the worker has stopped. */
  abandon(): void {
    this.timer?.cancel();
  }

  /** Rejects with the handler's error or with `JobTimeoutError`. A handler cannot be stopped, so it may still run. */
  async run(handle: () => unknown, clock: Clock, timeoutMs: number): Promise<void> {
    const timeout = Promise.withResolvers<never>();
    let ticks = 0;
    this.runningSinceMs = clock.monotonic();
    this.timer = timeoutMs === Infinity
      ? null
      : every(clock, Math.ceil(timeoutMs / TIMEOUT_TICKS), () => {
        if (++ticks < TIMEOUT_TICKS) return;
        const error = new JobTimeoutError(timeoutMs);
        timeout.reject(error);
        this.controller.abort(error);
      });
    try {
      await Promise.race([timeout.promise, handle()]);
    } finally {
      this.runningSinceMs = null;
      this.timer?.cancel();
    }
  }
}
