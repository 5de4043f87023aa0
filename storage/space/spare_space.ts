/**
 * The space that a directory can still write to: the disk's free space, the ballast, and files that
 * can be rebuilt. It is released in small steps, because a process that has filled the disk takes
 * whatever is left over. The last part is only for essential files.
 */
import { type DiskSpace, errorCodeOf, type FileSystem } from "../../lib/fs/files.ts";
import { Ballast } from "./ballast.ts";
import type { FilePriority } from "./file_priority.ts";
import { HeldFiles } from "./held_files.ts";
import { BLOCK_BYTES, roundUpToBlocks } from "./limits.ts";
import { Scavenger } from "./scavenger.ts";

/** Essential files have this share of the ballast to themselves, and at least this many bytes. */
const ESSENTIAL_SHARE = 1 / 4;
const ESSENTIAL_BYTES_MIN = 3 * BLOCK_BYTES;

/** A write that fails although this much more than its size is free has hit a hidden limit. */
const ALLOCATION_SLACK_BYTES = 16 * BLOCK_BYTES;

const UNKNOWN_SPACE: DiskSpace = { totalBytes: Infinity, usableBytes: Infinity };

export class SpareSpace {
  readonly ballast: Ballast;
  readonly held: HeldFiles;
  readonly scavenger: Scavenger;
  /** The last measurement. It is infinite if the file system reports no capacity. */
  measured: DiskSpace = UNKNOWN_SPACE;
  /** The bytes written since the last measurement. */
  writtenBytes = 0;
  /** The estimated space under a limit that statfs does not show, or infinity if none was hit. */
  quotaBytes = Infinity;
  private countsInodes = true;

  constructor(private readonly files: FileSystem, private readonly path: string) {
    this.ballast = new Ballast(files, path);
    this.held = new HeldFiles(files);
    this.scavenger = new Scavenger(files, path, this.held);
  }

  get freeBytes(): number {
    return Math.min(this.measured.usableBytes - this.writtenBytes, this.quotaBytes);
  }

  get essentialBytes(): number {
    return Math.max(ESSENTIAL_BYTES_MIN, roundUpToBlocks(this.ballast.peakBytes * ESSENTIAL_SHARE));
  }

  measure(): void {
    this.writtenBytes = 0;
    try {
      const space = this.files.space(this.path);
      const { totalBytes, usableBytes } = space;
      const trusted = this.countsInodes ? space : { totalBytes, usableBytes };
      this.measured = totalBytes > 0 ? trusted : UNKNOWN_SPACE;
    } catch (error) {
      if (errorCodeOf(error) === "") throw error;
      this.measured = UNKNOWN_SPACE; // The next write detects a failed or full disk.
    }
  }

  /** Some FUSE and network file systems count their files, but always report zero free inodes. */
  verifyInodeCount(): void {
    if (this.measured.freeInodes !== 0 || !this.ballast.probe(1)) return;
    this.measure(); // An inode may have been freed before the probe.
    this.countsInodes = this.measured.freeInodes !== 0;
    this.measure();
  }

  recordWrite(bytes: number): void {
    this.writtenBytes += bytes;
    this.quotaBytes = Math.max(0, this.quotaBytes - bytes);
  }

  /** Whether enough space for essential files remains after a write. May free files to that end. */
  canSpare(bytes: number, priority: FilePriority): boolean {
    for (;;) {
      this.measure();
      if (this.freeBytes + this.ballast.bytes - bytes >= this.essentialBytes) return true;
      const freed = priority === "records" ? this.scavenger.freePartitionFile(false) : null;
      if (freed === null) return false;
      this.quotaBytes += freed;
    }
  }

  /** Frees space after a failed write, more with each attempt. Returns false if there is none. */
  release(bytes: number, priority: FilePriority, attempt: number): boolean {
    this.measure();
    const hasBlocks = this.measured.usableBytes > bytes + ALLOCATION_SLACK_BYTES;
    const lacksInodes = hasBlocks && this.measured.freeInodes === 0;
    if (hasBlocks && !lacksInodes) this.quotaBytes = 0;
    const wanted = roundUpToBlocks(bytes) + BLOCK_BYTES * 2 ** attempt;
    let freed = lacksInodes ? null : this.shrinkBallast(wanted, priority);
    if (priority !== "rebuildable") {
      freed ??= this.scavenger.freePartitionFile(hasBlocks || this.measured.freeInodes === 0);
    }
    if (priority === "essential") freed ??= this.scavenger.freeCheckpoint();
    this.quotaBytes += freed ?? 0;
    return freed !== null;
  }

  private shrinkBallast(wanted: number, priority: FilePriority): number | null {
    const { ballast } = this;
    const retained = priority === "essential" ? 0 : this.essentialBytes;
    const freed = Math.min(wanted, ballast.bytes - retained);
    if (freed <= 0) return null;
    ballast.shrinkTo(ballast.bytes - freed);
    return freed;
  }
}
