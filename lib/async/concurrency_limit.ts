import { afterIoPoll, type Clock } from "./clock.ts";
import { STEP_MS_MAX } from "./pacer.ts";

/** Runs at most a fixed number of asynchronous tasks concurrently; the others wait in FIFO order. */
export class ConcurrencyLimit {
  private running = 0;
  /** A set, because removing its first element does not move the others. */
  private readonly waiting = new Set<() => void>();

  /** When the backlog formed or last yielded the event loop, by the monotonic clock. */
  private sliceStartMs = 0;
  private yielding: Promise<void> | null = null;

  constructor(private readonly tasksMax: number, private readonly clock: Clock) {}

  /** Settles as `task` does. The task starts immediately if a slot is free. */
  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.running < this.tasksMax) this.running++;
    else await this.waitForSlot();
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
  private async waitForSlot(): Promise<void> {
    const { clock } = this;
    if (this.waiting.size === 0) this.sliceStartMs = clock.monotonic();
    await new Promise<void>((resolve) => this.waiting.add(resolve));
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
    const [next] = this.waiting;
    if (next === undefined) {
      this.running--;
      return;
    }
    this.waiting.delete(next);
    next();
  }
}
