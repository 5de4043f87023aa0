/**
 * An in-memory file system for tests and simulations. It can inject errors, be copied as a killed
 * process would leave it, and lose unsynced writes.
 *
 * As in POSIX, a handle stays valid after its file is renamed or removed. Directory changes
 * (create, rename, remove) are durable in order, as on a journaling file system: immediately by
 * default, or with `withSyncedNames` only after the directory is synced.
 */
import { sumOf } from "../collections/sum.ts";
import type {
  DirectoryEntry,
  DiskHandle,
  DiskSpace,
  FileHandle,
  FileStatus,
  FileSystem,
} from "../fs/files.ts";
import type { DiskCapacity, DiskUsage } from "./disk_capacity.ts";
import { MemoryFile, PAGE_BYTES } from "./memory_file.ts";
import type { Random } from "../random.ts";

/** The operations that can be made to fail. Truncating is a "write", and listing is a "read". */
export type DiskOperation =
  | "mkdir"
  | "open"
  | "read"
  | "write"
  | "sync"
  | "rename"
  | "link"
  | "remove";

/** A file system error with an OS error code, such as `ENOSPC`. */
export class FileSystemError extends Error {
  override name = "FileSystemError";
  constructor(readonly code: string, path: string) {
    super(`${code}: ${path}`);
  }
}

/** A directory, with its entries as of its last sync. */
interface MemoryDirectory {
  synced: ReadonlyMap<string, MemoryFile | MemoryDirectory>;
}

const newDirectory = (): MemoryDirectory => ({ synced: new Map() });

export class MemoryFiles implements FileSystem {
  private readonly files = new Map<string, MemoryFile>();
  private readonly directories = new Map([["/", newDirectory()]]);
  openHandles = 0;
  /** The reported capacity of the disk. */
  bytesMax = 1 << 30;
  /**
   * Called before every operation. A returned error is thrown, and null lets the operation proceed.
   */
  failure: (operation: DiskOperation, path: string) => Error | null = () => null;

  /**
   * Simulates a slow disk: asynchronous syncs wait for this promise. If null, they complete
   * immediately.
   */
  diskDelay: Promise<void> | null = null;

  /** Simulates the time that a background fsync of a file takes. */
  syncDelay: (path: string) => Promise<void> | null = () => this.diskDelay;

  /** Simulates the time that a writeback takes. */
  writebackDelay: (path: string, bytes: number) => Promise<void> | null = () => this.diskDelay;

  /** The reported limit on dirty pages. */
  dirtyBytesMax = 1 << 30;

  /** Simulates the time that a background read takes. */
  readDelay: (path: string) => Promise<void> | null = () => this.diskDelay;

  /** If false, the pages of a background read are evicted before it completes. */
  retainsLoadedPages = true;

  /** Called for every read that would block the event loop, because its pages were evicted. */
  onBlockingRead: (path: string) => void = () => {};

  /** Called for every fsync that would block the event loop. */
  onBlockingSync: (path: string) => void = () => {};
  private isInBackground = false;

  /** The content of the background replacements in progress, by path. */
  private readonly replacements = new Map<string, Uint8Array>();

  private readonly capacities: DiskCapacity[] = [];

  /** Set by `mount`, so that other tests do not pay for a ballast. */
  allocate: FileSystem["allocate"];

  constructor(private readonly nowMs: () => number = () => 0) {}

  /** Enforces a capacity below its mount point. Other paths never run out of space. */
  mount(capacity: DiskCapacity): void {
    this.capacities.push(capacity);
    this.allocate = (path, position, length) => {
      const file = this.openWrite(path);
      try {
        file.writeAt(new Uint8Array(length), position);
      } finally {
        file.close();
      }
    };
  }

  usage(capacity: DiskCapacity): DiskUsage {
    const files = new Set<MemoryFile>();
    for (const [path, file] of this.files) if (capacity.contains(path)) files.add(file);
    const directories = [...this.directories.keys()].filter((path) => capacity.contains(path));
    const bytes = sumOf(files.values(), (file) => file.allocatedBytes);
    return { bytes, inodes: files.size + directories.length };
  }

  private requireSpace(path: string, length: number, inodes: number): void {
    const capacity = this.capacities.find((each) => each.contains(path));
    if (capacity === undefined || (length <= 0 && inodes === 0)) return;
    const bytes = Math.ceil(length / PAGE_BYTES) * PAGE_BYTES;
    const code = capacity.errorOf(this.usage(capacity), { bytes, inodes });
    if (code !== null) throw new FileSystemError(code, path);
  }

  /** As on a real disk, a write that does not fit leaves its first part in the file. */
  private writeWithinCapacity(
    path: string,
    file: MemoryFile,
    bytes: Uint8Array,
    position: number,
  ): void {
    try {
      this.requireSpace(path, position + bytes.length - file.allocatedBytes, 0);
    } catch (error) {
      file.write(bytes.subarray(0, Math.max(0, file.allocatedBytes - position)), position);
      throw error;
    }
    file.write(bytes, position);
  }

  /** Returns an independent copy: the state that the next process sees after a kill. */
  copy(): MemoryFiles {
    return this.derive((file) => file.copy());
  }

  /** Discards all unsynced writes. Open handles must not be used afterward. */
  crash(): void {
    for (const file of this.files.values()) file.discardUnsynced();
  }

  /** Returns a copy in a possible state after a power failure, with torn and lost writes. */
  afterPowerLoss(random: Random): MemoryFiles {
    return this.derive((file) => file.afterPowerLoss(random));
  }

  /** Returns a copy after a power failure that undoes all unsynced directory changes. */
  withSyncedNames(): MemoryFiles {
    const other = new MemoryFiles(this.nowMs);
    for (const capacity of this.capacities) other.mount(capacity);
    const add = (path: string, { synced }: MemoryDirectory) => {
      other.directories.set(path, newDirectory());
      for (const [name, entry] of synced) {
        const inner = path === "/" ? `/${name}` : `${path}/${name}`;
        if (entry instanceof MemoryFile) other.files.set(inner, entry.copy());
        else add(inner, entry);
      }
    };
    add("/", this.directories.get("/")!);
    other.crash();
    return other;
  }

  private derive(copyFile: (file: MemoryFile) => MemoryFile): MemoryFiles {
    const other = new MemoryFiles(this.nowMs);
    for (const capacity of this.capacities) other.mount(capacity);
    for (const path of this.directories.keys()) other.directories.set(path, newDirectory());
    const copies = new Map([...new Set(this.files.values())].map((file) => [file, copyFile(file)]));
    for (const [path, file] of this.files) other.files.set(path, copies.get(file)!);
    return other;
  }

  /** Drops the files whose paths contain `part` from the page cache. */
  evict(part = ""): void {
    for (const [path, file] of this.files) if (path.includes(part)) file.evict();
  }

  /**
   * Makes reads of a byte range fail with EIO until it is overwritten or truncated. The range belongs
   * to the inode, so it follows renames and survives restarts.
   */
  addBadSector(path: string, position = 0, length = Infinity): void {
    this.find(path).addBadSector(position, length);
  }

  /** Reads on the event loop. The result is a view of the file's content. */
  private readBlocking(path: string, file: MemoryFile, from: number, to: number): Uint8Array {
    if (!file.isReadable(from, to - from)) throw new FileSystemError("EIO", path);
    const bytes = file.content.subarray(from, to);
    if (!file.isCached(from, bytes.length)) this.onBlockingRead(path);
    file.cache(from, bytes.length);
    return bytes;
  }

  /** The paths of all files, sorted. */
  get paths(): string[] {
    return [...this.files.keys()].sort();
  }

  /** Writes and syncs a file, creating its parent directories. */
  put(path: string, content: Uint8Array): void {
    this.createDirectory(parentOf(path));
    this.writeFileAtomic(path, content, true);
  }

  /** Like `put`, for text. */
  putText(path: string, text: string): void {
    this.put(path, new TextEncoder().encode(text));
  }

  readText(path: string): string {
    return new TextDecoder().decode(this.readFile(path));
  }

  private injectFailure(operation: DiskOperation, path: string): void {
    const error = this.failure(operation, path);
    if (error !== null) throw error;
  }

  private find(path: string): MemoryFile {
    const file = this.files.get(path);
    if (file === undefined) throw new FileSystemError("ENOENT", path);
    return file;
  }

  private requireParent(path: string): void {
    if (!this.directories.has(parentOf(path))) throw new FileSystemError("ENOENT", path);
  }

  openRead(path: string): FileHandle {
    this.injectFailure("open", path);
    return this.handle(path, this.find(path));
  }

  openExisting(path: string): FileHandle {
    return this.openRead(path);
  }

  openWrite(path: string): FileHandle {
    this.injectFailure("open", path);
    this.requireParent(path);
    let file = this.files.get(path);
    if (file === undefined) {
      this.requireSpace(path, 0, 1);
      file = new MemoryFile();
      file.modifiedMs = this.nowMs();
      this.files.set(path, file);
    }
    return this.handle(path, file);
  }

  private handle(path: string, file: MemoryFile): FileHandle {
    let open = true;
    this.openHandles++;
    const enter = (operation: DiskOperation) => {
      if (!open) throw new FileSystemError("EBADF", path);
      this.injectFailure(operation, path);
    };
    const changed = () => file.modifiedMs = this.nowMs();
    return {
      descriptor: null,
      readAt: (target, position) => {
        enter("read");
        const source = this.readBlocking(path, file, position, position + target.length);
        target.set(source);
        return source.length;
      },
      isCached: (position, length) => file.isCached(position, length),
      readInBackground: async (target, position) => {
        enter("read");
        if (!file.isReadable(position, target.length)) throw new FileSystemError("EIO", path);
        const source = file.content.subarray(position, position + target.length);
        target.set(source);
        await this.readDelay(path);
        if (this.retainsLoadedPages) file.cache(position, source.length);
        return source.length;
      },
      writeAt: (bytes, position) => {
        enter("write");
        this.writeWithinCapacity(path, file, bytes, position);
        file.remap(position, position + bytes.length);
        changed();
      },
      truncate(length) {
        enter("write");
        file.resize(length);
        file.remap(length, Infinity);
        changed();
      },
      size: () => file.size,
      syncData: async () => {
        enter("sync");
        const completeSync = file.startSync();
        const delay = this.syncDelay(path);
        if (delay !== null) await delay;
        completeSync();
      },
      writeBack: async (_position, length, waits) => {
        enter("sync");
        if (waits) await this.writebackDelay(path, length);
        return false;
      },
      sync: () => {
        enter("sync");
        this.onBlockingSync(path);
        file.sync();
      },
      close: () => {
        if (!open) throw new FileSystemError("EBADF", path);
        open = false;
        this.openHandles--;
      },
    };
  }

  exists(path: string): boolean {
    return this.files.has(path) || this.directories.has(path);
  }

  status(path: string): FileStatus | null {
    const file = this.files.get(path);
    if (file !== undefined) {
      const { size, modifiedMs, inode, allocatedBytes } = file;
      return { isDirectory: false, size, modifiedMs, inode, allocatedBytes };
    }
    return this.directories.has(path)
      ? { isDirectory: true, size: 0, modifiedMs: 0, inode: 0, allocatedBytes: 0 }
      : null;
  }

  absolutePath(path: string): string {
    return new URL(path, "file:///").pathname;
  }

  space(path: string): DiskSpace {
    this.injectFailure("open", path);
    const capacity = this.capacities.find((each) => each.contains(path));
    if (capacity !== undefined) return capacity.space(this.usage(capacity));
    const used = sumOf(new Set(this.files.values()), ({ size }) => size);
    return { totalBytes: this.bytesMax, usableBytes: this.bytesMax - used };
  }

  dirtyLimitBytes(): number {
    return this.dirtyBytesMax;
  }

  readFile(path: string): Uint8Array {
    this.injectFailure("read", path);
    return this.readBlocking(path, this.find(path), 0, Infinity).slice();
  }

  writeFileAtomic(path: string, content: Uint8Array, sync: boolean | "content"): void {
    this.replacements.delete(path);
    this.injectFailure("write", path);
    if (sync) this.injectFailure("sync", path);
    if (sync && !this.isInBackground) this.onBlockingSync(path);
    this.requireParent(path);
    this.requireSpace(path, content.length, 1);
    const file = new MemoryFile();
    file.write(content, 0);
    if (sync) file.sync();
    file.modifiedMs = this.nowMs();
    this.files.set(path, file);
    if (sync === true) this.syncDirectory(parentOf(path));
  }

  writeFile(path: string, content: Uint8Array): void {
    const file = this.openWrite(path);
    try {
      file.truncate(0);
      file.writeAt(content, 0);
    } finally {
      file.close();
    }
  }

  /** Completes immediately unless `diskDelay` is set. */
  async replaceInBackground(path: string, content: Uint8Array): Promise<boolean> {
    if (this.diskDelay !== null) {
      const directory = this.directories.get(parentOf(path));
      if (directory === undefined) throw new FileSystemError("ENOENT", path);
      this.replacements.set(path, content);
      await this.diskDelay;
      if (this.replacements.get(path) !== content) return false;
      this.replacements.delete(path);
      if (this.directories.get(parentOf(path)) !== directory) return false;
    }
    this.inBackground(() => this.writeFileAtomic(path, content, true));
    return true;
  }

  list(directory: string): DirectoryEntry[] {
    this.injectFailure("read", directory);
    if (!this.directories.has(directory)) throw new FileSystemError("ENOENT", directory);
    const within = (paths: Iterable<string>) => childrenOf(directory, paths);
    const entries = [
      ...within(this.directories.keys()).map((path) => ({ name: nameOf(path), isDirectory: true })),
      ...within(this.files.keys()).map((path) => ({ name: nameOf(path), isDirectory: false })),
    ];
    return entries.sort((a, b) => a.name < b.name ? -1 : 1);
  }

  createDirectory(path: string): void {
    if (this.directories.has(path)) return;
    this.injectFailure("mkdir", path);
    this.requireSpace(path, 0, 1);
    for (let at = path; at !== "/"; at = parentOf(at)) {
      if (!this.directories.has(at)) this.directories.set(at, newDirectory());
    }
  }

  private inBackground(run: () => void): void {
    this.isInBackground = true;
    try {
      run();
    } finally {
      this.isInBackground = false;
    }
  }

  syncDirectory(path: string): void {
    this.injectFailure("sync", path);
    if (!this.isInBackground) this.onBlockingSync(path);
    const directory = this.directories.get(path);
    if (directory === undefined) return;
    const synced = new Map<string, MemoryFile | MemoryDirectory>();
    for (const entries of [this.directories, this.files]) {
      for (const each of childrenOf(path, entries.keys())) {
        synced.set(nameOf(each), entries.get(each)!);
      }
    }
    directory.synced = synced;
  }

  canSyncDisk = true;

  async syncDisk(path: string): Promise<void> {
    this.injectFailure("sync", path);
    if (this.diskDelay !== null) await this.diskDelay;
    for (const file of this.files.values()) file.sync();
    this.inBackground(() => this.directories.forEach((_, each) => this.syncDirectory(each)));
  }

  /** What `DiskHandle.dirtyBytes` returns. */
  machineDirtyBytes = 0;

  openDisk(directory: string): DiskHandle | null {
    if (!this.canSyncDisk) return null;
    const dirtyBytes = () => this.machineDirtyBytes;
    return { dirtyBytes, sync: () => this.syncDisk(directory), close() {} };
  }

  async syncDirectoryInBackground(path: string): Promise<void> {
    if (this.diskDelay !== null) await this.diskDelay;
    this.inBackground(() => this.syncDirectory(path));
  }

  rename(from: string, to: string): void {
    this.injectFailure("rename", from);
    this.requireParent(to);
    if (this.directories.has(from)) return this.renameDirectory(from, to);
    const file = this.find(from);
    this.files.delete(from);
    this.files.set(to, file);
  }

  link(from: string, to: string): void {
    this.injectFailure("link", from);
    this.requireParent(to);
    if (this.exists(to)) throw new FileSystemError("EEXIST", to);
    this.files.set(to, this.find(from));
  }

  setModified(path: string, modifiedMs: number): void {
    this.injectFailure("write", path);
    this.find(path).modifiedMs = modifiedMs;
  }

  private renameDirectory(from: string, to: string): void {
    const moved = (path: string) => to + path.slice(from.length);
    const isWithin = (path: string) => path === from || path.startsWith(`${from}/`);
    for (const [path, directory] of [...this.directories].filter(([path]) => isWithin(path))) {
      this.directories.delete(path);
      this.directories.set(moved(path), directory);
    }
    for (const [path, file] of [...this.files].filter(([path]) => isWithin(path))) {
      this.files.delete(path);
      this.files.set(moved(path), file);
    }
  }

  removeInBackground(path: string): Promise<void> {
    return new Promise((resolve) => resolve(this.remove(path)));
  }

  remove(path: string): void {
    this.injectFailure("remove", path);
    if (this.files.delete(path) || !this.directories.has(path)) return;
    const isWithin = (each: string) => each === path || each.startsWith(`${path}/`);
    for (const each of [...this.files.keys()].filter(isWithin)) this.files.delete(each);
    for (const each of [...this.directories.keys()].filter(isWithin)) this.directories.delete(each);
  }
}

/** Tests with hundreds of logs spend most of their time here, so the cheapest comparisons come first. */
function childrenOf(directory: string, paths: Iterable<string>): string[] {
  const slash = directory === "/" ? 0 : directory.length;
  const children: string[] = [];
  for (const path of paths) {
    if (path.length <= slash + 1 || path[slash] !== "/") continue;
    if (slash > 0 && path[slash - 1] !== directory[slash - 1]) continue;
    if (parentOf(path) === directory) children.push(path);
  }
  return children;
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
