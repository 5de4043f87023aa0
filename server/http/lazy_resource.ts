/** Something that is opened for the first who asks for it. If that fails, the next one tries again. */

interface Closable {
  close(): void | Promise<void>;
}

export class OpenedOnce<T extends Closable> {
  private opening: Promise<T> | null = null;

  constructor(private readonly open: () => T | Promise<T>) {}

  get(): Promise<T> {
    if (this.opening === null) {
      this.opening = Promise.resolve(this.open());
      this.opening.catch(() => this.opening = null);
    }
    return this.opening;
  }

  /** Closes it, if it was ever opened. */
  async close(): Promise<void> {
    // Whoever asked for it was told why it could not be opened.
    const opened = await this.opening?.catch(() => null);
    await opened?.close();
  }
}
