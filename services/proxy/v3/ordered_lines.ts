/** Lines that leave in the order in which they were begun, each once all before it are there. */

/** So many lines may be under way before whoever begins them has to wait. */
const LINES_MAX = 10_000;

/** So much text is handed on in one piece, in characters, unless a line is longer. */
const PIECE_CHARS_MAX = 64 * 1024;

export interface Line {
  text: string | null;
}

export class OrderedLines {
  private readonly lines: Line[] = [];
  /** The first line that has not left. */
  private head = 0;
  private isEnded = false;
  /** Set once nobody takes lines any more. */
  isClosed = false;
  private onReady: (() => void) | null = null;
  private onRoom: (() => void) | null = null;

  begin(): Line {
    const line = { text: null };
    this.lines.push(line);
    return line;
  }

  finish(line: Line, text: string): void {
    line.text = text;
    if (this.lines[this.head] === line) this.wake();
  }

  /** There are no more lines to come. */
  end(): void {
    this.isEnded = true;
    this.wake();
  }

  /** Nobody takes lines any more: whoever waits for room is let go. */
  close(): void {
    this.isClosed = true;
    this.onRoom?.();
  }

  private wake(): void {
    this.onReady?.();
    this.onReady = null;
  }

  /** Whether whoever begins lines has to wait for `room`. */
  get isFull(): boolean {
    return !this.isClosed && this.lines.length - this.head >= LINES_MAX;
  }

  /** Fulfils once more lines may be begun. There is one who waits, at most. */
  room(): Promise<void> {
    if (!this.isFull) return Promise.resolve();
    return new Promise((resolve) => this.onRoom = resolve);
  }

  /** What may leave, as soon as there is something; null once all have left. */
  async take(): Promise<string | null> {
    while (typeof this.lines[this.head]?.text !== "string") {
      if (this.isEnded && this.head === this.lines.length) return null;
      await new Promise<void>((resolve) => this.onReady = resolve);
    }
    let piece = "";
    for (; piece.length < PIECE_CHARS_MAX; this.head++) {
      const text = this.lines[this.head]?.text;
      if (typeof text !== "string") break;
      piece += text;
    }
    // What has left is forgotten from time to time: each time would move all that wait.
    if (this.head * 2 >= this.lines.length) {
      this.lines.splice(0, this.head);
      this.head = 0;
    }
    if (this.lines.length - this.head < LINES_MAX) {
      this.onRoom?.();
      this.onRoom = null;
    }
    return piece;
  }
}
