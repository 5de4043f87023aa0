/**
 * Decides when the next commit is due. Nothing is processed during a commit, so with a fixed interval, slow commits
 * would leave an instance almost no time to reduce its lag. An instance with a backlog therefore processes for at
 * least as long as its last commit took.
 */

/** This limits the delay that follows a commit which waited for a failover. */
const EXTENDED_INTERVAL_MS_MAX = 2_000;

export class CommitSchedule {
  private endMs = -Infinity;
  private durationMs = 0;

  constructor(private readonly intervalMs: number) {}

  committed(startMs: number, endMs: number): void {
    this.endMs = endMs;
    this.durationMs = endMs - startMs;
  }

  dueMs(hasBacklog: boolean): number {
    const extendedMs = hasBacklog ? Math.min(this.durationMs, EXTENDED_INTERVAL_MS_MAX) : 0;
    return this.endMs + Math.max(this.intervalMs, extendedMs);
  }
}
