import { FairQueue } from "./fair_queue.ts";
import type { Scheduler } from "./scheduler.ts";

/**
 * Runs at most a fixed number of asynchronous tasks concurrently. The others wait in one FIFO queue
 * per owner, and the owners take turns.
 */
export class Semaphore {
  private running = 0;
  private readonly waiting = new FairQueue<() => void, object | undefined>();
  /** Tasks that have a slot, and wait for the scheduler. */
  private starting = 0;

  /** @param limit A function if the limit can change. */
  constructor(
    private readonly limit: number | (() => number),
    private readonly scheduler: Scheduler,
  ) {}

  private get tasksMax(): number {
    return typeof this.limit === "number" ? this.limit : this.limit();
  }

  /** Settles as `task` does. The task starts immediately if a slot is free and no other task waits. */
  async run<T>(task: () => Promise<T>, owner?: object): Promise<T> {
    if (this.running < this.tasksMax && this.starting === 0 && this.waiting.isEmpty) this.running++;
    else {
      await new Promise<void>((resolve) => {
        this.waiting.push(resolve, owner);
        this.fillSlots();
      });
      this.starting--;
    }
    try {
      return await task();
    } finally {
      this.running--;
      this.fillSlots();
    }
  }

  /** If each completion started the next task directly, a backlog would keep the runtime from polling its sockets. */
  private fillSlots(): void {
    while (!this.waiting.isEmpty && this.running < this.tasksMax) {
      this.running++;
      this.starting++;
      void this.scheduler.admit("io", this).then(this.waiting.shift());
    }
  }
}
