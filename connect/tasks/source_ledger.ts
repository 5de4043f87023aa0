/** Tracks a source's completed snapshot requests and skipped tables, which are committed with its offsets. */
import type { SnapshotRequest, SnapshotResult } from "../plugins/plugin.ts";
import type { Ledger } from "../store/offset_records.ts";
import type { TaskProblems } from "./task_problems.ts";

const ERROR_LENGTH_MAX = 2_000;

export class SourceLedger {
  private readonly results: SnapshotResult[];
  private written: string;

  constructor(
    stored: Ledger,
    private readonly requests: readonly SnapshotRequest[],
    private readonly problems: TaskProblems,
    private readonly redact: (text: string) => string,
  ) {
    this.results = stored.results.filter(({ id }) => requests.some((each) => each.id === id));
    problems.restoreSkipped(stored.skipped);
    this.written = JSON.stringify({ ...this.current, skipped: stored.skipped });
  }

  get pendingRequests(): SnapshotRequest[] {
    return this.requests.filter(({ id }) => !this.results.some((each) => each.id === id));
  }

  /** Returns the ledger to commit, or null if it is unchanged. The task must end if that commit fails. */
  update(completed: readonly SnapshotResult[]): Ledger | null {
    for (const { id, error } of completed) {
      const request = this.pendingRequests.find((each) => each.id === id);
      if (request === undefined) continue;
      this.results.push({ id, error: error && this.redact(error).slice(0, ERROR_LENGTH_MAX) });
      if (error === undefined) this.problems.onSnapshotCompleted(request.tables);
    }
    const { current, written } = this;
    this.written = JSON.stringify(current);
    return this.written === written ? null : current;
  }

  private get current(): Ledger {
    return { results: this.results, skipped: this.problems.skipped };
  }
}
