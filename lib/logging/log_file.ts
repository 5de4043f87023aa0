/**
 * A rotating log file whose every operation runs off the event loop, so that its disk may hang.
 * The audit log uses `RotatingFile` instead, because it needs the outcome of each write immediately.
 */
import { dirname } from "node:path";

const NEWLINE = 0x0a;

export interface LogFileOptions {
  readonly path: string;
  /** The maximum file size. A longer line is still written, to an empty file. */
  readonly bytesMax: number;
  /** The maximum number of files, including the current one. */
  readonly filesMax: number;
}

function ignoreMissing(error: unknown): void {
  if (!(error instanceof Deno.errors.NotFound)) throw error;
}

export class LogFile {
  private file: Deno.FsFile | null = null;
  /** Null for a device or a pipe, which is never rotated. */
  private size: number | null = 0;

  constructor(private readonly options: LogFileOptions) {}

  /** Appends some of the lines, and resolves with their size. Calls must not overlap. */
  async write(lines: Uint8Array): Promise<number> {
    try {
      const file = this.file ?? await this.open();
      if (this.size === null) return await file.write(lines);
      const freeBytes = Math.max(0, this.options.bytesMax - this.size);
      const length = lines.subarray(0, freeBytes).lastIndexOf(NEWLINE) + 1;
      if (length === 0 && this.size > 0) {
        await this.rotate();
        return 0;
      }
      const written = await file.write(lines.subarray(0, length || lines.indexOf(NEWLINE) + 1));
      this.size += written;
      return written;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  private async open(): Promise<Deno.FsFile> {
    const { path } = this.options;
    await Deno.mkdir(dirname(path), { recursive: true });
    const file = this.file = await Deno.open(path, { append: true, create: true });
    const { isFile, size } = await file.stat();
    this.size = isFile ? size : null;
    return file;
  }

  private async rotate(): Promise<void> {
    const { path, filesMax } = this.options;
    this.close();
    const nameOf = (age: number) => age === 0 ? path : `${path}.${age}`;
    await Deno.remove(nameOf(filesMax - 1)).catch(ignoreMissing);
    for (let age = filesMax - 1; age > 0; age--) {
      await Deno.rename(nameOf(age - 1), nameOf(age)).catch(ignoreMissing);
    }
  }

  /** Closes the file. The next write reopens it. */
  close(): void {
    this.file?.close();
    this.file = null;
  }
}
