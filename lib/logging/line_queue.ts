/** Writes log lines off the event loop. A slow or failed target loses lines, and affects nothing else. */
import { type Clock, sleepKeepingAlive } from "../async/clock.ts";

/** Further lines are dropped while this much output is waiting. */
export const QUEUE_BYTES_MAX = 4 * 1024 * 1024;
const LINES_PER_WRITE_MAX = 256;

/** The backoff if a nonblocking pipe is full. */
const RETRY_MS = 20;
const NEWLINE = 0x0a;

export interface LineQueueOptions {
  /** Resolves with the number of bytes written. */
  readonly write: (bytes: Uint8Array) => Promise<number>;
  /** Called when a write fails, and not again until a write has succeeded. */
  readonly onFailure: (error: Error) => void;
  /** Called once the target has caught up after lines were dropped. */
  readonly onResumed: (droppedLines: number) => void;
  readonly clock: Clock;
}

const encoder = new TextEncoder();

export class LineQueue {
  private readonly lines: string[] = [];
  /** Counts characters, which are almost all ASCII. */
  private queuedBytes = 0;
  private writing: Promise<void> | null = null;
  private hasFailed = false;
  private isMidLine = false;
  private reportedLines = 0;
  droppedLines = 0;

  constructor(private readonly options: LineQueueOptions) {}

  /** Adds a line that ends with a newline. A required line is queued even if the queue is full. */
  add(line: string, isRequired = false): void {
    if (!isRequired && this.queuedBytes + line.length > QUEUE_BYTES_MAX) {
      this.droppedLines++;
      return;
    }
    this.lines.push(line);
    this.queuedBytes += line.length;
    this.writing ??= this.writeQueued();
  }

  /** Resolves once every line has been written or dropped, which a stalled target prevents. */
  async drained(): Promise<void> {
    await this.writing;
  }

  /** Removes and returns lines whose write has not started. */
  take(count: number = this.lines.length): string {
    const text = this.lines.splice(0, count).join("");
    this.queuedBytes -= text.length;
    return text;
  }

  private async writeQueued(): Promise<void> {
    while (this.lines.length > 0) {
      await this.writeText(this.take(LINES_PER_WRITE_MAX));
      const unreported = this.droppedLines - this.reportedLines;
      if (unreported === 0 || this.hasFailed || this.lines.length > 0) continue;
      this.reportedLines = this.droppedLines;
      this.options.onResumed(unreported);
    }
    this.writing = null;
  }

  private async writeText(text: string): Promise<void> {
    // A full disk may have accepted part of a line, which would corrupt the next one.
    const prefix = this.isMidLine ? "\n" : "";
    const bytes = encoder.encode(prefix + text);
    let done = 0;
    try {
      while (done < bytes.length) done += await this.writeSome(bytes.subarray(done));
      this.hasFailed = false;
    } catch (error) {
      const lost = bytes.subarray(Math.max(done, prefix.length));
      for (const byte of lost) if (byte === NEWLINE) this.droppedLines++;
      if (!this.hasFailed) this.options.onFailure(error as Error);
      this.hasFailed = true;
    }
    if (done > 0) this.isMidLine = bytes[done - 1] !== NEWLINE;
  }

  private async writeSome(bytes: Uint8Array): Promise<number> {
    try {
      return await this.options.write(bytes);
    } catch (error) {
      if (!(error instanceof Deno.errors.WouldBlock)) throw error;
      await sleepKeepingAlive(this.options.clock, RETRY_MS);
      return 0;
    }
  }
}
