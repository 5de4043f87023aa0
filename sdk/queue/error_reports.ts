/** Passes a worker's errors to the application, without flooding it during an outage. */
import { inspect } from "node:util";
import { isNativeError } from "node:util/types";
import type { Clock } from "../../lib/async/clock.ts";
import type { JobInfo, WorkerOptions } from "./api.d.ts";

/** Retriable errors are normal during a failover, so they are reported only once they have lasted this long. */
const RETRY_QUIET_MS = 3_000;

/** A retriable error that follows the previous one after this long starts a new outage. */
const OUTAGE_GAP_MS = 15_000;

/** An error without a job is reported again only after this long. */
const REPEAT_MS = 30_000;
const RECENT_MESSAGES_MAX = 100;

type OnError = NonNullable<WorkerOptions<unknown>["onError"]>;

const logError: OnError = (error, job) =>
  console.error(job === undefined ? "Queue worker:" : `Job ${job.id}:`, error);

export function errorOf(thrown: unknown): Error {
  if (thrown instanceof Error || isNativeError(thrown)) return thrown;
  return new Error(typeof thrown === "string" ? thrown : inspect(thrown), { cause: thrown });
}

export class ErrorReports {
  private outageStartMs = -Infinity;
  private lastRetryMs = -Infinity;
  /** When each message was last reported. */
  private readonly recent = new Map<string, number>();

  constructor(private readonly clock: Clock, private readonly onError: OnError = logError) {}

  /** Never throws, because a failing callback must not stop the worker. */
  report(thrown: unknown, job?: JobInfo): void {
    try {
      const result: unknown = this.onError(errorOf(thrown), job);
      if (result instanceof Promise) result.catch((failure) => logError(failure, job));
    } catch (failure) {
      logError(failure as Error, job);
    }
  }

  reportUnlessRepeated(error: Error): void {
    const nowMs = this.clock.monotonic();
    if (nowMs - (this.recent.get(error.message) ?? -Infinity) < REPEAT_MS) return;
    if (this.recent.size >= RECENT_MESSAGES_MAX) this.recent.clear();
    this.recent.set(error.message, nowMs);
    this.report(error);
  }

  reportIfPersistent(error: Error): void {
    const nowMs = this.clock.monotonic();
    if (nowMs - this.lastRetryMs >= OUTAGE_GAP_MS) this.outageStartMs = nowMs;
    this.lastRetryMs = nowMs;
    if (nowMs - this.outageStartMs >= RETRY_QUIET_MS) this.reportUnlessRepeated(error);
  }
}
