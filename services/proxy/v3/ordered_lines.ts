/**
 * A queue of response lines that complete in any order but are emitted in the order in which they
 * were reserved.
 */

/** The maximum number of pending lines before the writer must wait. */
const LINES_MAX = 10_000;

/** A chunk ends with the line that reaches this size. */
const CHUNK_CHARS_MAX = 64 * 1024;

export interface Line {
  text: string | null;
}

export class OrderedLines {
  private readonly lines: Line[] = [];
  /** The index of the first line that has not been emitted. */
  private head = 0;
  private isEnded = false;
  /** Set once the reader has stopped taking lines. */
  isClosed = false;
  private onReady: (() => void) | null = null;
  private onCapacity: (() => void) | null = null;

  reserve(): Line {
    const line = { text: null };
    this.lines.push(line);
    return line;
  }

  finish(line: Line, text: string): void {
    line.text = text;
    if (this.lines[this.head] === line) this.wake();
  }

  /** Signals that no more lines will be reserved. */
  end(): void {
    this.isEnded = true;
    this.wake();
  }

  /** Signals that the reader has stopped, and releases a writer that is waiting for capacity. */
  close(): void {
    this.isClosed = true;
    this.onCapacity?.();
  }

  private wake(): void {
    this.onReady?.();
    this.onReady = null;
  }

  /** Whether the writer must wait for `waitForCapacity`. */
  get isFull(): boolean {
    return !this.isClosed && this.lines.length - this.head >= LINES_MAX;
  }

  /** Resolves once more lines can be reserved. Only one caller may wait at a time. */
  waitForCapacity(): Promise<void> {
    if (!this.isFull) return Promise.resolve();
    return new Promise((resolve) => this.onCapacity = resolve);
  }

  /**
   * Waits for the next completed lines and returns them as one chunk, or null after the last line.
   */
  async take(): Promise<string | null> {
    while (typeof this.lines[this.head]?.text !== "string") {
      if (this.isEnded && this.head === this.lines.length) return null;
      await new Promise<void>((resolve) => this.onReady = resolve);
    }
    let chunk = "";
    for (; chunk.length < CHUNK_CHARS_MAX; this.head++) {
      const text = this.lines[this.head]?.text;
      if (typeof text !== "string") break;
      chunk += text;
    }
    // Remove emitted lines only occasionally, because each removal moves all pending lines.
    if (this.head * 2 >= this.lines.length) {
      this.lines.splice(0, this.head);
      this.head = 0;
    }
    if (this.lines.length - this.head < LINES_MAX) {
      this.onCapacity?.();
      this.onCapacity = null;
    }
    return chunk;
  }
}
