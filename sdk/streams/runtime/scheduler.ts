/** Shares the CPU and the commit buffer among the running tasks. */
import { portableClock } from "../../runtime/clock.ts";
import type { OutputBuffer } from "./output_buffer.ts";
import type { RunningTask } from "./running_task.ts";
import { SLICE_MS } from "./waiting.ts";

const TASK_SLICE_MS = 5;

/** The tasks commit early once their output and their state buffers have this size. One record can exceed it. */
const BUFFERED_BYTES_MAX = 8 * 1024 * 1024;

export type SliceResult = "idle" | "busy" | "full";

export class TaskScheduler {
  /** The next slice continues with this task, so that the first tasks cannot starve the others. */
  private next = 0;

  constructor(private readonly output: OutputBuffer) {}

  /** Runs the tasks in turn until none can continue, the time slice ends or the buffers are full. */
  runSlice(tasks: readonly RunningTask[]): SliceResult {
    const deadlineMs = portableClock.monotonic() + SLICE_MS;
    let stateBytes = tasks.reduce((sum, task) => sum + task.bufferedBytes, 0);
    for (let idleTasks = 0; idleTasks < tasks.length;) {
      const task = tasks[this.next++ % tasks.length];
      this.next %= tasks.length;
      const otherBytes = stateBytes - task.bufferedBytes;
      idleTasks = task.process(TASK_SLICE_MS, BUFFERED_BYTES_MAX - otherBytes) ? 0 : idleTasks + 1;
      stateBytes = otherBytes + task.bufferedBytes;
      if (stateBytes + this.output.bytes >= BUFFERED_BYTES_MAX) return "full";
      if (portableClock.monotonic() >= deadlineMs) return "busy";
    }
    return "idle";
  }
}
