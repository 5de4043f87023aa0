/** Drives the PostgreSQL source as the runtime does, but keeps records and offsets in memory. */
import { postgresSource } from "../../../../connect/connectors/postgres/source/connector.ts";
import type { RawConfig } from "../../../../connect/config/config_def.ts";
import type { ConnectRecord, JsonObject } from "../../../../connect/data/record.ts";
import type { TaskProblem } from "../../../../connect/data/task_problem.ts";
import { TASK_STATE_KEY } from "../../../../connect/data/task_state.ts";
import type {
  PluginContext,
  SchemaRegistry,
  SnapshotRequest,
  SnapshotResult,
  SourceBatch,
  TaskProgress,
} from "../../../../connect/plugins/plugin.ts";
import { systemClock } from "../../../../lib/async/clock.ts";
import { silentLog } from "../../../../lib/logging/log_output.ts";
import { LoopDeadline } from "../../../../lib/testing/wait.ts";

export const PLUGIN_CONTEXT: PluginContext = {
  clock: systemClock,
  logger: silentLog,
  fileDirectories: [],
  protectedPaths: [],
  get registry(): SchemaRegistry {
    throw new Error("this test has no schema registry");
  },
};

/** The committed state, which outlives a run. */
export class Committed {
  readonly records: ConnectRecord[] = [];
  offset: JsonObject | null = null;
  /** By the value of `TASK_STATE_KEY`. */
  readonly state = new Map<unknown, JsonObject | null>();
  /** The pending snapshot requests. */
  requests: readonly SnapshotRequest[] = [];
  dismissed: readonly string[] = [];
  readonly results: SnapshotResult[] = [];
}

export class SourceRun implements AsyncDisposable {
  readonly warnings: string[] = [];
  progress: TaskProgress = {};
  problems: readonly TaskProblem[] | null = null;
  /** Added to the monotonic time. */
  skippedMs = 0;
  private readonly stopping = new AbortController();
  private readonly batches: AsyncIterator<SourceBatch>;

  constructor(config: RawConfig, readonly committed = new Committed()) {
    const { offset } = committed;
    const warn = (message: string, fields = {}) =>
      void this.warnings.push([message, ...Object.values(fields)].join(" "));
    this.batches = postgresSource.read(
      config,
      Object.assign(Object.create(PLUGIN_CONTEXT), {
        logger: { ...silentLog, warn },
        clock: { ...systemClock, monotonic: () => systemClock.monotonic() + this.skippedMs },
        connectorName: "cdc",
        taskId: 0,
        taskCount: 1,
        signal: this.stopping.signal,
        report: (progress: TaskProgress) => this.progress = progress,
        reportProblems: (problems: readonly TaskProblem[]) => this.problems = problems,
        dismissed: committed.dismissed,
        snapshotRequests: committed.requests,
        offset: (partition: JsonObject) =>
          TASK_STATE_KEY in partition
            ? committed.state.get(partition[TASK_STATE_KEY]) ?? null
            : offset,
      }),
    )[Symbol.asyncIterator]();
  }

  /** Returns the next batch without committing it, or null if the source has ended. */
  async next(): Promise<SourceBatch | null> {
    const { done, value } = await this.batches.next();
    return done ? null : value;
  }

  commit(batch: SourceBatch): void {
    this.committed.records.push(...batch.records);
    for (const { partition, offset } of batch.offsets) {
      if (TASK_STATE_KEY in partition) this.committed.state.set(partition[TASK_STATE_KEY], offset);
      else this.committed.offset = offset;
    }
    for (const result of batch.completedSnapshots ?? []) {
      this.committed.results.push(result);
      this.committed.requests = this.committed.requests.filter(({ id }) => id !== result.id);
    }
    batch.onCommit?.();
  }

  /** Commits batches until the condition holds. */
  async until(condition: (committed: Committed) => boolean): Promise<void> {
    const deadline = new LoopDeadline(String(condition));
    while (!condition(this.committed)) {
      deadline.check();
      const batch = await this.next();
      if (batch === null) throw new Error(`the source ended before: ${condition}`);
      this.commit(batch);
    }
  }

  /** Commits batches until any snapshot is complete. */
  untilStreaming(): Promise<void> {
    return this.until(({ offset }) => offset !== null && offset.snapshot === undefined);
  }

  untilCount(count: number): Promise<void> {
    return this.until(({ records }) => records.length >= count);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stopping.abort();
    await this.batches.return?.();
  }
}
