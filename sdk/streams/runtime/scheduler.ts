/** Shares the CPU and the commit buffer among the running tasks. */
import { MinHeap } from "../../../lib/collections/min_heap.ts";
import { NO_STREAM_TIME } from "../../../protocol/data/streams_commit.ts";
import { portableClock } from "../../runtime/clock.ts";
import type { OrderPlan } from "../time/order_plan.ts";
import type { OutputBuffer } from "./output_buffer.ts";
import type { RunningTask } from "./running_task.ts";
import { SLICE_MS } from "./waiting.ts";

const TASK_SLICE_MS = 5;

/** The tasks commit early once their output and their state buffers have this size. One record can exceed it. */
const BUFFERED_BYTES_MAX = 8 * 1024 * 1024;

interface LocalTasks {
  readonly running: readonly RunningTask[];
  /** The IDs of the sub-topologies that have a task which is not running yet. */
  readonly restoring: ReadonlySet<string>;
}

export type SliceResult = "idle" | "busy" | "full";

export class TaskScheduler {
  /** The next slice continues with this turn, so that the first tasks cannot starve the others. */
  private next = 0;
  /** The size of all state buffers, during a slice. */
  private stateBytes = 0;

  constructor(private readonly output: OutputBuffer, private readonly order: OrderPlan) {}

  /** Runs the tasks in turn until none can continue, the time slice ends or the buffers are full. */
  runSlice(tasks: LocalTasks): SliceResult {
    const deadlineMs = portableClock.monotonic() + SLICE_MS;
    const turns = this.turnsOf(tasks);
    this.stateBytes = tasks.running.reduce((sum, task) => sum + task.bufferedBytes, 0);
    for (let idleTurns = 0; idleTurns < turns.length;) {
      const turn = turns[this.next++ % turns.length];
      this.next %= turns.length;
      idleTurns = turn() ? 0 : idleTurns + 1;
      if (this.stateBytes + this.output.bytes >= BUFFERED_BYTES_MAX) return "full";
      if (portableClock.monotonic() >= deadlineMs) return "busy";
    }
    return "idle";
  }

  /** Each turn returns whether it made progress. */
  private turnsOf({ running, restoring }: LocalTasks): (() => boolean)[] {
    // This can change with every rebalance.
    const merged = new Set(this.order.locallyMerged.map(({ id }) => id));
    const turns = running.map((task) => {
      // A task in a merge needs its own turn too, for its timers and the results of `mapAsync`.
      const timestampMax = merged.has(task.layout.subtopology.id) ? NO_STREAM_TIME : Infinity;
      return () => this.run(task, TASK_SLICE_MS, timestampMax);
    });
    for (const id of merged) {
      const tasks = running.filter(({ layout }) => layout.subtopology.id === id);
      if (!restoring.has(id)) turns.push(() => this.runMerged(tasks));
    }
    return turns;
  }

  private run(task: RunningTask, budgetMs: number, timestampMax: number): boolean {
    const otherBytes = this.stateBytes - task.bufferedBytes;
    const hasProgressed = task.process(budgetMs, BUFFERED_BYTES_MAX - otherBytes, timestampMax);
    this.stateBytes = otherBytes + task.bufferedBytes;
    return hasProgressed;
  }

  /** Takes the records of all tasks in timestamp order, until the task with the earliest one must wait. */
  private runMerged(tasks: readonly RunningTask[]): boolean {
    const deadlineMs = portableClock.monotonic() + Math.min(tasks.length * TASK_SLICE_MS, SLICE_MS);
    const heads = new MinHeap(
      tasks.map((task) => ({ task, timestamp: task.nextTimestamp })),
      (a, b) => a.timestamp - b.timestamp,
    );
    for (let hasProgressed = false;; hasProgressed = true) {
      const head = heads.pop();
      if (head === undefined || head.timestamp === Infinity) return hasProgressed;
      const remainingMs = deadlineMs - portableClock.monotonic();
      if (remainingMs <= 0) return true;
      const hasRun = this.run(head.task, remainingMs, heads.peek()?.timestamp ?? Infinity);
      const timestamp = head.task.nextTimestamp;
      if (!hasRun && timestamp === head.timestamp) return hasProgressed;
      head.timestamp = timestamp;
      heads.push(head);
    }
  }
}
