/**
 * The file system as a node's logs see it. A write that finds its disk full releases spare space and
 * is repeated, and a rebuildable file that still does not fit is held in memory. So callers get
 * ENOSPC only once nothing is left, and then retry later.
 */
import {
  type DirectoryEntry,
  type DiskHandle,
  type DiskSpace,
  type FileHandle,
  type FileStatus,
  type FileSystem,
  isOutOfSpace,
  parentPath,
} from "../../lib/fs/files.ts";
import { LEADER_EPOCH_CHECKPOINT, LOG_START_CHECKPOINT } from "../text_formats.ts";
import {
  CLUSTER_METADATA_TOPIC,
  isInternalTopic,
  parsePartitionDirectoryName,
} from "../topic_partition.ts";
import { isEmptyCheckpoint, nameOf, priorityOf } from "./file_priority.ts";
import {
  changeOrFail,
  type Disk,
  GuardedHandle,
  releaseOrThrow,
  requireSpare,
  ReservedSpaceError,
  type Write,
  writeWithRetries,
} from "./guarded_handle.ts";
import type { HeldFiles } from "./held_files.ts";
import { BLOCK_BYTES, roundUpToBlocks } from "./limits.ts";

export class GuardedFiles implements FileSystem {
  /** The background replacements in progress. */
  private readonly replacing = new Set<Write>();

  /** @param diskAt Returns undefined for a path outside the node's directories. */
  constructor(
    private readonly files: FileSystem,
    private readonly diskAt: (path: string) => Disk | undefined,
  ) {}

  private heldAt(path: string): HeldFiles | undefined {
    return this.diskAt(path)?.space.spare.held;
  }

  private open(path: string, open: () => FileHandle): FileHandle {
    const disk = this.diskAt(path);
    if (disk === undefined) return open();
    const { held } = disk.space.spare;
    if (held.get(path) !== undefined) return held.open(path);
    try {
      return new GuardedHandle(open(), path, disk);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      const priority = priorityOf(path);
      if (priority === "rebuildable" && held.hold(path)) return held.open(path);
      const file = writeWithRetries(disk.space, { path, bytes: 0, priority }, open);
      return new GuardedHandle(file, path, disk);
    }
  }

  openRead(path: string): FileHandle {
    return this.open(path, () => this.files.openRead(path));
  }

  openExisting(path: string): FileHandle {
    return this.open(path, () => this.files.openExisting(path));
  }

  openWrite(path: string): FileHandle {
    return this.open(path, () => this.files.openWrite(path));
  }

  exists(path: string): boolean {
    return this.heldAt(path)?.get(path) !== undefined || this.files.exists(path);
  }

  status(path: string): FileStatus | null {
    const size = this.heldAt(path)?.get(path)?.length;
    if (size === undefined) return this.files.status(path);
    return { isDirectory: false, size, modifiedMs: 0, inode: 0, allocatedBytes: size };
  }

  absolutePath(path: string): string {
    return this.files.absolutePath(path);
  }

  /** Free blocks are not usable without inodes or beyond a quota. */
  space(path: string): DiskSpace {
    const measured = this.files.space(path);
    return this.diskAt(path)?.space.hasUnusableBlocks ? { ...measured, usableBytes: 0 } : measured;
  }

  dirtyLimitBytes(): number {
    return this.files.dirtyLimitBytes();
  }

  readFile(path: string): Uint8Array {
    return this.heldAt(path)?.get(path)?.slice() ?? this.files.readFile(path);
  }

  private describeWrite(path: string, content: Uint8Array, { space }: Disk): Write {
    const name = nameOf(path);
    // These two are essential unless a missing file is as good as the alternative.
    const isDispensable = (name === LOG_START_CHECKPOINT && isEmptyCheckpoint(content)) ||
      (name === LEADER_EPOCH_CHECKPOINT && space.isFull && !this.files.status(path)?.size);
    const priority = isDispensable ? "rebuildable" : priorityOf(path);
    // Only a write that reaches the file system cancels an older one, whose blocks it then reuses.
    const supersedes = space.isFull && this.replacing.values().some((each) => each.path === path);
    return { path, bytes: supersedes ? 0 : roundUpToBlocks(content.length), priority };
  }

  /** Returns false if the file is held in memory. `partial` is the file that a failure leaves. */
  private write(path: string, content: Uint8Array, partial: string, run: () => void): boolean {
    const disk = this.diskAt(path);
    if (disk === undefined) {
      run();
      return true;
    }
    const write = this.describeWrite(path, content, disk);
    try {
      writeWithRetries(disk.space, write, run);
      disk.space.spare.held.drop(path);
      return true;
    } catch (error) {
      this.holdOrThrow(write, content, partial, error);
      return false;
    }
  }

  private holdOrThrow(
    { path, priority }: Write,
    content: Uint8Array,
    partial: string,
    error: unknown,
  ): void {
    if (!isOutOfSpace(error) || !this.diskAt(path)!.space.isWritable()) throw error;
    if (!(error instanceof ReservedSpaceError)) this.files.remove(partial);
    if (priority !== "rebuildable" || !this.heldAt(path)!.hold(path, content)) throw error;
  }

  writeFile(path: string, content: Uint8Array): void {
    this.write(path, content, path, () => this.files.writeFile(path, content));
  }

  writeFileAtomic(path: string, content: Uint8Array, sync: boolean | "content"): void {
    const run = (): void => this.files.writeFileAtomic(path, content, sync);
    const isOnDisk = this.write(path, content, `${path}.tmp`, run);
    if (!isOnDisk && sync === true) this.syncDirectory(parentPath(path));
  }

  async replaceInBackground(path: string, content: Uint8Array): Promise<boolean> {
    const disk = this.diskAt(path);
    if (disk === undefined) return await this.files.replaceInBackground(path, content);
    const write = this.describeWrite(path, content, disk);
    try {
      return await this.replaceWithRetries(disk, write, content);
    } catch (error) {
      this.holdOrThrow(write, content, `${path}.tmp`, error);
      // A power failure must not bring back the old content.
      await this.syncDirectoryInBackground(parentPath(path));
      return true;
    }
  }

  private async replaceWithRetries(
    { space, watchdog }: Disk,
    write: Write,
    content: Uint8Array,
  ): Promise<boolean> {
    const { files } = this;
    const { path } = write;
    requireSpare(space, write);
    for (let attempt = 0;; attempt++) {
      this.replacing.add(write);
      try {
        const replaced = files.replaceInBackground(path, content);
        if (!await watchdog.watch("fsync", path, replaced)) return false;
        // If the file was moved to memory after its rename, the held content is the new one.
        const { held } = space.spare;
        if (held.get(path) !== undefined && files.exists(path)) held.drop(path);
        return true;
      } catch (error) {
        releaseOrThrow(space, write, attempt, error);
      } finally {
        this.replacing.delete(write);
      }
    }
  }

  list(directory: string): DirectoryEntry[] {
    const held = this.heldAt(directory)?.namesIn(directory) ?? [];
    return this.files.list(directory).concat(held.map((name) => ({ name, isDirectory: false })));
  }

  createDirectory(path: string): void {
    const space = this.diskAt(path)?.space;
    const create = (): void => this.files.createDirectory(path);
    if (space === undefined) return create();
    const topic = parsePartitionDirectoryName(nameOf(path))?.topic ?? "";
    if (space.isFull && topic !== CLUSTER_METADATA_TOPIC && !this.files.exists(path)) {
      if (isInternalTopic(topic)) {
        space.spare.scavenger.restart(); // The previous partition's topic ID file can be shared.
        requireSpare(space, { path, bytes: BLOCK_BYTES, priority: "records" });
      } else {
        // Other new partitions must leave space for offset commits.
        requireSpare(space, { path, bytes: 2 * space.spare.essentialBytes, priority: "optional" });
      }
    }
    writeWithRetries(space, { path, bytes: 0, priority: "records" }, create);
  }

  syncDirectory(path: string): void {
    this.files.syncDirectory(path);
  }

  syncDirectoryInBackground(path: string): Promise<void> {
    const synced = this.files.syncDirectoryInBackground(path);
    return this.diskAt(path)?.watchdog.watch("fsync", path, synced) ?? synced;
  }

  get canSyncDisk(): boolean {
    return this.files.canSyncDisk;
  }

  /** It is not watched, because it also waits for the writes of other processes. */
  syncDisk(path: string): Promise<void> {
    return this.files.syncDisk(path);
  }

  openDisk(directory: string): DiskHandle | null {
    const handle = this.files.openDisk(directory);
    const watchdog = this.diskAt(directory)?.watchdog;
    if (handle === null || watchdog === undefined) return handle;
    return { ...handle, sync: () => watchdog.watch("syncfs", directory, handle.sync()) };
  }

  private change(path: string, change: () => void): void {
    const disk = this.diskAt(path);
    if (disk === undefined) change();
    else changeOrFail(disk.space, path, change);
  }

  rename(from: string, to: string): void {
    const held = this.heldAt(from);
    this.change(from, () => {
      if (held?.get(from) === undefined) this.files.rename(from, to);
      else this.files.remove(to);
    });
    held?.move(from, to);
  }

  link(from: string, to: string): void {
    const content = this.heldAt(from)?.get(from);
    if (content === undefined) this.files.link(from, to);
    else this.writeFile(to, content);
  }

  setModified(path: string, modifiedMs: number): void {
    if (this.heldAt(path)?.get(path) === undefined) this.files.setModified(path, modifiedMs);
  }

  remove(path: string): void {
    this.change(path, () => this.files.remove(path));
    this.heldAt(path)?.move(path, null);
  }

  /** It is not watched, because removals are queued, and a large one is slow on a healthy disk. */
  removeInBackground(path: string): Promise<void> {
    this.heldAt(path)?.move(path, null);
    return this.files.removeInBackground(path);
  }
}
