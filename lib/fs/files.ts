/**
 * Code that stores state on disk takes a `FileSystem` as a parameter, so that tests can inject I/O
 * errors, torn writes and lost writes.
 *
 * Reads and appends are synchronous and positional, which is several times cheaper than
 * asynchronous I/O at typical log sizes (docs/adr/0002-synchronous-log-io.md). Only operations
 * that wait for the disk are asynchronous.
 *
 * New files and directories are private to the process's user, whatever the umask and the mode of
 * their parent, because they may hold records and secrets (ADR 68).
 */
import {
  closeSync,
  constants,
  fdatasync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  linkSync,
  openSync,
  read,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statfsSync,
  utimesSync,
  writeSync,
} from "node:fs";
import { rm } from "node:fs/promises";
import { constants as systemConstants, release } from "node:os";
import { dirname, resolve } from "node:path";
import { tryFallocate } from "./fallocate.ts";
import { systemClock } from "../async/clock.ts";
import { removeWhenClosed, renameWithOpenFiles, retryWhileBusy } from "./busy_files.ts";
import { isSystemDescriptor } from "./file_descriptor.ts";
import { PRIVATE_DIRECTORY_MODE, PRIVATE_FILE_MODE } from "./file_permissions.ts";
import { releaseReplaced } from "./release_replaced.ts";
import { isScratchPath } from "./scratch_directory.ts";
import { hasDurableSyncfs } from "./file_system_type.ts";
import { canSyncRange, syncRange } from "./sync_range.ts";
import { dirtyBytes, dirtyLimitBytes } from "../os/dirty_limit.ts";
import { CachedRanges } from "./page_cache.ts";
import { linuxLibc } from "../os/libc.ts";
import { SerialQueue } from "../async/serial_queue.ts";

/** An open file. */
export interface FileHandle {
  /** The verified OS file descriptor, or null if there is none or it cannot be verified. */
  readonly descriptor: number | null;
  /**
   * Reads into `target` from `position`. Returns the number of bytes read, which is short only at
   * the end of the file.
   */
  readAt(target: Uint8Array, position: number): number;
  /** Whether `readAt` can read this range of the file without waiting for the disk. */
  isCached(position: number, length: number): boolean;
  /** Like `readAt`, but off the event loop. The file may be closed meanwhile. */
  readInBackground(target: Uint8Array, position: number): Promise<number>;
  /** Writes all of `bytes` at `position`. */
  writeAt(bytes: Uint8Array, position: number): void;
  truncate(length: number): void;
  /** The size in bytes. */
  size(): number;
  /** Fsyncs the written data, off the event loop. */
  syncData(): Promise<void>;
  /**
   * Submits the dirty pages of a nonempty range to the disk, off the event loop, and with `waits`
   * resolves once they are written. This frees memory, but makes nothing durable. Resolves to true
   * if the whole file was written, because the system cannot write a part of it.
   */
  writeBack(position: number, length: number, waits: boolean): Promise<boolean>;
  /** A blocking fsync. Use it only in workers, in offline tools, or before the node listens. */
  sync(): void;
  close(): void;
}

/** An open file system. */
export interface DiskHandle {
  /** The bytes that the machine has not written to its disks yet, or infinity if that is unknown. */
  dirtyBytes(): number;
  /**
   * Like `FileSystem.syncDisk`, and also rejects for an error that another caller has already
   * received, if it occurred after the handle was opened.
   */
  sync(): Promise<void>;
  close(): void;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly isDirectory: boolean;
}

export interface FileStatus {
  readonly isDirectory: boolean;
  readonly size: number;
  /** The modification time, as Unix time in milliseconds. */
  readonly modifiedMs: number;
  /** Identifies the file within its file system, regardless of its names. */
  readonly inode: number;
  /** The number of hard links, if the file system reports it. */
  readonly links?: number;
  /**
   * The disk space used, which is less than `size` for a sparse file. Equals `size` if the OS does
   * not report it.
   */
  readonly allocatedBytes: number;
}

/** The capacity of a file system. */
export interface DiskSpace {
  readonly totalBytes: number;
  /** The space available to this process. */
  readonly usableBytes: number;
  /** Both are absent if the file system has no limit on inodes. */
  readonly totalInodes?: number;
  readonly freeInodes?: number;
}

export interface FileSystem {
  /** Opens for reading; the file must exist. */
  openRead(path: string): FileHandle;
  /** Opens for reading and writing; the file must exist. */
  openExisting(path: string): FileHandle;
  /** Opens for reading and writing; a missing file is created. */
  openWrite(path: string): FileHandle;
  exists(path: string): boolean;
  /** Returns a file's status, or null if it does not exist. */
  status(path: string): FileStatus | null;
  /** Resolves a path against the working directory. */
  absolutePath(path: string): string;
  /** Returns the capacity of the file system that contains `path`. */
  space(path: string): DiskSpace;
  /**
   * Makes a range of a file occupy disk space, with any content. Creates the file if it is missing.
   * A file system without this method gets no ballast.
   */
  allocate?(path: string, position: number, length: number): void;
  /** Returns the kernel's limit on dirty pages for all disks together, in bytes. */
  dirtyLimitBytes(): number;
  readFile(path: string): Uint8Array;
  /**
   * Replaces a file atomically: a crash leaves either the old or the new content. If `sync` is
   * true, the new content is durable on return. If it is "content", it is durable once the
   * directory has been synced.
   */
  writeFileAtomic(path: string, content: Uint8Array, sync: boolean | "content"): void;
  /**
   * Writes a file non-atomically, which is much cheaper. Readers must be able to detect a torn
   * write.
   */
  writeFile(path: string, content: Uint8Array): void;
  /**
   * Replaces a file atomically and fsyncs it off the event loop, because a busy disk can take
   * seconds for a few bytes. Resolves to false if the file was not replaced, because of a
   * concurrent write or because its directory was renamed.
   */
  replaceInBackground(path: string, content: Uint8Array): Promise<boolean>;
  list(directory: string): DirectoryEntry[];
  /** Missing parents are created too. They are not private, because other programs may share them. */
  createDirectory(path: string): void;
  /**
   * Fsyncs a directory. Until then, a power failure can undo the creation, renaming or removal of
   * its entries. A missing directory is ignored.
   */
  syncDirectory(path: string): void;
  /** Like `syncDirectory`, but off the event loop. */
  syncDirectoryInBackground(path: string): Promise<void>;
  /** Whether this system supports `syncDisk`. */
  readonly canSyncDisk: boolean;
  /**
   * Syncs the whole file system that contains `path`, off the event loop. For thousands of files,
   * this is much faster than syncing each one.
   */
  syncDisk(path: string): Promise<void>;
  /** Opens the file system of a directory. Returns null if its sync cannot replace an fsync. */
  openDisk(directory: string): DiskHandle | null;
  rename(from: string, to: string): void;
  /**
   * Creates a hard link. `to` must not exist. Fails across file systems and on some types of them.
   */
  link(from: string, to: string): void;
  /** Sets the modification time, as Unix time in milliseconds. */
  setModified(path: string, modifiedMs: number): void;
  /** Removes a file, or a directory recursively. A missing path is ignored. */
  remove(path: string): void;
  /**
   * Like `remove`, but off the event loop, because deleting a large file is slow. Removals run one
   * at a time, because dozens in parallel would starve the event loop of CPU.
   */
  removeInBackground(path: string): Promise<void>;
}

/**
 * A sync failed. The cause is unknown, because `errno` is local to the thread that made the call.
 */
class SyncError extends Error {
  readonly code = "EIO";
  constructor(call = "fdatasync") {
    super(`EIO: failed to sync data to disk, ${call}`);
  }
}

/** A sync that ran out of space may have dropped its pages, so a retry would hide lost data. */
function syncFailure(error: unknown): unknown {
  return isOutOfSpace(error) ? new SyncError(`fsync: ${errorCodeOf(error)}`) : error;
}

const POSIX_FADV_RANDOM = 1;

class SystemFile implements FileHandle {
  /** The number of calls on other threads. Closing is deferred until they finish. */
  private callsInFlight = 0;
  private isClosed = false;
  /** Determined on first use. */
  private hasSystemDescriptor: boolean | null = null;

  private canSyncRange: boolean | null = null;
  /** Resolves once all writebacks so far have settled, to the first error if there was one. */
  private writebackError: Promise<unknown> | null = null;

  private cachedRanges: CachedRanges | null = null;
  private hasKernelReadahead = true;

  private readonly fd: number;
  /** The file will be deleted with its scratch directory, so it is never fsynced. */
  private readonly isScratch: boolean;

  constructor(path: string, flags: string | number) {
    this.fd = openSync(path, flags, PRIVATE_FILE_MODE);
    this.isScratch = isScratchPath(path);
  }

  get descriptor(): number | null {
    this.hasSystemDescriptor ??= isSystemDescriptor(this.fd);
    return this.hasSystemDescriptor ? this.fd : null;
  }

  readAt(target: Uint8Array, position: number): number {
    let done = 0;
    while (done < target.length) {
      const count = readSync(this.fd, target, done, target.length - done, position + done);
      if (count === 0) break;
      done += count;
    }
    return done;
  }

  isCached(position: number, length: number): boolean {
    return (this.cachedRanges ??= new CachedRanges(this.descriptor)).has(position, length);
  }

  async readInBackground(target: Uint8Array, position: number): Promise<number> {
    this.disableKernelReadahead();
    this.callsInFlight++;
    try {
      let done = 0;
      while (done < target.length) {
        const count = await this.readPart(target.subarray(done), position + done);
        if (count === 0) break;
        done += count;
      }
      this.cachedRanges?.recordLoad(position, done);
      return done;
    } finally {
      this.callsInFlight--;
      this.closeIfUnused();
    }
  }

  /**
   * The kernel marks the pages that it reads ahead, and the thread that later reads one submits the
   * next disk read. That would be the event loop, which blocks if the disk's queue is full.
   */
  private disableKernelReadahead(): void {
    if (!this.hasKernelReadahead || this.descriptor === null) return;
    this.hasKernelReadahead = false;
    linuxLibc()!.posix_fadvise(this.fd, 0n, 0n, POSIX_FADV_RANDOM);
  }

  /** Prefers libc, like fdatasync. The runtime repeats a failed read, since it reports `errno`. */
  private async readPart(target: Uint8Array, position: number): Promise<number> {
    const count = this.descriptor === null
      ? -1
      : Number(await linuxLibc()!.pread(this.fd, target, BigInt(target.length), BigInt(position)));
    return count >= 0 ? count : await readWithRuntime(this.fd, target, position);
  }

  writeAt(bytes: Uint8Array, position: number): void {
    this.cachedRanges?.recordWrite(position, bytes.length);
    // libc is cheaper for a segment's small writes. If it fails, the loop repeats the write through
    // the runtime, which reports the `errno`.
    const count = this.hasSystemDescriptor
      ? linuxLibc()!.pwrite(this.fd, bytes, BigInt(bytes.length), BigInt(position))
      : 0;
    for (let done = Math.max(0, count); done < bytes.length;) {
      done += writeSync(this.fd, bytes, done, bytes.length - done, position + done);
    }
  }

  truncate(length: number): void {
    ftruncateSync(this.fd, length);
  }

  size(): number {
    return fstatSync(this.fd).size;
  }

  /**
   * The kernel reports a write error to only one call per open file. If a writeback got it, the
   * fsync succeeds although data was lost, so that error is thrown here too.
   */
  async syncData(): Promise<void> {
    await this.fdatasync();
    const error = await this.writebackError;
    if (error !== null) throw error;
  }

  writeBack(position: number, length: number, waits: boolean): Promise<boolean> {
    const written = this.writeRange(position, length, waits);
    const outcome = written.then(() => null, (error) => isDiskFailure(error) ? error : null);
    this.writebackError = this.writebackError?.then((earlier) => earlier ?? outcome) ?? outcome;
    return written;
  }

  private async writeRange(position: number, length: number, waits: boolean): Promise<boolean> {
    const { descriptor } = this;
    if (descriptor === null || !(this.canSyncRange ??= canSyncRange(descriptor))) {
      if (waits) await this.fdatasync();
      return waits;
    }
    this.callsInFlight++;
    try {
      if (await syncRange(descriptor, position, length, waits)) return false;
      throw new SyncError("sync_file_range");
    } finally {
      this.callsInFlight--;
      this.closeIfUnused();
    }
  }

  /**
   * Calls libc directly if possible. The runtime's fdatasync needs a second descriptor; if none is
   * available it borrows the file itself, and concurrent writes fail as busy.
   */
  private async fdatasync(): Promise<void> {
    if (this.isScratch) return;
    this.callsInFlight++;
    try {
      const { descriptor } = this;
      if (descriptor === null) await syncWithRuntime(this.fd);
      else if (await linuxLibc()!.fdatasync(descriptor) !== 0) throw new SyncError();
    } finally {
      this.callsInFlight--;
      this.closeIfUnused();
    }
  }

  /** Syncs the whole file system that contains this file. Linux only. */
  async syncDisk(): Promise<void> {
    if (this.isScratch) return;
    const { descriptor } = this;
    if (descriptor === null) throw new Error("syncfs is not available for this file system");
    this.callsInFlight++;
    try {
      if (await linuxLibc()!.syncfs(descriptor) !== 0) throw new SyncError("syncfs");
    } finally {
      this.callsInFlight--;
      this.closeIfUnused();
    }
  }

  sync(): void {
    if (this.isScratch) return;
    try {
      fsyncSync(this.fd);
    } catch (error) {
      throw syncFailure(error);
    }
  }

  close(): void {
    this.isClosed = true;
    this.closeIfUnused();
  }

  private closeIfUnused(): void {
    if (!this.isClosed || this.callsInFlight > 0) return;
    this.cachedRanges?.close();
    closeSync(this.fd);
  }
}

function readWithRuntime(fd: number, target: Uint8Array, position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    read(fd, target, 0, target.length, position, (error, count) => {
      if (error) reject(error);
      else resolve(count);
    });
  });
}

function syncWithRuntime(fd: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fdatasync(fd, (error) => error ? reject(syncFailure(error)) : resolve());
  });
}

/** Whether a Linux kernel's syncfs(2) reports write errors, which it does since version 5.8. */
export function reportsSyncErrors(kernelRelease: string): boolean {
  const [major, minor] = kernelRelease.split(".").map(Number);
  return major > 5 || (major === 5 && minor >= 8);
}

/**
 * Opens a directory. Returns null if it does not exist or the OS cannot open directories (Windows).
 */
function openDirectory(path: string): SystemFile | null {
  if (Deno.build.os === "windows") return null;
  try {
    return new SystemFile(path, "r");
  } catch (error) {
    if (errorCodeOf(error) === "ENOENT") return null;
    throw error;
  }
}

/** The unit of `st_blocks` in stat(2), regardless of the file system's block size. */
const STAT_BLOCK_BYTES = 512;

/**
 * Returns a file's metadata, or null if it does not exist. Node's `statSync` is four times slower.
 */
function statOrNull(path: string): Deno.FileInfo | null {
  // The stack trace for a missing file costs several times as much as the call. Errors name the path.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return Deno.statSync(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** No string flag ("r+", "w+") both preserves an existing file and creates a missing one. */
const WRITE_FLAGS = constants.O_RDWR | constants.O_CREAT;

function overwriteFile(path: string, content: Uint8Array, sync: boolean): void {
  const file = new SystemFile(path, "w");
  try {
    file.writeAt(content, 0);
    if (sync) file.sync();
  } finally {
    file.close();
  }
}

/** The most that `getRandomValues` fills in one call. */
const RANDOM_BYTES_MAX = 65_536;

function allocate(path: string, position: number, length: number): void {
  const file = new SystemFile(path, WRITE_FLAGS);
  const end = position + length;
  try {
    // ZFS accepts fallocate but allocates nothing, and it would compress zeros.
    const isAllocated = tryFallocate(file.descriptor, position, length) &&
      (statOrNull(path)?.blocks ?? 0) * STAT_BLOCK_BYTES >= end;
    if (isAllocated) return;
    const noise = new Uint8Array(RANDOM_BYTES_MAX);
    for (let at = position; at < end; at += noise.length) {
      file.writeAt(crypto.getRandomValues(noise).subarray(0, end - at), at);
    }
  } finally {
    file.close();
  }
}

/** The background replacements in progress, by path. The last writer wins. */
const replacements = new Map<string, SystemFile>();

const removals = new SerialQueue();

/** The real file system. */
export const systemFiles: FileSystem = {
  openRead: (path) => new SystemFile(path, "r"),
  openExisting: (path) => new SystemFile(path, "r+"),
  openWrite: (path) => new SystemFile(path, WRITE_FLAGS),
  // `existsSync` reports a file on a failed disk as missing, and the caller would then recreate it.
  exists: (path) => statOrNull(path) !== null,
  status(path) {
    const info = statOrNull(path);
    if (info === null) return null;
    const { isDirectory, size, mtime, ino, blocks } = info;
    const allocatedBytes = blocks === null ? size : blocks * STAT_BLOCK_BYTES;
    return {
      isDirectory,
      size,
      modifiedMs: mtime?.getTime() ?? 0,
      inode: ino ?? 0,
      links: info.nlink ?? undefined,
      allocatedBytes,
    };
  },
  absolutePath: (path) => resolve(path),
  space(path) {
    const { blocks, bavail, bsize, files, ffree } = statfsSync(path);
    const inodes = files > 0 && ffree >= 0 && { totalInodes: files, freeInodes: ffree };
    return { totalBytes: blocks * bsize, usableBytes: bavail * bsize, ...inodes };
  },
  allocate,
  dirtyLimitBytes: () => dirtyLimitBytes(),
  readFile(path) {
    const bytes = readFileSync(path);
    return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  },
  writeFileAtomic(path, content, sync) {
    const temporary = `${path}.tmp`;
    replacements.delete(path);
    overwriteFile(temporary, content, sync !== false);
    systemFiles.rename(temporary, path);
    if (sync === true) this.syncDirectory(dirname(path));
  },
  writeFile: (path, content) => overwriteFile(path, content, false),
  async replaceInBackground(path, content) {
    const temporary = `${path}.tmp`;
    const file = new SystemFile(temporary, "w");
    replacements.set(path, file);
    try {
      file.writeAt(content, 0);
      await file.syncData();
      if (replacements.get(path) !== file) return false;
      const released = releaseReplaced(path, () => systemFiles.rename(temporary, path));
      await Promise.all([released, this.syncDirectoryInBackground(dirname(path))]);
      return true;
    } catch (error) {
      if (errorCodeOf(error) === "ENOENT") return false;
      throw error;
    } finally {
      if (replacements.get(path) === file) replacements.delete(path);
      file.close();
    }
  },
  // Node's `readdirSync` takes twice as long.
  list: (directory) =>
    Array.from(Deno.readDirSync(directory), ({ name, isDirectory }) => ({ name, isDirectory }))
      .sort((a, b) => a.name < b.name ? -1 : 1),
  createDirectory(path) {
    if (statOrNull(dirname(path)) === null) Deno.mkdirSync(dirname(path), { recursive: true });
    Deno.mkdirSync(path, { recursive: true, mode: PRIVATE_DIRECTORY_MODE });
  },
  syncDirectory(path) {
    const directory = openDirectory(path);
    try {
      directory?.sync();
    } finally {
      directory?.close();
    }
  },
  async syncDirectoryInBackground(path) {
    const directory = openDirectory(path);
    try {
      await directory?.syncData();
    } finally {
      directory?.close();
    }
  },
  get canSyncDisk() {
    return linuxLibc() !== null && reportsSyncErrors(release());
  },
  async syncDisk(path) {
    const directory = new SystemFile(path, "r");
    try {
      await directory.syncDisk();
    } finally {
      directory.close();
    }
  },
  openDisk(path) {
    if (!systemFiles.canSyncDisk) return null;
    const directory = new SystemFile(path, "r");
    if (directory.descriptor !== null && hasDurableSyncfs(directory.descriptor)) {
      return { dirtyBytes, sync: () => directory.syncDisk(), close: () => directory.close() };
    }
    directory.close();
    return null;
  },
  rename: (from, to) => renameWithOpenFiles(systemFiles, renameSync, from, to),
  link: (from, to) => linkSync(from, to),
  setModified: (path, modifiedMs) => utimesSync(path, modifiedMs / 1000, modifiedMs / 1000),
  remove: (path) => retryWhileBusy(() => rmSync(path, { recursive: true, force: true })),
  removeInBackground: (path) =>
    removeWhenClosed(
      systemClock,
      () => removals.run(() => rm(path, { recursive: true, force: true })),
    ),
};

/** Joins a directory and a name. */
export function joinPath(directory: string, name: string): string {
  return directory.endsWith("/") ? directory + name : `${directory}/${name}`;
}

/** Returns the parent directory of a path. */
export function parentPath(path: string): string {
  return dirname(path);
}

const ERROR_NAMES = new Map(
  Object.entries(systemConstants.errno).map(([name, number]) => [number, name]),
);

/**
 * Returns the code of a file system error (`ENOSPC`, `ENOENT`), or an empty string for any other
 * error.
 */
export function errorCodeOf(error: unknown): string {
  const { code, message, errno } = error as { code?: unknown; message?: unknown; errno?: unknown };
  // `openSync` has no name for EDQUOT.
  if (code === "UNKNOWN" && typeof errno === "number") return ERROR_NAMES.get(-errno) ?? "";
  if (typeof code === "string") return /^E[A-Z0-9]+$|^os error/.test(code) ? code : "";
  // Deno sets no code for rarer errors (EFBIG, EDQUOT).
  const number = typeof message === "string" ? /\(os error (\d+)\)/.exec(message)?.[1] : undefined;
  return number === undefined ? "" : ERROR_NAMES.get(Number(number)) ?? `os error ${number}`;
}

/**
 * Whether the process or the system has run out of file descriptors. This includes `Busy`, which
 * occurs while the runtime syncs a file without a spare descriptor.
 */
export function isOutOfDescriptors(error: unknown): boolean {
  return error instanceof Deno.errors.Busy || ["EMFILE", "ENFILE"].includes(errorCodeOf(error));
}

/** Whether the file system or a quota has run out of blocks or inodes. */
export function isOutOfSpace(error: unknown): boolean {
  return ["ENOSPC", "EDQUOT"].includes(errorCodeOf(error));
}

/** Whether an operation lacked file descriptors or disk space, so that a retry can succeed. */
export function isOutOfResources(error: unknown): boolean {
  return isOutOfDescriptors(error) || isOutOfSpace(error);
}

/** Whether an error means that the disk has failed or has lost files. */
export function isDiskFailure(error: unknown): boolean {
  return errorCodeOf(error) !== "" && !isOutOfResources(error);
}

/** Returns how to fix a disk failure, as a clause for an error message. */
export function diskFailureRemedy(error: unknown): string {
  switch (errorCodeOf(error)) {
    case "EACCES":
    case "EPERM":
      return "give the node's user read and write permission on the directory and its files";
    case "EROFS":
      return "mount the file system read-write or repair the disk";
    default:
      return "repair the disk or free up space";
  }
}
