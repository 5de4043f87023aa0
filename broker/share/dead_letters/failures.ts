/** The share-partitions whose dead letters cannot be written, for health checks and metrics. */
import type { Clock } from "../../../lib/async/clock.ts";

/** The maximum number of tracked share-partitions. */
const FAILURES_MAX = 1000;

/** A failure that has not recurred for this long is no longer retried on this broker. */
const STALE_MS = 60_000;

export interface DeadLetterFailure {
  readonly groupId: string;
  readonly error: string;
}

export class DeadLetterFailures {
  private readonly failures = new Map<string, DeadLetterFailure & { readonly atMs: number }>();

  /** `isEnabled` returns whether a group still has a dead-letter topic. */
  constructor(
    private readonly clock: Clock,
    private readonly isEnabled: (groupId: string) => boolean,
  ) {}

  record(id: string, failure: DeadLetterFailure): void {
    this.failures.delete(id);
    if (this.failures.size === FAILURES_MAX) {
      this.failures.delete(this.failures.keys().next().value!);
    }
    this.failures.set(id, { ...failure, atMs: this.clock.monotonic() });
  }

  clear(id: string): void {
    this.failures.delete(id);
  }

  /** Returns the current failures, oldest first. */
  list(): DeadLetterFailure[] {
    const staleBefore = this.clock.monotonic() - STALE_MS;
    for (const [id, { groupId, atMs }] of this.failures) {
      if (atMs < staleBefore || !this.isEnabled(groupId)) this.failures.delete(id);
    }
    return [...this.failures.values()];
  }
}
