/** A resource that is opened on first use. If opening fails, the next use retries. */

interface Closable {
  close(): void | Promise<void>;
}

export class LazyResource<T extends Closable> {
  private opening: Promise<T> | null = null;

  constructor(private readonly open: () => T | Promise<T>) {}

  get(): Promise<T> {
    if (this.opening === null) {
      this.opening = Promise.resolve(this.open());
      this.opening.catch(() => this.opening = null);
    }
    return this.opening;
  }

  /** Closes the resource if it was opened. */
  async close(): Promise<void> {
    // An error from opening has already been reported to the caller of `get`.
    const opened = await this.opening?.catch(() => null);
    await opened?.close();
  }
}
