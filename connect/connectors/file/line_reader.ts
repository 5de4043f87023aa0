/** Reads the complete lines of a growing file. */
import type { FileHandle } from "node:fs/promises";
import { bytesEqual } from "../../../lib/bytes.ts";
import { FatalError } from "../../data/errors.ts";

export const LINE_BYTES_MAX = 8 * 1024 * 1024;
const READ_BYTES = 256 * 1024;
/** This many bytes before the position are read again, to detect a file that was truncated and has grown since. */
const OVERLAP_BYTES = 256;
const LF = 0x0a;
const CR = 0x0d;

const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Splits off up to `countMax` lines. A final CR is not yet a terminator, because LF may follow. */
function splitLines(bytes: Uint8Array, countMax: number): { lines: string[]; length: number } {
  const lines: string[] = [];
  let start = 0;
  for (let i = 0; i < bytes.length && lines.length < countMax; i++) {
    if (bytes[i] !== LF && (bytes[i] !== CR || i + 1 === bytes.length)) continue;
    lines.push(utf8.decode(bytes.subarray(start, i)));
    if (bytes[i] === CR && bytes[i + 1] === LF) i++;
    start = i + 1;
  }
  return { lines, length: start };
}

export class LineReader {
  /** Null until the first read, if the reader started in the middle of the file. */
  private overlap: Uint8Array | null = null;
  private buffer = new Uint8Array(OVERLAP_BYTES + READ_BYTES);

  /** `position` is the byte offset of the next line. */
  constructor(private readonly file: string, public position: number) {}

  /** Returns null, and rewinds, if the file no longer has the content that precedes the position. */
  async read(handle: FileHandle, countMax: number): Promise<string[] | null> {
    const skipped = Math.min(this.position, OVERLAP_BYTES);
    for (;;) {
      const { buffer } = this;
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, this.position - skipped);
      const overlap = buffer.subarray(0, skipped);
      if (bytesRead < skipped || !bytesEqual(overlap, this.overlap ?? overlap)) {
        this.position = 0;
        this.overlap = null;
        return null;
      }
      const { lines, length } = splitLines(buffer.subarray(skipped, bytesRead), countMax);
      if (lines.length > 0 || bytesRead < buffer.length) {
        this.position += length;
        const end = skipped + length;
        this.overlap = buffer.slice(Math.max(0, end - OVERLAP_BYTES), end);
        return lines;
      }
      this.grow();
    }
  }

  private grow(): void {
    const capacity = this.buffer.length - OVERLAP_BYTES;
    if (capacity >= LINE_BYTES_MAX) {
      throw new FatalError(
        `the line at position ${this.position} of ${this.file} is longer than ${LINE_BYTES_MAX} ` +
          "bytes. Split the line, or stop the connector and move its offset past the line.",
      );
    }
    this.buffer = new Uint8Array(OVERLAP_BYTES + capacity * 2);
  }
}
