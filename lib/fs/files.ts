/**
 * Files as a parameter: what keeps state on disk takes a `FileSystem`, so that tests can give it a
 * disk that fails, tears and forgets.
 *
 * Reads and appends are synchronous and positioned: for the sizes of a log they are several times
 * cheaper than their asynchronous forms (docs/adr/0002-synchronous-log-io.md). Only flushing to
 * the device is asynchronous.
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
  readdirSync,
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
import { isSystemDescriptor } from "./file_descriptor.ts";
import { linuxLibc } from "../os/libc.ts";
import { OneAtATime } from "../async/serial_queue.ts";

/** An open file. */
export interface FileHandle {
  /** What the system was seen to know the open file by; null where it does not, or cannot be asked. */
  readonly descriptor: number | null;
  /**
   * Reads into `target` from `position` on. Returns how many bytes were read: fewer than asked for
   * only at the end of the file.
   */
  readAt(target: Uint8Array, position: number): number;
  /** Writes all of `bytes` at `position`. */
  writeAt(bytes: Uint8Array, position: number): void;
  truncate(length: number): void;
  /** The size in bytes. */
  size(): number;
  /** Forces what was written to the device, off the event loop. */
  syncData(): Promise<void>;
  /** The same, blocking: only for workers, offline tools, and a node that does not listen yet. */
  sync(): void;
  close(): void;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly isDirectory: boolean;
}

export interface FileStatus {
  readonly size: number;
  /** When it was last written, in milliseconds since 1970. */
  readonly modifiedMs: number;
  /** What tells it from every other file of its file system, whatever its names. */
  readonly inode: number;
  /**
   * What of it takes room on the disk, in bytes: less than its size where there are holes, which read
   * as zeros. Its size where the system does not tell.
   */
  readonly allocatedBytes: number;
}

/** What a file system has room for, in bytes. */
export interface DiskSpace {
  readonly totalBytes: number;
  /** What this process may still write. */
  readonly usableBytes: number;
}

export interface FileSystem {
  /** Opens for reading; the file must exist. */
  openRead(path: string): FileHandle;
  /** Opens for reading and writing; the file must exist. */
  openExisting(path: string): FileHandle;
  /** Opens for reading and writing; a missing file is created, with `mode` if that is given. */
  openWrite(path: string, mode?: number): FileHandle;
  exists(path: string): boolean;
  /** Size and time of a file, or null where there is none. */
  status(path: string): FileStatus | null;
  /** The path from the root, whatever the working directory. */
  absolutePath(path: string): string;
  /** The room of the file system that a path lies on. */
  space(path: string): DiskSpace;
  readFile(path: string): Uint8Array;
  /**
   * Replaces a file as a whole: after a crash either the old or the new content is there. With `sync`
   * it is the new one once this returns; with "content" once its directory has been synced.
   */
  writeFileAtomic(path: string, content: Uint8Array, sync: boolean | "content"): void;
  /** Writes a file that may be torn by a crash, which its readers notice: that is much cheaper. */
  writeFile(path: string, content: Uint8Array): void;
  /**
   * The same, synced, off the event loop: a device that is busy may take seconds for a few bytes. Fulfils
   * with whether the file was replaced: it is not where somebody else has written it meanwhile, or its
   * directory has another name now.
   */
  replaceInBackground(path: string, content: Uint8Array): Promise<boolean>;
  list(directory: string): DirectoryEntry[];
  makeDirectory(path: string): void;
  /**
   * Forces to the device which files a directory has, and by which names: a power loss may undo what was
   * made, renamed or removed there before. One that does not exist is no error.
   */
  syncDirectory(path: string): void;
  /** The same off the event loop. */
  syncDirectoryInBackground(path: string): Promise<void>;
  /** Whether `syncDisk` can be used here. */
  readonly canSyncDisk: boolean;
  /**
   * Forces everything to the device that was written to the disk a path lies on, off the event loop: for
   * thousands of files that takes a fraction of the time that they take one by one.
   */
  syncDisk(path: string): Promise<void>;
  rename(from: string, to: string): void;
  /** Gives a file a second name, which must be free. Not every pair of file systems can. */
  link(from: string, to: string): void;
  /** Sets when a file counts as last written, in milliseconds since 1970. */
  setModified(path: string, modifiedMs: number): void;
  /** Removes a file or a whole directory; one that does not exist is no error. */
  remove(path: string): void;
  /**
   * The same off the event loop, since a large file takes the system a while; one after the other, since
   * dozens at a time leave the event loop no processor.
   */
  removeInBackground(path: string): Promise<void>;
}

/** The device did not take what was written; why, the system tells the thread that asked it alone. */
class DeviceError extends Error {
  readonly code = "EIO";
  constructor() {
    super("EIO: the device did not take what was written, fdatasync");
  }
}

class SystemFile implements FileHandle {
  /** How many syncs are under way; the file is closed after them. */
  private syncs = 0;
  private isClosed = false;
  /** Looked at when it is first needed. */
  private isSystems: boolean | null = null;

  constructor(private readonly fd: number) {}

  get descriptor(): number | null {
    this.isSystems ??= isSystemDescriptor(this.fd);
    return this.isSystems ? this.fd : null;
  }

  readAt(target: Uint8Array, position: number): number {
    let done = 0;
    while (done < target.length) {
      const read = readSync(this.fd, target, done, target.length - done, position + done);
      if (read === 0) break;
      done += read;
    }
    return done;
  }

  writeAt(bytes: Uint8Array, position: number): void {
    let done = 0;
    while (done < bytes.length) {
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
   * Past the runtime where that is possible. It takes one more descriptor for this, and where there is
   * none, the file itself: whoever writes meanwhile is told that the file is busy.
   */
  async syncData(): Promise<void> {
    this.syncs++;
    try {
      const { descriptor } = this;
      if (descriptor === null) await syncByRuntime(this.fd);
      else if (await linuxLibc()!.fdatasync(descriptor) !== 0) throw new DeviceError();
    } finally {
      this.syncs--;
      this.closeIfUnused();
    }
  }

  /** The same for the whole disk that the file lies on; on Linux only. */
  async syncDisk(): Promise<void> {
    const { descriptor } = this;
    if (descriptor === null) throw new Error("This disk cannot be synced as a whole");
    if (await linuxLibc()!.syncfs(descriptor) !== 0) throw new DeviceError();
  }

  sync(): void {
    fsyncSync(this.fd);
  }

  close(): void {
    this.isClosed = true;
    this.closeIfUnused();
  }

  private closeIfUnused(): void {
    if (this.isClosed && this.syncs === 0) closeSync(this.fd);
  }
}

function syncByRuntime(fd: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fdatasync(fd, (error) => error ? reject(error) : resolve());
  });
}

/** Whether syncfs(2) of a Linux kernel says what the device did not take: from version 5.8 on. */
export function tellsSyncErrors(kernelRelease: string): boolean {
  const [major, minor] = kernelRelease.split(".").map(Number);
  return major > 5 || (major === 5 && minor >= 8);
}

/** An open directory; null where there is none, or the system opens none (Windows). */
function openDirectory(path: string): SystemFile | null {
  if (Deno.build.os === "windows") return null;
  try {
    return new SystemFile(openSync(path, "r"));
  } catch (error) {
    if (errorCodeOf(error) === "ENOENT") return null;
    throw error;
  }
}

/** What stat(2) counts in, whatever the blocks of the file system. */
const STAT_BLOCK_BYTES = 512;

/** What the system says of a file; null where there is none. `statSync` takes four times as long. */
function infoOf(path: string): Deno.FileInfo | null {
  try {
    return Deno.statSync(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

/** None of the named forms ("r+", "w+") opens what is there and makes what is not. */
const WRITE_FLAGS = constants.O_RDWR | constants.O_CREAT;

function writeWhole(path: string, content: Uint8Array, sync: boolean): void {
  const file = new SystemFile(openSync(path, "w"));
  try {
    file.writeAt(content, 0);
    if (sync) file.sync();
  } finally {
    file.close();
  }
}

/** Files that are being replaced off the event loop, by path, and by what: the last one counts. */
const replacements = new Map<string, SystemFile>();

const removals = new OneAtATime();

/** The machine's file system. */
export const systemFiles: FileSystem = {
  openRead: (path) => new SystemFile(openSync(path, "r")),
  openExisting: (path) => new SystemFile(openSync(path, "r+")),
  openWrite: (path, mode = 0o666) => new SystemFile(openSync(path, WRITE_FLAGS, mode)),
  // `existsSync` would take for missing what a broken disk does not show; it would be made anew.
  exists: (path) => infoOf(path) !== null,
  status(path) {
    const info = infoOf(path);
    if (info === null) return null;
    const { size, mtime, ino, blocks } = info;
    const allocatedBytes = blocks === null ? size : blocks * STAT_BLOCK_BYTES;
    return { size, modifiedMs: mtime?.getTime() ?? 0, inode: ino ?? 0, allocatedBytes };
  },
  absolutePath: (path) => resolve(path),
  space(path) {
    const { blocks, bavail, bsize } = statfsSync(path);
    return { totalBytes: blocks * bsize, usableBytes: bavail * bsize };
  },
  readFile(path) {
    const bytes = readFileSync(path);
    return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  },
  writeFileAtomic(path, content, sync) {
    const temporary = `${path}.tmp`;
    replacements.delete(path);
    writeWhole(temporary, content, sync !== false);
    renameSync(temporary, path);
    if (sync === true) this.syncDirectory(dirname(path));
  },
  writeFile: (path, content) => writeWhole(path, content, false),
  async replaceInBackground(path, content) {
    const temporary = `${path}.tmp`;
    const file = new SystemFile(openSync(temporary, "w"));
    replacements.set(path, file);
    try {
      file.writeAt(content, 0);
      await file.syncData();
      if (replacements.get(path) !== file) return false;
      renameSync(temporary, path);
      await this.syncDirectoryInBackground(dirname(path));
      return true;
    } catch (error) {
      if (errorCodeOf(error) === "ENOENT") return false;
      throw error;
    } finally {
      if (replacements.get(path) === file) replacements.delete(path);
      file.close();
    }
  },
  list: (directory) =>
    readdirSync(directory, { withFileTypes: true })
      .map((entry) => ({ name: String(entry.name), isDirectory: entry.isDirectory() })),
  makeDirectory: (path) => Deno.mkdirSync(path, { recursive: true }),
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
    return linuxLibc() !== null && tellsSyncErrors(release());
  },
  async syncDisk(path) {
    const directory = new SystemFile(openSync(path, "r"));
    try {
      await directory.syncDisk();
    } finally {
      directory.close();
    }
  },
  rename: (from, to) => renameSync(from, to),
  link: (from, to) => linkSync(from, to),
  setModified: (path, modifiedMs) => utimesSync(path, modifiedMs / 1000, modifiedMs / 1000),
  remove: (path) => rmSync(path, { recursive: true, force: true }),
  removeInBackground: (path) => removals.run(() => rm(path, { recursive: true, force: true })),
};

/** Joins a directory and a name. */
export function joinPath(directory: string, name: string): string {
  return directory.endsWith("/") ? directory + name : `${directory}/${name}`;
}

/** The directory that something lies in. */
export function parentPath(path: string): string {
  return dirname(path);
}

const ERROR_NAMES = new Map(
  Object.entries(systemConstants.errno).map(([name, number]) => [number, name]),
);

/** The code of a file-system error (`ENOSPC`, `ENOENT`), or an empty text for any other. */
export function errorCodeOf(error: unknown): string {
  const { code, message } = error as { code?: unknown; message?: unknown };
  if (typeof code === "string") return /^E[A-Z0-9]+$|^os error/.test(code) ? code : "";
  // Deno gives the rarer ones (EFBIG, EDQUOT) no code.
  const number = typeof message === "string" ? /\(os error (\d+)\)/.exec(message)?.[1] : undefined;
  return number === undefined ? "" : ERROR_NAMES.get(Number(number)) ?? `os error ${number}`;
}

/**
 * The process, or the system, has as many files and connections open as it may. A file that the runtime
 * then syncs without a second descriptor is busy meanwhile.
 */
export function isOutOfDescriptors(error: unknown): boolean {
  return error instanceof Deno.errors.Busy || ["EMFILE", "ENFILE"].includes(errorCodeOf(error));
}

/** Whether the disk has failed, is full, or has lost what was on it. */
export function isDiskFailure(error: unknown): boolean {
  return errorCodeOf(error) !== "" && !isOutOfDescriptors(error);
}
