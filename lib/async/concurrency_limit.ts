import { afterIoPoll, type Clock } from "./clock.ts";
import { STEP_MS_MAX } from "./pacer.ts";

/**
 * Runs at most a fixed number of asynchronous tasks concurrently. The others wait in one FIFO queue
 * per owner, and the owners take turns.
 */
export class ConcurrencyLimit {
  private running = 0;
  /** In the order of their turns. Each is a set, whose first element is cheap to remove. */
  private readonly waiting = new Map<object | undefined, Set<() => void>>();

  /** When the backlog formed or last yielded the event loop, by the monotonic clock. */
  private sliceStartMs = 0;
  private yielding: Promise<void> | null = null;

  /** @param limit A function if the limit can change. */
  constructor(private readonly limit: number | (() => number), private readonly clock: Clock) {}

  private get tasksMax(): number {
    return typeof this.limit === "number" ? this.limit : this.limit();
  }

  /** Settles as `task` does. The task starts immediately if a slot is free. */
  async run<T>(task: () => Promise<T>, owner?: object): Promise<T> {
    if (this.running < this.tasksMax) this.running++;
    else await this.waitForSlot(owner);
    try {
      return await task();
    } finally {
      this.releaseSlot();
    }
  }

  /**
   * If each completion started the next task, the runtime would always have work ready and rarely poll
   * its sockets. So all waiting tasks yield together once per time slice.
   */
  private async waitForSlot(owner: object | undefined): Promise<void> {
    const { clock } = this;
    if (this.waiting.size === 0) this.sliceStartMs = clock.monotonic();
    const queue = this.waiting.get(owner) ?? new Set();
    await new Promise<void>((resolve) => this.waiting.set(owner, queue.add(resolve)));
    if (clock.monotonic() - this.sliceStartMs < STEP_MS_MAX) return;
    await (this.yielding ??= new Promise((resolve) =>
      afterIoPoll(clock, () => {
        this.yielding = null;
        this.sliceStartMs = clock.monotonic();
        resolve();
      })
    ));
  }

  /** The slot passes directly to the next task, so that a new caller cannot overtake it. */
  private releaseSlot(): void {
    if (this.waiting.size === 0 || this.running > this.tasksMax) {
      this.running--;
      return;
    }
    const [[owner, queue]] = this.waiting;
    const [next] = queue;
    queue.delete(next);
    this.waiting.delete(owner);
    if (queue.size > 0) this.waiting.set(owner, queue);
    next();
  }
}
