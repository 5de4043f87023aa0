/** Watches the disks of a node's directories for lack of space and for stalled I/O. */
import { every, type Timer } from "../../lib/async/clock.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import {
  DirectorySpace,
  type DirectorySpaceOptions,
  type WatchedDirectory,
} from "./directory_space.ts";
import { GuardedFiles } from "./guarded_files.ts";
import type { Disk } from "./guarded_handle.ts";
import { IoWatchdog } from "./io_watchdog.ts";
import { reserveBytesOf } from "./limits.ts";

export type { Disk };

export const CHECK_INTERVAL_MS = 500;

export interface DisksOptions extends DirectorySpaceOptions {
  /** `takhin.log.dir.io.timeout.ms`. */
  readonly ioTimeoutMs: () => number;
}

export class Disks {
  /** All I/O in the node's directories must use this file system, because files may be in memory. */
  readonly files: FileSystem;
  /** Notified after each periodic check. */
  readonly checked = new Listeners<[]>();
  /** Sorted by descending path length, because directories may be nested. */
  private readonly disks: (Disk & { readonly prefix: string })[] = [];
  private timer: Timer | null = null;

  constructor(private readonly options: DisksOptions) {
    this.files = new GuardedFiles(options.files, (path) => this.at(path));
  }

  get all(): readonly Disk[] {
    return this.disks;
  }

  /** Returns the reserve that this node's configuration gives a disk of this size. */
  reserveBytesOf(totalBytes: number): number {
    return reserveBytesOf(totalBytes, this.options.reserveBytes());
  }

  /** Returns the disk of a directory, or of a path in it. */
  at(path: string): Disk | undefined {
    for (const disk of this.disks) {
      if (path.startsWith(disk.prefix) || path === disk.space.path) return disk;
    }
  }

  /** The directories must be locked, and no log may be open yet. */
  start(logDirectories: readonly WatchedDirectory[], metadataPath: string): void {
    // The metadata log is closed after the log directory that contains it has been released.
    const logs = logDirectories.find(({ path }) => path === metadataPath)?.logs ?? [];
    const directories = logDirectories.filter(({ path }) => path !== metadataPath)
      .concat({ path: metadataPath, isWritable: true, logs });
    const { options } = this;
    for (const directory of directories.toSorted((a, b) => b.path.length - a.path.length)) {
      if (!directory.isWritable) continue;
      const { path } = directory;
      const space = new DirectorySpace(directory, options);
      const watchdog = new IoWatchdog(path, options.logger);
      this.disks.push({ space, watchdog, prefix: joinPath(path, "") });
      space.open();
    }
    this.timer = every(options.clock, CHECK_INTERVAL_MS, () => this.check());
  }

  private check(): void {
    for (const { space, watchdog } of this.disks) {
      watchdog.check(CHECK_INTERVAL_MS, this.options.ioTimeoutMs());
      // A system call on a stalled disk could block the event loop.
      if (watchdog.pendingMs <= CHECK_INTERVAL_MS || space.isFull) space.check();
    }
    this.checked.emit();
  }

  stop(): void {
    this.timer?.cancel();
    for (const { space } of this.disks) space.stop();
  }
}
