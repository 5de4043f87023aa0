/** The segments of a log, in offset order. Handles rolling, lookups, reads and deletion. */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import type { BatchCipher } from "../encryption/batch_cipher.ts";
import { type LogConfig, maxSegmentMs } from "../log/log_config.ts";
import { LogSlice } from "../log/log_slice.ts";
import { type DiskClient, DiskLoads } from "./disk_loads.ts";
import { NonblockingRead } from "./nonblocking_read.ts";
import type { OpenFiles } from "./open_files.ts";
import { CorruptIndexError } from "./index_entries.ts";
import {
  type ExpectedBatches,
  firstBatchFrom,
  isUnchecked,
  requireIntact,
  verifyUnchecked,
} from "./read_checks.ts";
import { DamagedReadError } from "./segment_integrity.ts";
import { Segment } from "./segment.ts";
import { CLEANED_SUFFIX, DELETED_SUFFIX, segmentPaths, SWAP_SUFFIX } from "./file_names.ts";
import {
  type BatchSearch,
  findByTimestamp,
  findMaxTimestamp,
  type TimestampedOffset,
  translateOffset,
} from "./segment_scan.ts";
import type { TailCache } from "./tail_cache.ts";
import type { AbortedTransaction } from "./transaction_index.ts";
import type { DirectoryWriteback } from "../writeback/directory_writeback.ts";

export interface SegmentEnvironment {
  readonly files: FileSystem;
  readonly openFiles: OpenFiles;
  readonly clock: Clock;
  readonly random: Random;
  readonly tail: TailCache;
  /** The writeback that covers the log at `path`. The metadata log has none. */
  readonly writebackAt?: (path: string) => DirectoryWriteback | undefined;
  /** Like `Clock.schedule`, but ends the delay early if the disk at `path` is full. */
  readonly scheduleRemoval?: (path: string, delayMs: number, remove: () => void) => Timer;
  /** Shared by the logs of a node. A standalone log has its own. */
  readonly loads?: DiskLoads;
  /** Required only for encrypted topics. */
  readonly cipher?: BatchCipher;
  /** Receives a message for each repair made while the log is open. */
  readonly report?: (message: string) => void;
  /** Set if corruption is repaired. See `LogEnvironment`. */
  readonly repairs?: object;
}

/** The open log that verifies and repairs the segments (ADR 6). */
export interface SegmentOwner {
  /** Called after a segment was marked for verification or repair. */
  onSuspect(): void;
  /** Called before a change that contradicts the inventory. */
  invalidate(change?: { readonly addsGaps?: true; readonly deletes?: Segment }): void;
  /** Returns the leader epoch of an offset, or -1 if it is unknown. */
  epochAt(offset: number): number;
}

interface PendingDeletion {
  readonly segment: Segment;
  readonly timer: Timer;
}

export class LogSegments {
  owner: SegmentOwner | null = null;
  /** The log has no gaps from this offset on, so a gap there means that records are lost. */
  contiguousFrom = Infinity;
  private segments: Segment[] = [];
  /** Deleted segments whose files still exist, with the timers that will remove them. */
  private pendingDeletions: readonly PendingDeletion[] = [];
  /** Called if a background operation or a slice read fails. */
  private onFailure: ((error: unknown) => void) | null = null;
  private readonly loads: DiskLoads;

  constructor(
    private readonly environment: SegmentEnvironment,
    public directory: string,
    public config: LogConfig,
  ) {
    this.loads = environment.loads ?? new DiskLoads(environment.clock);
  }

  /** Creates the state of one operation that reads these segments without blocking. */
  newRead(client?: DiskClient): NonblockingRead {
    return new NonblockingRead(this.loads, client);
  }

  /** Sets the owning log's handler for failures outside its own calls. May be called only once. */
  setFailureHandler(onFailure: (error: unknown) => void): void {
    if (this.onFailure !== null) {
      throw new Error(`The segments in ${this.directory} already belong to a log`);
    }
    this.onFailure = onFailure;
  }

  private readonly fail = (error: unknown): void => {
    if (this.onFailure === null) throw error;
    this.onFailure(error);
  };

  /** All segments except the active one. */
  get closed(): readonly Segment[] {
    return this.segments.slice(0, -1);
  }

  get active(): Segment {
    return this.segments[this.segments.length - 1];
  }

  get first(): Segment {
    return this.segments[0];
  }

  /** Returns the segment that contains `offset`, and the base offset of the next one if any. */
  locate(offset: number): { segment: Segment; nextBaseOffset: number | undefined } {
    const at = this.floor(offset);
    return { segment: this.segments[at], nextBaseOffset: this.segments[at + 1]?.baseOffset };
  }

  get count(): number {
    return this.segments.length;
  }

  /** The size of all segments, in bytes. */
  get size(): number {
    return sumOf(this.segments, ({ size }) => size);
  }

  get baseOffsets(): number[] {
    return this.segments.map(({ baseOffset }) => baseOffset);
  }

  [Symbol.iterator](): Iterator<Segment> {
    return this.segments[Symbol.iterator]();
  }

  /** Constructs a segment object, without creating its files or adding it to the log. */
  newSegment(baseOffset: number, suffix = ""): Segment {
    const { files, openFiles, tail, clock, random, report } = this.environment;
    const jitterMs = Math.min(this.config.segmentJitterMs, this.config.segmentMs);
    return new Segment({
      files,
      openFiles,
      tail,
      writeback: this.environment.writebackAt?.(this.directory),
      loads: this.loads,
      directory: this.directory,
      baseOffset,
      suffix,
      preallocatedBytes: this.config.preallocate ? this.config.segmentBytes : 0,
      indexIntervalBytes: this.config.indexIntervalBytes,
      indexBytesMax: this.config.segmentIndexBytes,
      rollJitterMs: Math.floor(random.fraction() * jitterMs),
      createdMs: clock.now(),
      report,
      log: suffix === "" ? this : undefined,
      readsAroundErrors: this.environment.repairs !== undefined,
    });
  }

  /** Opens the existing segments with these base offsets, which must be in ascending order. */
  open(baseOffsets: readonly number[]): void {
    this.segments = baseOffsets.map((baseOffset) => this.newSegment(baseOffset).open());
  }

  /** Adds a segment at the end of the log. */
  add(segment: Segment): Segment {
    this.segments = [...this.segments, segment]; // `push` would reserve 17 slots.
    return segment;
  }

  /** Records that offsets below `offset` may be absent. Call it before the gap is written. */
  allowGapsBefore(offset: number): void {
    if (offset <= this.contiguousFrom) return;
    this.owner?.invalidate({ addsGaps: true });
    this.contiguousFrom = offset;
  }

  /** What the batches of a monitored segment that ends at `offsetLimit` must agree with. */
  expectedBatches(offsetLimit: number): ExpectedBatches {
    const { contiguousFrom, owner } = this;
    return { offsetLimit, contiguousFrom, epochAt: (offset) => owner!.epochAt(offset) };
  }

  /** Whether the batch requires a new segment (`LogSegment.shouldRoll`). */
  shouldRollFor(batch: BatchView): boolean {
    const { active, config } = this;
    if (active.size === 0) return !active.canHold(batch.lastOffset);
    const waitedMs = this.timeWaitedForRoll(active, batch.maxTimestamp);
    return active.size > config.segmentBytes - batch.size ||
      waitedMs > maxSegmentMs(config) - active.rollJitterMs ||
      active.indexes.isFull || !active.canHold(batch.lastOffset) ||
      // Reads use the first batch to determine whether the whole segment is encrypted.
      active.isEncrypted !== batch.isEncrypted;
  }

  /** Returns the segment's age in record time, or in wall-clock time if it has no timestamp. */
  private timeWaitedForRoll(segment: Segment, timestamp: number): number {
    const { firstBatchTimestamp } = segment;
    return firstBatchTimestamp >= 0
      ? timestamp - firstBatchTimestamp
      : this.environment.clock.now() - segment.createdMs;
  }

  /** Closes the active segment and starts a new one at `baseOffset`. */
  roll(baseOffset: number): void {
    this.active.finalize();
    this.add(this.newSegment(baseOffset).create());
  }

  /** Returns the index of the last segment whose base offset is at most `offset`. */
  private floor(offset: number): number {
    let low = 0;
    let high = this.segments.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.segments[middle].baseOffset <= offset) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /**
   * Returns up to `bytesMax` bytes, from the batch that contains `offset` (or the next batch) to
   * `upperOffset` (exclusive), or null if there are none. A first batch larger than `bytesMax` is
   * returned in full if `minOneBatch` is true, and not at all otherwise.
   */
  slice(
    offset: number,
    bytesMax: number,
    upperOffset: number,
    logEndOffset: number,
    minOneBatch: boolean,
  ): LogSlice | null {
    for (let i = this.floor(offset); i < this.segments.length; i++) {
      const segment = this.segments[i];
      const { integrity } = segment;
      const nextBase = this.segments[i + 1]?.baseOffset ?? logEndOffset;
      const from = Math.max(offset, segment.baseOffset);
      const first = firstBatchFrom(segment, from, nextBase, this.contiguousFrom);
      if (first === null) continue;
      let limit = upperOffset >= nextBase
        ? segment.size
        : translateOffset(segment, upperOffset)?.position ?? segment.size;
      for (const { position } of integrity.damage) {
        if (position > first.position) limit = Math.min(limit, position);
      }
      if (bytesMax < 0) {
        throw new KafkaError("UNKNOWN_SERVER_ERROR", `Invalid max size ${bytesMax} for log read`);
      }
      if (!minOneBatch && bytesMax < first.size) return null;
      const requestedBytes = Math.max(bytesMax, first.size);
      const length = Math.min(requestedBytes, limit - first.position);
      const continues = upperOffset > nextBase;
      if (length <= 0) return null;
      if (this.owner !== null && isUnchecked(segment, first.position, length)) {
        verifyUnchecked(segment, first, length, this.expectedBatches(nextBase));
      }
      return new LogSlice(segment, first.position, length, continues, this.fail);
    }
    return null;
  }

  /** Returns the aborted transactions that may overlap a slice that was read from `offset`. */
  collectAbortedTransactions(
    slice: LogSlice,
    offset: number,
    logEndOffset: number,
  ): AbortedTransaction[] {
    const at = this.floor(slice.segment.baseOffset);
    // The segment has since been deleted, so the slice returns no records either.
    if (this.segments[at] !== slice.segment) return [];
    if (slice.segment === this.active && this.hasNoAborts(slice.segment)) return [];
    const upperOffset = slice.segment.indexes.upperBoundOffset(
      slice.position + slice.byteLength,
    ) ?? this.segments[at + 1]?.baseOffset ?? logEndOffset;
    return this.abortedBetween(offset, upperOffset, at);
  }

  private hasNoAborts(segment: Segment): boolean {
    try {
      return !segment.integrity.needsTransactions && segment.transactionIndex.count === 0;
    } catch (error) {
      throw this.transactionIndexError(segment, error);
    }
  }

  /** Returns the aborted transactions that overlap the range from `offset` to `upperOffset`. */
  abortedBetween(
    offset: number,
    upperOffset: number,
    at = this.floor(offset),
  ): AbortedTransaction[] {
    const found: AbortedTransaction[] = [];
    for (; at < this.segments.length; at++) {
      const segment = this.segments[at];
      const { transactionIndex, integrity } = segment;
      if (integrity.needsTransactions) {
        throw new DamagedReadError(`${transactionIndex.path} is corrupt`, integrity.isLost);
      }
      try {
        if (transactionIndex.collect(offset, upperOffset, found)) break;
      } catch (error) {
        throw this.transactionIndexError(segment, error);
      }
    }
    return found;
  }

  /** Converts an error of a transaction index, and has the index rebuilt if it is corrupt. */
  transactionIndexError({ integrity }: Segment, error: unknown): unknown {
    if (!(error instanceof CorruptIndexError) || this.owner === null) return error;
    integrity.setNeedsTransactions(true);
    this.owner.onSuspect();
    return new DamagedReadError(error.message);
  }

  /** Returns the first record at or after both `timestamp` and `startOffset`, or null. */
  findByTimestamp(
    timestamp: number,
    startOffset: number,
    search?: BatchSearch,
  ): TimestampedOffset | null {
    for (const segment of this.segments) {
      requireIntact(segment);
      if (segment.indexes.largestTime.timestamp < timestamp) continue;
      // Kafka stops at this segment, even if its matches are all below the log start offset.
      const found = findByTimestamp(
        segment,
        timestamp,
        startOffset,
        this.environment.cipher,
        search,
      );
      if (found !== null) return found;
    }
    return null;
  }

  /** Returns the first record with the largest timestamp, or null if there is none. */
  findMaxTimestamp(search?: BatchSearch): TimestampedOffset | null {
    let best = this.segments[0];
    for (const segment of this.segments) {
      requireIntact(segment);
      const isLater = segment.indexes.largestTime.timestamp > best.indexes.largestTime.timestamp;
      if (isLater) best = segment;
    }
    return findMaxTimestamp(best, this.environment.cipher, search);
  }

  /**
   * Deletes up to `segmentsMax` segments that are entirely below `offset`, but never the active
   * segment. Returns whether more remain.
   */
  deleteBefore(offset: number, segmentsMax: number): boolean {
    const isBefore = () => this.segments.length > 1 && this.segments[1].baseOffset <= offset;
    for (let i = 0; i < segmentsMax && isBefore(); i++) this.delete(this.segments.shift()!);
    return isBefore();
  }

  /**
   * Replaces adjacent segments with their compacted form: the fsynced `.cleaned` files that have
   * the first segment's base offset. After a crash at any point, `completeSwaps` restores either
   * the old or the new state. Deletes the `.cleaned` files and returns false if one of the segments
   * was deleted, or the log is damaged or no longer compacted.
   */
  replace(replaced: readonly Segment[]): boolean {
    const { files } = this.environment;
    const { closed } = this;
    const [{ baseOffset }] = replaced;
    const at = closed.indexOf(replaced[0]);
    const areAllPresent = at >= 0 && replaced.every((segment, i) => segment === closed[at + i]);
    const isDamaged = this.segments.some(({ integrity }) => integrity.needsRepair);
    if (!areAllPresent || !this.config.compact || this.config.suspendsCompaction || isDamaged) {
      const paths = segmentPaths(this.directory, baseOffset, CLEANED_SUFFIX);
      for (const path of paths) files.remove(path);
      return false;
    }
    // In this order, the inventory is written only once.
    this.allowGapsBefore(this.segments[at + replaced.length].baseOffset);
    this.owner?.invalidate();
    this.renameSegment(baseOffset, CLEANED_SUFFIX, SWAP_SUFFIX);
    for (const segment of replaced) this.delete(segment);
    this.renameSegment(baseOffset, SWAP_SUFFIX, "");
    this.segments.splice(at, replaced.length, this.newSegment(baseOffset).open());
    return true;
  }

  /**
   * Replaces a closed segment with the fsynced ones that a repair has written with `suffix`. Its log
   * file is replaced last and atomically, so a crash leaves all records, and at worst no indexes.
   */
  replaceRepaired(old: Segment, baseOffsets: readonly number[], suffix: string): Segment[] {
    const { files } = this.environment;
    this.owner?.invalidate();
    old.close();
    for (const path of old.paths.slice(1)) files.remove(path);
    for (const baseOffset of baseOffsets.toReversed()) this.renameSegment(baseOffset, suffix, "");
    const repaired = baseOffsets.map((baseOffset) => this.newSegment(baseOffset).open());
    this.segments.splice(this.segments.indexOf(old), 1, ...repaired);
    return repaired;
  }

  private renameSegment(baseOffset: number, from: string, to: string): void {
    const { files } = this.environment;
    const targets = segmentPaths(this.directory, baseOffset, to);
    const [log, index, timeIndex, transactionIndex] = segmentPaths(
      this.directory,
      baseOffset,
      from,
    );
    // Rename the log file first: recovery uses it to decide which segments a swap replaces.
    [log, index, timeIndex].forEach((path, i) => files.rename(path, targets[i]));
    if (files.exists(transactionIndex)) files.rename(transactionIndex, targets[3]);
  }

  /** Deletes all but the first `count` segments, newest first so that a crash leaves no gap. */
  deleteAfter(count: number): void {
    while (this.segments.length > count) this.delete(this.segments.pop()!);
  }

  /** Performs the reads of `truncateTo`, so that a `NonblockingRead` can load their pages first. */
  prepareTruncation(offset: number): void {
    const segment = this.segments[this.floor(offset)];
    const { suspicion } = segment.integrity;
    if (suspicion !== null) throw new DamagedReadError(suspicion);
    const position = translateOffset(segment, offset)?.position ?? segment.size;
    try {
      segment.transactionIndex.countBefore(offset);
    } catch (error) {
      throw this.transactionIndexError(segment, error);
    }
    segment.indexes.prepareTruncation(offset, position);
  }

  /**
   * Removes the batch that contains `offset` and all later batches. Its segment becomes the active
   * segment. `offset` must not be below the first segment.
   */
  truncateTo(offset: number): void {
    this.deleteAfter(this.floor(offset) + 1);
    const { active } = this;
    const first = translateOffset(active, offset);
    let position = first?.position ?? active.size;
    this.owner?.invalidate();
    if (first !== null && first.baseOffset < offset) {
      // The damaged records below the offset must still be repaired.
      if (active.integrity.damageAt(offset) !== undefined) position += first.size;
      else this.allowGapsBefore(offset);
    }
    active.truncate(position, offset);
    if (position === 0) active.createdMs = this.environment.clock.now();
  }

  /**
   * Deletes all segments, newest first, and starts an empty one at `offset`. Its files are created
   * first, so running out of file descriptors leaves the log unchanged.
   */
  restartAt(offset: number): void {
    this.newSegment(offset, CLEANED_SUFFIX).create(0);
    for (const segment of [...this.segments].reverse()) this.delete(segment);
    this.renameSegment(offset, CLEANED_SUFFIX, "");
    this.segments.splice(0, Infinity, this.newSegment(offset).open());
    if (this.owner !== null) this.contiguousFrom = offset;
  }

  /** Renames a segment's files immediately and removes them after `file.delete.delay.ms`. */
  private delete(segment: Segment): void {
    const { files, clock, scheduleRemoval } = this.environment;
    this.owner?.invalidate({ deletes: segment });
    segment.retire();
    for (const path of segment.paths) {
      if (files.exists(path)) files.rename(path, path + DELETED_SUFFIX);
    }
    const remove = () => {
      this.pendingDeletions = this.pendingDeletions.filter((each) => each.segment !== segment);
      segment.close();
      for (const path of segment.paths) {
        files.removeInBackground(path + DELETED_SUFFIX).catch(this.fail);
      }
    };
    const delayMs = this.config.fileDeleteDelayMs;
    const timer = scheduleRemoval?.(this.directory, delayMs, remove) ??
      clock.schedule(delayMs, remove);
    this.pendingDeletions = [...this.pendingDeletions, { segment, timer }];
  }

  /** Updates paths after the directory has been renamed. Reads in progress continue. */
  movedTo(directory: string): void {
    this.directory = directory;
    for (const segment of this.segments) segment.movedTo(directory);
    for (const { segment } of this.pendingDeletions) segment.movedTo(directory);
  }

  /** Called before the directory is renamed for removal. */
  retire(): void {
    for (const segment of this.segments) segment.retire();
  }

  /** Releases all files and memory without writing. */
  close(): void {
    this.closePendingDeletions();
    for (const segment of this.segments) segment.close();
  }

  /** Closes the segments that are pending deletion. The next startup removes their files. */
  private closePendingDeletions(): void {
    for (const { segment, timer } of this.pendingDeletions) {
      timer.cancel();
      segment.close();
    }
    this.pendingDeletions = [];
  }
}
