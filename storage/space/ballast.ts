/**
 * A file that occupies disk space, so that the node has some left after another process or a quota
 * has taken the rest. Only its size matters. Kafka ignores it.
 */
import { errorCodeOf, type FileSystem, isOutOfSpace, joinPath } from "../../lib/fs/files.ts";

export const BALLAST_FILE = ".ballast";

export class Ballast {
  private readonly path: string;
  bytes = 0;
  /** The largest size since startup. */
  peakBytes = 0;

  constructor(private readonly files: FileSystem, directory: string) {
    this.path = joinPath(directory, BALLAST_FILE);
  }

  get exists(): boolean {
    return this.files.exists(this.path);
  }

  /** Reads the size again. A copy of the directory may have made the file sparse. */
  refresh(): void {
    const status = this.files.status(this.path);
    this.bytes = status === null ? 0 : Math.min(status.size, status.allocatedBytes);
    this.peakBytes = Math.max(this.peakBytes, this.bytes);
  }

  /** Returns false, and keeps its size, if the disk has no space for `bytes` more. */
  grow(bytes: number): boolean {
    try {
      this.files.allocate?.(this.path, this.bytes, bytes);
    } catch (error) {
      if (!isOutOfSpace(error) && errorCodeOf(error) !== "EFBIG") throw error;
      this.shrinkTo(this.bytes);
      return false;
    }
    this.bytes += bytes;
    this.peakBytes = Math.max(this.peakBytes, this.bytes);
    return true;
  }

  shrinkTo(bytes: number): void {
    this.bytes = this.exists ? bytes : 0;
    if (this.bytes === 0) return this.files.remove(this.path);
    const file = this.files.openExisting(this.path);
    try {
      file.truncate(bytes);
    } finally {
      file.close();
    }
  }

  /** Whether a new file of this size can be written. Only an attempt reveals a quota. */
  probe(bytes: number): boolean {
    const path = `${this.path}.tmp`;
    try {
      this.files.writeFile(path, new Uint8Array(1));
      this.files.allocate?.(path, 0, bytes);
      return true;
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      return false;
    } finally {
      this.files.remove(path);
    }
  }
}
