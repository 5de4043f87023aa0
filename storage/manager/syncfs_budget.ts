/**
 * Decides whether a syncfs(2) is cheaper than separate fsyncs. It also writes the dirty pages of
 * every other file on its file system, of which Linux reports only the total for the machine.
 */

const MIB = 1024 * 1024;

/** A disk writes about this much in the time of one fsync. */
export const BYTES_PER_FSYNC = MIB / 4;

/** An idle machine has some dirty pages too. */
export const DIRTY_BYTES_MIN = 16 * MIB;

/** Bounds the delay that another process's writes can cause. */
export const DIRTY_BYTES_MAX = 256 * MIB;

/** After a longer syncfs, the remaining dirty pages may have been written during it. */
export const QUICK_SYNC_MS_MAX = 500;

export class SyncfsBudget {
  /** The dirty bytes that the last syncfs left, which thus belong to other file systems. */
  private unrelatedBytes = 0;
  /** The fsyncs that a syncfs would have saved since the last one. */
  private fsyncs = 0;

  /**
   * Whether to sync `logCount` logs together. Each refusal raises the budget, because one syncfs
   * clears the backlog for all later ones, or shows that it is on another disk.
   */
  allows(logCount: number, dirtyBytes: number): boolean {
    this.fsyncs += logCount;
    this.unrelatedBytes = Math.min(this.unrelatedBytes, dirtyBytes);
    const bytesMax = Math.min(DIRTY_BYTES_MIN + this.fsyncs * BYTES_PER_FSYNC, DIRTY_BYTES_MAX);
    return dirtyBytes - this.unrelatedBytes <= bytesMax;
  }

  /** Records a syncfs that took `elapsedMs` and left `dirtyBytes`. */
  recordSync(elapsedMs: number, dirtyBytes: number): void {
    this.fsyncs = 0;
    this.unrelatedBytes = elapsedMs <= QUICK_SYNC_MS_MAX ? dirtyBytes : 0;
  }
}
