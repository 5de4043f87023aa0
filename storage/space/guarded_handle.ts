/** Writes that survive a full disk, and calls that are watched for stalls. */
import { type FileHandle, isOutOfResources, isOutOfSpace } from "../../lib/fs/files.ts";
import type { DirectorySpace } from "./directory_space.ts";
import { type FilePriority, priorityOf } from "./file_priority.ts";
import type { IoWatchdog } from "./io_watchdog.ts";

/** How often space is released for one write. */
export const RELEASES_MAX = 64;

/** The disk of one log directory or of the metadata directory. */
export interface Disk {
  readonly space: DirectorySpace;
  readonly watchdog: IoWatchdog;
}

export class ReservedSpaceError extends Error {
  readonly code = "ENOSPC";
  constructor(path: string) {
    super(`ENOSPC: cannot write ${path}: the remaining space is reserved for the metadata log`);
  }
}

export interface Write {
  readonly path: string;
  readonly bytes: number;
  readonly priority: FilePriority;
}

/** Throws if the write would use the space that is reserved for essential files. */
export function requireSpare(space: DirectorySpace, { path, bytes, priority }: Write): void {
  if (!space.isFull || priority === "essential" || bytes === 0) return;
  if (!space.spare.canSpare(bytes, priority)) throw new ReservedSpaceError(path);
}

/** Releases space after a failed attempt, or rethrows its error. */
export function releaseOrThrow(
  space: DirectorySpace,
  write: Write,
  attempt: number,
  error: unknown,
): void {
  if (!isOutOfSpace(error)) throw error;
  const { bytes } = write;
  // Truncating a log frees space, but first creates empty temporary files.
  const priority = write.priority === "optional" && bytes === 0 ? "records" : write.priority;
  const mayRetry = attempt < RELEASES_MAX && !(error instanceof ReservedSpaceError);
  if (mayRetry && space.onOutOfSpace(bytes, priority, attempt)) return;
  if (priority === "records" || priority === "essential") space.markExhausted(write.path);
  throw error;
}

/** Runs an idempotent write, and repeats it for as long as space can be released for it. */
export function writeWithRetries<T>(space: DirectorySpace, write: Write, run: () => T): T {
  for (let attempt = 0;; attempt++) {
    try {
      if (attempt === 0) requireSpare(space, write);
      const result = run();
      space.recordWrite(write.bytes, write.priority);
      return result;
    } catch (error) {
      releaseOrThrow(space, write, attempt, error);
    }
  }
}

export class GuardedHandle implements FileHandle {
  private priority: FilePriority | null = null;

  constructor(
    private file: FileHandle,
    private readonly path: string,
    private readonly disk: Disk,
  ) {}

  get descriptor(): number | null {
    return this.file.descriptor;
  }

  private time<T>(operation: string, call: () => T): T {
    return this.disk.watchdog.time(operation, this.path, call);
  }

  readAt(target: Uint8Array, position: number): number {
    return this.time("read", () => this.file.readAt(target, position));
  }

  isCached(position: number, length: number): boolean {
    return this.time("read", () => this.file.isCached(position, length));
  }

  readInBackground(target: Uint8Array, position: number): Promise<number> {
    return this.disk.watchdog.watch(
      "read",
      this.path,
      this.file.readInBackground(target, position),
    );
  }

  writeAt(bytes: Uint8Array, position: number): void {
    const { path, disk: { space } } = this;
    const priority = this.priority ??= priorityOf(path);
    const write = { path, bytes: bytes.length, priority };
    try {
      writeWithRetries(
        space,
        write,
        () => this.time("write", () => this.file.writeAt(bytes, position)),
      );
    } catch (error) {
      // Releasing space needs a file descriptor, so EMFILE can follow a partial write too.
      if (!isOutOfResources(error)) throw error;
      if (priority === "rebuildable" && isOutOfSpace(error) && space.spare.held.hold(path)) {
        this.file.close();
        this.file = space.spare.held.open(path);
        return this.file.writeAt(bytes, position);
      }
      // The next append may be shorter, and would then be followed by the rest of this one.
      if (/\.(log|txnindex)$/.test(path) && this.size() > position) this.truncate(position);
      throw error;
    }
  }

  truncate(length: number): void {
    const truncate = () => this.time("truncate", () => this.file.truncate(length));
    changeOrFail(this.disk.space, this.path, truncate);
  }

  size(): number {
    return this.time("status", () => this.file.size());
  }

  syncData(): Promise<void> {
    return this.disk.watchdog.watch("fsync", this.path, this.file.syncData());
  }

  writeBack(position: number, length: number, waits: boolean): Promise<boolean> {
    const written = this.file.writeBack(position, length, waits);
    return this.disk.watchdog.watch("writeback", this.path, written);
  }

  sync(): void {
    this.time("fsync", () => this.file.sync());
  }

  close(): void {
    this.time("close", () => this.file.close());
  }
}

/**
 * Runs a rename, truncation or removal, which need space on some file systems. Callers cannot undo
 * the steps before it, so if it fails with all space released, the disk counts as failed.
 */
export function changeOrFail(space: DirectorySpace, path: string, change: () => void): void {
  try {
    writeWithRetries(space, { path, bytes: 0, priority: "essential" }, change);
  } catch (cause) {
    if (!isOutOfSpace(cause)) throw cause;
    throw Object.assign(new Error((cause as Error).message, { cause }), { code: "EIO" });
  }
}
