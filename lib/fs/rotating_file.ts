/**
 * A log file that rotates when it is full: `takhin.log` becomes `takhin.log.1`, `takhin.log.1`
 * becomes `takhin.log.2`, and the oldest file is deleted.
 */
import { errorCodeOf, type FileHandle, type FileSystem, parentPath } from "./files.ts";

export interface RotatingFileOptions {
  readonly files: FileSystem;
  readonly path: string;
  /** The maximum file size. A longer line is still written, to an empty file. */
  readonly bytesMax: number;
  /** The maximum number of files, including the current one. */
  readonly filesMax: number;
  /** Called when a write fails, and not again until a write has succeeded. */
  readonly onFailure: (error: Error) => void;
}

const encoder = new TextEncoder();

export class RotatingFile {
  private file: FileHandle | null = null;
  private size = 0;
  private hasFailed = false;

  constructor(private readonly options: RotatingFileOptions) {}

  /** Appends text. Returns false if the write failed, in which case the text is lost. */
  write(text: string): boolean {
    const bytes = encoder.encode(text);
    try {
      this.open();
      if (this.size > 0 && this.size + bytes.length > this.options.bytesMax) this.rotate();
      this.append(bytes);
      this.hasFailed = false;
    } catch (error) {
      if (errorCodeOf(error) === "") throw error;
      this.close();
      if (!this.hasFailed) this.options.onFailure(error as Error);
      this.hasFailed = true;
    }
    return !this.hasFailed;
  }

  private append(bytes: Uint8Array): void {
    try {
      this.file!.writeAt(bytes, this.size);
    } catch (error) {
      // A full disk may accept part of a line, which would corrupt the next one.
      this.file!.truncate(this.size);
      throw error;
    }
    this.size += bytes.length;
  }

  /** Opens the file unless it is open. Unlike `write`, it throws if that fails. */
  open(): void {
    if (this.file !== null) return;
    const { files, path } = this.options;
    if (!files.exists(parentPath(path))) files.createDirectory(parentPath(path));
    this.file = files.openWrite(path);
    this.size = this.file.size();
  }

  private rotate(): void {
    const { files, path, filesMax } = this.options;
    this.close();
    const nameOf = (age: number) => age === 0 ? path : `${path}.${age}`;
    files.remove(nameOf(filesMax - 1));
    for (let age = filesMax - 1; age > 0; age--) {
      if (files.exists(nameOf(age - 1))) files.rename(nameOf(age - 1), nameOf(age));
    }
    this.open();
  }

  /** Closes the file. The next write reopens it. */
  close(): void {
    this.file?.close();
    this.file = null;
  }
}
