/** A resource that is opened on first use. If opening fails, the next use retries. */

export class LazyResource<T extends { close(): void | Promise<void> }> {
  private opening: Promise<T> | null = null;
  private closing: Promise<void> | null = null;

  constructor(private readonly open: () => T | Promise<T>) {}

  get(): Promise<T> {
    if (this.opening === null) {
      this.opening = Promise.resolve(this.open());
      this.opening.catch(() => this.opening = null);
    }
    return this.opening;
  }

  /** Closes the resource once, if it was opened. */
  async close(): Promise<void> {
    // An error from opening has already been reported to the caller of `get`.
    const opened = await this.opening?.catch(() => null);
    if (opened) await (this.closing ??= Promise.resolve(opened.close()));
  }
}
