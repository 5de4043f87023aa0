/**
 * A disk in memory, for tests and simulations: it can be made to fail, to be copied as a killed
 * process leaves it, and to forget what was written but not synced.
 *
 * As POSIX has it, a handle goes on with its file after that was renamed or removed. Names (creating,
 * renaming, removing) are durable in their order, as on a journalling file system: at once, or where a
 * test asks for it (`withSyncedNames`) once their directory has been synced.
 */
import type { DirectoryEntry, DiskSpace, FileHandle, FileStatus, FileSystem } from "../fs/files.ts";
import { MemoryFile } from "./memory_file.ts";
import type { Random } from "../random.ts";

/**
 * What a disk is asked to do when it fails; what is made is directories, truncating is writing, listing
 * is reading.
 */
export type DiskOperation =
  | "make"
  | "open"
  | "read"
  | "write"
  | "sync"
  | "rename"
  | "link"
  | "remove";

/** A file-system error with the code that the system would give, like `ENOSPC`. */
export class FileSystemError extends Error {
  override name = "FileSystemError";
  constructor(readonly code: string, path: string) {
    super(`${code}: ${path}`);
  }
}

/** A directory, by what it was known to have when it was synced last. */
interface MemoryDirectory {
  synced: ReadonlyMap<string, MemoryFile | MemoryDirectory>;
}

const newDirectory = (): MemoryDirectory => ({ synced: new Map() });

export class MemoryFiles implements FileSystem {
  private readonly files = new Map<string, MemoryFile>();
  private readonly directories = new Map([["/", newDirectory()]]);
  /** How many handles are open. */
  openHandles = 0;
  /** How large the disk is said to be, in bytes. */
  bytesMax = 1 << 30;
  /** Asked before every operation; what it returns is thrown. Null lets the operation pass. */
  failure: (operation: DiskOperation, path: string) => Error | null = () => null;

  /** What syncs off the event loop wait for while the device is slow; null lets them end at once. */
  slowness: Promise<void> | null = null;

  /** Called for every fsync that would block the event loop. */
  onBlockingSync: (path: string) => void = () => {};
  private isInBackground = false;

  /** What files are being replaced by off the event loop, by path. */
  private readonly replacements = new Map<string, Uint8Array>();

  constructor(private readonly nowMs: () => number = () => 0) {}

  /** The disk as it is now, apart from this one: what the next process finds after a kill. */
  copy(): MemoryFiles {
    return this.derive((file) => file.copy());
  }

  /** Forgets all that was written but not synced; open handles must not be used any more. */
  crash(): void {
    for (const file of this.files.values()) file.forgetUnsynced();
  }

  /** Another disk: what this one may hold after a power loss, torn and unsynced writes included. */
  afterPowerLoss(random: Random): MemoryFiles {
    return this.derive((file) => file.afterPowerLoss(random));
  }

  /** Another disk: this one as a power loss leaves it that undoes all names that were not synced. */
  withSyncedNames(): MemoryFiles {
    const other = new MemoryFiles(this.nowMs);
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

  private derive(take: (file: MemoryFile) => MemoryFile): MemoryFiles {
    const other = new MemoryFiles(this.nowMs);
    for (const path of this.directories.keys()) other.directories.set(path, newDirectory());
    const taken = new Map([...new Set(this.files.values())].map((file) => [file, take(file)]));
    for (const [path, file] of this.files) other.files.set(path, taken.get(file)!);
    return other;
  }

  /** The paths of all files, sorted. */
  get paths(): string[] {
    return [...this.files.keys()].sort();
  }

  /** Puts a file there, synced, with the directories above it. */
  put(path: string, content: Uint8Array): void {
    this.makeDirectory(parentOf(path));
    this.writeFileAtomic(path, content, true);
  }

  /** Puts a text file there, synced, with the directories above it. */
  putText(path: string, text: string): void {
    this.put(path, new TextEncoder().encode(text));
  }

  readText(path: string): string {
    return new TextDecoder().decode(this.readFile(path));
  }

  private ask(operation: DiskOperation, path: string): void {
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
    this.ask("open", path);
    return this.handle(path, this.find(path));
  }

  openExisting(path: string): FileHandle {
    return this.openRead(path);
  }

  openWrite(path: string): FileHandle {
    this.ask("open", path);
    this.requireParent(path);
    let file = this.files.get(path);
    if (file === undefined) {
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
      this.ask(operation, path);
    };
    const changed = () => file.modifiedMs = this.nowMs();
    return {
      descriptor: null,
      readAt(target, position) {
        enter("read");
        const source = file.content.subarray(position, position + target.length);
        target.set(source);
        return source.length;
      },
      writeAt(bytes, position) {
        enter("write");
        file.write(bytes, position);
        changed();
      },
      truncate(length) {
        enter("write");
        file.resize(length);
        changed();
      },
      size: () => file.size,
      syncData: async () => {
        enter("sync");
        const end = file.beginSync();
        if (this.slowness !== null) await this.slowness;
        end();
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
      return { size, modifiedMs, inode, allocatedBytes };
    }
    return this.directories.has(path)
      ? { size: 0, modifiedMs: 0, inode: 0, allocatedBytes: 0 }
      : null;
  }

  absolutePath(path: string): string {
    return new URL(path, "file:///").pathname;
  }

  /** The disk has room for `bytesMax`. */
  space(path: string): DiskSpace {
    this.ask("open", path);
    const used = [...new Set(this.files.values())].reduce((sum, { size }) => sum + size, 0);
    return { totalBytes: this.bytesMax, usableBytes: this.bytesMax - used };
  }

  readFile(path: string): Uint8Array {
    this.ask("read", path);
    return this.find(path).content.slice();
  }

  writeFileAtomic(path: string, content: Uint8Array, sync: boolean | "content"): void {
    this.ask("write", path);
    if (sync) this.ask("sync", path);
    if (sync && !this.isInBackground) this.onBlockingSync(path);
    this.requireParent(path);
    const file = new MemoryFile();
    file.write(content, 0);
    if (sync) file.sync();
    file.modifiedMs = this.nowMs();
    this.files.set(path, file);
    this.replacements.delete(path);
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

  /** At once where the device is not slow. */
  async replaceInBackground(path: string, content: Uint8Array): Promise<boolean> {
    if (this.slowness !== null) {
      const directory = this.directories.get(parentOf(path));
      if (directory === undefined) throw new FileSystemError("ENOENT", path);
      this.replacements.set(path, content);
      await this.slowness;
      if (this.replacements.get(path) !== content) return false;
      this.replacements.delete(path);
      if (this.directories.get(parentOf(path)) !== directory) return false;
    }
    this.inBackground(() => this.writeFileAtomic(path, content, true));
    return true;
  }

  list(directory: string): DirectoryEntry[] {
    this.ask("read", directory);
    if (!this.directories.has(directory)) throw new FileSystemError("ENOENT", directory);
    const within = (paths: Iterable<string>) =>
      [...paths].filter((path) => path !== "/" && parentOf(path) === directory);
    const entries = [
      ...within(this.directories.keys()).map((path) => ({ name: nameOf(path), isDirectory: true })),
      ...within(this.files.keys()).map((path) => ({ name: nameOf(path), isDirectory: false })),
    ];
    return entries.sort((a, b) => a.name < b.name ? -1 : 1);
  }

  makeDirectory(path: string): void {
    if (this.directories.has(path)) return;
    this.ask("make", path);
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
    this.ask("sync", path);
    if (!this.isInBackground) this.onBlockingSync(path);
    const directory = this.directories.get(path);
    if (directory === undefined) return;
    const entries = [...this.directories, ...this.files]
      .filter(([each]) => each !== "/" && parentOf(each) === path)
      .map(([each, entry]): [string, MemoryFile | MemoryDirectory] => [nameOf(each), entry]);
    directory.synced = new Map(entries);
  }

  canSyncDisk = true;

  async syncDisk(path: string): Promise<void> {
    this.ask("sync", path);
    if (this.slowness !== null) await this.slowness;
    for (const file of this.files.values()) file.sync();
    this.inBackground(() => this.directories.forEach((_, each) => this.syncDirectory(each)));
  }

  async syncDirectoryInBackground(path: string): Promise<void> {
    if (this.slowness !== null) await this.slowness;
    this.inBackground(() => this.syncDirectory(path));
  }

  rename(from: string, to: string): void {
    this.ask("rename", from);
    this.requireParent(to);
    if (this.directories.has(from)) return this.renameDirectory(from, to);
    const file = this.find(from);
    this.files.delete(from);
    this.files.set(to, file);
  }

  link(from: string, to: string): void {
    this.ask("link", from);
    this.requireParent(to);
    if (this.exists(to)) throw new FileSystemError("EEXIST", to);
    this.files.set(to, this.find(from));
  }

  setModified(path: string, modifiedMs: number): void {
    this.ask("write", path);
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
    this.ask("remove", path);
    if (this.files.delete(path) || !this.directories.has(path)) return;
    const isWithin = (each: string) => each === path || each.startsWith(`${path}/`);
    for (const each of [...this.files.keys()].filter(isWithin)) this.files.delete(each);
    for (const each of [...this.directories.keys()].filter(isWithin)) this.directories.delete(each);
  }
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}
