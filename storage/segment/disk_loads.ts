/** Limits the reads that wait for a disk on other threads (ADR 2). */
import type { Clock } from "../../lib/async/clock.ts";
import { ConcurrencyLimit } from "../../lib/async/concurrency_limit.ts";
import { parentPath } from "../../lib/fs/files.ts";

/**
 * The share of Deno's 32 blocking threads that reads may occupy. It is divided among the log
 * directories, so that a hung disk delays neither the others nor fsync.
 */
export const CONCURRENT_LOADS_MAX = 8;

export class DiskLoads {
  /** By the path of the log directory. */
  private readonly limits = new Map<string, ConcurrencyLimit>();
  /** The number of reads that are queued or running. */
  pending = 0;
  /** The bytes read so far. */
  bytes = 0;

  constructor(private readonly clock: Clock, private readonly directoryCount = 1) {}

  /** Runs a read of a partition's file at `path`, which resolves to its byte count. */
  async run(path: string, read: () => Promise<number>): Promise<number> {
    this.pending++;
    try {
      const bytes = await this.limitOf(parentPath(parentPath(path))).run(read);
      this.bytes += bytes;
      return bytes;
    } finally {
      this.pending--;
    }
  }

  private limitOf(directory: string): ConcurrencyLimit {
    let limit = this.limits.get(directory);
    if (limit === undefined) {
      const loadsMax = Math.max(1, Math.floor(CONCURRENT_LOADS_MAX / this.directoryCount));
      this.limits.set(directory, limit = new ConcurrencyLimit(loadsMax, this.clock));
    }
    return limit;
  }
}
