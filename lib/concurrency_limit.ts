/** Runs at most a fixed number of asynchronous tasks concurrently; the others wait in FIFO order. */
export class ConcurrencyLimit {
  private running = 0;
  /** A set, because removing its first element does not move the others. */
  private readonly waiting = new Set<() => void>();

  constructor(private readonly tasksMax: number) {}

  /** Settles as `task` does. The task starts immediately if a slot is free. */
  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.running < this.tasksMax) this.running++;
    else await new Promise<void>((resolve) => this.waiting.add(resolve));
    try {
      return await task();
    } finally {
      this.releaseSlot();
    }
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
