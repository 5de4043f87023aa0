/** Shared, because every log has a queue. */
const DONE = Promise.resolve();

/** Runs asynchronous tasks one at a time, in FIFO order. */
export class SerialQueue {
  private last: Promise<unknown> = DONE;

  /** Settles as `task` does. A failed task does not block later ones. */
  run<T>(task: () => Promise<T>): Promise<T> {
    const done = this.last.then(task);
    this.last = done.catch(() => {}); // The caller gets the error through `done`.
    return done;
  }
}
