/** Shared, since there is one of these for each log. */
const DONE = Promise.resolve();

/** Does asynchronous work one piece after the other, in the order in which it is given. */
export class OneAtATime {
  private last: Promise<unknown> = DONE;

  /** Settles as `work` does. What fails does not hold up what comes after it. */
  run<T>(work: () => Promise<T>): Promise<T> {
    const done = this.last.then(work);
    this.last = done.catch(() => {}); // Whoever gave the work is told.
    return done;
  }
}
