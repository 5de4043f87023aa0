/** The limits of a simulated disk. The copies that a restart makes share them. */
import type { DiskSpace } from "../fs/files.ts";

export interface DiskUsage {
  readonly bytes: number;
  readonly inodes: number;
}

export class DiskCapacity {
  /** What other processes use. */
  foreignBytes = 0;
  foreignInodes = 0;
  /** A limit that statfs does not show, and that fails writes with EDQUOT. */
  quotaBytes = Infinity;

  /** @param path The mount point. */
  constructor(readonly path: string, public bytes: number, public inodes = 10_000) {}

  contains(path: string): boolean {
    return path === this.path || path.startsWith(`${this.path}/`);
  }

  space(used: DiskUsage): Required<DiskSpace> {
    return {
      totalBytes: this.bytes,
      usableBytes: Math.max(0, this.bytes - this.foreignBytes - used.bytes),
      totalInodes: this.inodes,
      freeInodes: Math.max(0, this.inodes - this.foreignInodes - used.inodes),
    };
  }

  /** Returns the error code of an allocation, or null if it fits. */
  errorOf(used: DiskUsage, added: DiskUsage): string | null {
    const { usableBytes, freeInodes } = this.space(used);
    if (added.bytes > usableBytes || added.inodes > freeInodes) return "ENOSPC";
    return added.bytes > 0 && used.bytes + added.bytes > this.quotaBytes ? "EDQUOT" : null;
  }

  /** Ends all use by other processes, and the quota. */
  clear(): void {
    this.foreignBytes = this.foreignInodes = 0;
    this.quotaBytes = Infinity;
  }
}
