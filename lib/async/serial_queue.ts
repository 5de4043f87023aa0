/** Shared, because every log has a queue. */
const DONE = Promise.resolve();

/** Runs asynchronous tasks one at a time, in FIFO order. */
export class SerialQueue {
  private last: Promise<unknown> = DONE;
  private unsettled = 0;

  get isIdle(): boolean {
    return this.unsettled === 0;
  }

  /** Settles as `task` does. A failed task does not block later ones. */
  run<T>(task: () => Promise<T>): Promise<T> {
    const done = this.last.then(task);
    const onSettled = () => {
      this.unsettled--;
    };
    this.unsettled++;
    this.last = done.then(onSettled, onSettled); // The caller gets the error through `done`.
    return done;
  }
}
