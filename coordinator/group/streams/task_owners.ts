/** An index of the tasks that members have been assigned and have not yet revoked. */
import type { Assignment } from "../modern/assignment.ts";
import type { Tasks } from "./tasks.ts";

/** Counts holders, because a compacted log can show two of them for a task during replay. */
class TaskCounts {
  private readonly counts = new Map<string, Map<number, number>>();

  get isEmpty(): boolean {
    return this.counts.size === 0;
  }

  has(subtopologyId: string, partition: number): boolean {
    return this.counts.get(subtopologyId)?.has(partition) === true;
  }

  adjust(tasks: Assignment, delta: number): void {
    for (const [subtopologyId, partitions] of tasks) {
      const counts = this.counts.get(subtopologyId) ?? new Map<number, number>();
      for (const partition of partitions.keys()) {
        const count = (counts.get(partition) ?? 0) + delta;
        if (count > 0) counts.set(partition, count);
        else counts.delete(partition);
      }
      if (counts.size > 0) this.counts.set(subtopologyId, counts);
      else this.counts.delete(subtopologyId);
    }
  }
}

export class TaskOwners {
  private readonly active = new TaskCounts();
  private readonly byProcess = new Map<string, TaskCounts>();

  /** Adds the tasks to a process if `delta` is 1, and removes them if it is -1. */
  adjust(processId: string, { active, standby }: Tasks, delta: 1 | -1): void {
    this.active.adjust(active, delta);
    const held = this.byProcess.get(processId) ?? new TaskCounts();
    held.adjust(active, delta);
    held.adjust(standby, delta);
    if (held.isEmpty) this.byProcess.delete(processId);
    else this.byProcess.set(processId, held);
  }

  hasActiveOwner(id: string, partition: number): boolean {
    return this.active.has(id, partition);
  }

  /**
   * A task has one active owner. A process has one state directory per task, so it can hold the task
   * in only one role, on one thread.
   */
  isAvailable(role: keyof Tasks, processId: string, id: string, partition: number): boolean {
    if (role === "active" && this.hasActiveOwner(id, partition)) return false;
    return this.byProcess.get(processId)?.has(id, partition) !== true;
  }
}
