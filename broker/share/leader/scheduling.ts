/** Spreads the work of many share-partitions over time, so that it never blocks other clients. */
import type { Pacer, Steps } from "../../../lib/async/pacer.ts";

export interface Task {
  run(): Steps<void>;
}

/** Runs tasks in order, after the current call stack has returned. A task is queued at most once. */
export class WorkQueue {
  private readonly tasks = new Set<Task>();
  private isDraining = false;

  constructor(private readonly pacer: Pacer, private readonly onError: (error: unknown) => void) {}

  has(task: Task): boolean {
    return this.tasks.has(task);
  }

  add(task: Task): void {
    this.tasks.add(task);
    if (this.isDraining) return;
    this.isDraining = true;
    queueMicrotask(() => void this.pacer.run(this.drain()));
  }

  private *drain(): Steps<void> {
    for (const task of this.tasks) {
      this.tasks.delete(task);
      try {
        yield* task.run();
      } catch (error) {
        this.onError(error);
      }
      yield;
    }
    this.isDraining = false;
  }
}

/** Limits the number of concurrent operations. The others start in order. */
export class ConcurrencyLimit {
  private readonly waiting = new Set<() => void>();
  private running = 0;
  private isStarting = false;

  constructor(private readonly max: number, private readonly pacer: Pacer) {}

  async whenFree<T>(operation: () => Promise<T>): Promise<T> {
    if (this.running < this.max && this.waiting.size === 0) this.running++;
    else await new Promise<void>((resolve) => this.waiting.add(resolve));
    try {
      return await operation();
    } finally {
      this.running--;
      if (this.waiting.size > 0 && !this.isStarting) void this.startWaiting();
    }
  }

  /** Operations that complete without I/O would otherwise all run in one chain of microtasks. */
  private async startWaiting(): Promise<void> {
    this.isStarting = true;
    await this.pacer.rest();
    this.isStarting = false;
    for (const start of this.waiting) {
      if (this.running >= this.max) return;
      this.waiting.delete(start);
      this.running++;
      start();
    }
  }
}
