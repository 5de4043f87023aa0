/** Commits the work of all running tasks together: first to Kafka, and only then to the local state. */
import type { PartitionOffset } from "../../../client/admin/group_offsets.ts";
import { portableClock } from "../../runtime/clock.ts";
import { STUCK_AFTER_MS, type Wait } from "../../runtime/progress.ts";
import { Counters } from "./counters.ts";
import { isValidator } from "./global_validators.ts";
import { OutputBuffer } from "./output_buffer.ts";
import type { RepartitionPurge } from "./purge.ts";
import { NO_RESPONSE } from "./reporter.ts";
import type { RunningTask, StartPoint } from "./running_task.ts";
import { abortable } from "./waiting.ts";
import type { Commit, Writer } from "./writers.ts";

interface TaskCommit {
  readonly task: RunningTask;
  readonly offsets: readonly PartitionOffset[];
  readonly counters: Counters;
}

export class Committer {
  /** The committed work. */
  readonly counters = new Counters();
  commits = 0;
  aborts = 0;
  /** By task ID, the work of a failed commit, which may have succeeded without this instance learning of it. */
  private readonly inDoubt = new Map<string, Omit<TaskCommit, "task">>();
  private readonly changes = new OutputBuffer();
  /** The attempts since the last success. `endMs` is when the last one failed, or `Infinity` while it is in flight. */
  private attempts: { sinceMs: number; endMs: number; cause: unknown } | null = null;

  constructor(
    private readonly writer: Writer,
    private readonly output: OutputBuffer,
    private readonly purge: RepartitionPurge,
  ) {}

  /** Failed work may never be repeated: it can move to another instance, or have been committed after all. */
  private get recentAttempts(): Committer["attempts"] {
    const ageMs = portableClock.monotonic() - (this.attempts?.endMs ?? 0);
    return ageMs < STUCK_AFTER_MS ? this.attempts : null;
  }

  waits(): Wait[] {
    const { sinceMs = 0, endMs = 0, cause } = this.recentAttempts ?? {};
    if (endMs - sinceMs < STUCK_AFTER_MS) return [];
    return [{ code: "UNAVAILABLE", subject: "Committing", sinceMs, cause }];
  }

  /** The tasks must be flushed. If this throws, the caller must discard the work of all of them. */
  async commit(
    running: readonly RunningTask[],
    group: Commit["group"],
    signal: AbortSignal,
  ): Promise<void> {
    const tasks = running.filter((task) => task.needsCommit)
      .map((task) => ({ task, offsets: task.offsets(), counters: countersOf(task) }));
    if (tasks.length === 0) return;
    this.changes.clear();
    for (const { task } of tasks) task.collectChanges(this.changes);
    const { sinceMs = portableClock.monotonic(), cause = NO_RESPONSE } = this.recentAttempts ?? {};
    this.attempts = { sinceMs, cause, endMs: Infinity };
    const writing = this.writer.write({
      output: this.output.records(),
      changes: this.changes.records(),
      offsets: (written) =>
        tasks.flatMap(({ task, offsets }) => {
          const metadata = task.metadata(offsets, written);
          return offsets.map((offset, i) => ({ ...offset, metadata: metadata[i] }));
        }),
      bytes: tasks.reduce((sum, { task }) => sum + task.bufferedBytes, this.output.bytes),
      group,
    });
    const positions = await abortable(signal, writing).catch((error) => {
      this.aborts++;
      this.attempts = { sinceMs, cause: error, endMs: portableClock.monotonic() };
      if (!this.writer.mayHaveCommitted(error)) throw error;
      for (const { task, ...work } of tasks) this.inDoubt.set(task.layout.id, work);
      throw error;
    });
    this.commits++;
    this.attempts = null;
    this.output.clear();
    for (const { task, offsets, counters } of tasks) {
      this.counters.add(counters);
      task.committed(offsets, positions);
      for (const [i, { kind }] of task.layout.sources.entries()) {
        if (kind === "repartition") this.purge.committed(offsets[i]);
      }
    }
  }

  /** Counts the work of a commit with an unknown outcome if the task's committed offsets show that it succeeded. */
  resolveDoubt(taskId: string, start: StartPoint): void {
    const work = this.inDoubt.get(taskId);
    this.inDoubt.delete(taskId);
    if (work?.offsets.every(({ topic, offset }) => start.offsets.get(topic) === offset)) {
      this.counters.add(work.counters);
    }
  }
}

/** The records of global tables do not count as processed. */
function countersOf({ layout, counters }: RunningTask): Counters {
  if (isValidator(layout.subtopology)) counters.processed = 0;
  return counters;
}
