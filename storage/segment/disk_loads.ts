/** Limits the reads that wait for a disk on other threads (ADR 2). */
import type { Clock } from "../../lib/async/clock.ts";
import { ConcurrencyLimit } from "../../lib/async/concurrency_limit.ts";
import { joinPath, parentPath } from "../../lib/fs/files.ts";

/**
 * The share of Deno's 32 blocking threads that reads may occupy. It is divided among the log
 * directories, so that a hung disk delays neither the others nor fsync.
 */
export const CONCURRENT_LOADS_MAX = 8;

/** The reads of one log directory. */
export interface DirectoryLoads {
  readonly limit: ConcurrencyLimit;
  /** Bulk reads pass this limit first, so only a few of them are ever ahead of another read. */
  readonly bulkLimit: ConcurrencyLimit;
  /** The number of reads that are queued or running. */
  pending: number;
  /** The bytes read so far. */
  bytes: number;
}

export class DiskLoads {
  /** By the path of the log directory. */
  private readonly directories = new Map<string, DirectoryLoads>();

  constructor(private readonly clock: Clock, private readonly directoryCount = 1) {}

  /** Runs a read of a partition's file at `path`, which resolves to its byte count. */
  async run(path: string, read: () => Promise<number>, { isBulk = false } = {}): Promise<number> {
    const directory = this.ofFile(path);
    const limited = () => directory.limit.run(read);
    directory.pending++;
    try {
      const bytes = await (isBulk ? directory.bulkLimit.run(limited) : limited());
      directory.bytes += bytes;
      return bytes;
    } finally {
      directory.pending--;
    }
  }

  /** Returns the reads of the log directory that contains a partition's file. */
  ofFile(path: string): DirectoryLoads {
    return this.of(parentPath(parentPath(path)));
  }

  /** Returns the reads of a log directory. */
  of(path: string): DirectoryLoads {
    const key = joinPath(path, "");
    let directory = this.directories.get(key);
    if (directory === undefined) {
      const loadsMax = Math.max(1, Math.floor(CONCURRENT_LOADS_MAX / this.directoryCount));
      const newLimit = () => new ConcurrencyLimit(loadsMax, this.clock);
      directory = { limit: newLimit(), bulkLimit: newLimit(), pending: 0, bytes: 0 };
      this.directories.set(key, directory);
    }
    return directory;
  }
}
