/** Decides when a worker that fails to forward leaves its levels to the other workers, and when it returns. */
import { backoffMs } from "../../../lib/async/backoff.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";

/** The worker may be the only one, so jobs can wait this long after the cause is fixed. */
const BACKOFF_MS_MIN = 10_000;
const BACKOFF_MS_MAX = 60_000;

/** An unexpected error may be transient, so the worker leaves only after this many. */
const FAILURES_MAX = 10;

/** Earlier failures no longer count after this long without one. */
const HEALTHY_MS = 2 * BACKOFF_MS_MAX;

/** Other workers can have other permissions, versions and codecs. */
const WORKER_ERRORS: ReadonlySet<ErrorName> = new Set([
  "TOPIC_AUTHORIZATION_FAILED",
  "GROUP_AUTHORIZATION_FAILED",
  "CLUSTER_AUTHORIZATION_FAILED",
  "UNSUPPORTED_VERSION",
  "UNSUPPORTED_COMPRESSION_TYPE",
  "UNSUPPORTED_FOR_MESSAGE_FORMAT",
]);

export class RejoinBackoff {
  private failures = 0;
  private departures = 0;
  private failedMs = -Infinity;
  private rejoinMs = -Infinity;

  constructor(private readonly clock: Clock) {}

  get isWaiting(): boolean {
    return this.clock.monotonic() < this.rejoinMs;
  }

  /** Starts a backoff if the worker must leave after this error, which must not be retriable. */
  recordFailure(error: unknown): void {
    const isKafkaError = error instanceof KafkaError;
    if (isKafkaError && !WORKER_ERRORS.has(error.errorName)) return;
    const nowMs = this.clock.monotonic();
    if (nowMs >= this.failedMs + HEALTHY_MS) this.failures = this.departures = 0;
    this.failedMs = nowMs;
    if (!isKafkaError && ++this.failures < FAILURES_MAX) return;
    this.rejoinMs = nowMs + backoffMs(this.departures++, BACKOFF_MS_MIN, BACKOFF_MS_MAX);
  }
}
