/**
 * The segments of one log, ascending: rolling, looking up, reading ranges, deleting old ones.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { FileSystem } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import type { BatchCipher } from "../encryption/batch_cipher.ts";
import { type LogConfig, maxSegmentMs } from "../log/log_config.ts";
import { LogSlice } from "../log/log_slice.ts";
import type { OpenFiles } from "./open_files.ts";
import { Segment } from "./segment.ts";
import { CLEANED_SUFFIX, DELETED_SUFFIX, segmentPaths, SWAP_SUFFIX } from "./file_names.ts";
import {
  findByTimestamp,
  findMaxTimestamp,
  type TimestampedOffset,
  translateOffset,
} from "./segment_scan.ts";
import type { TailCache } from "./tail_cache.ts";
import type { AbortedTransaction } from "./transaction_index.ts";

/** What segments need of the world. */
export interface SegmentEnvironment {
  readonly files: FileSystem;
  readonly openFiles: OpenFiles;
  readonly clock: Clock;
  readonly random: Random;
  readonly tail: TailCache;
  /** For topics that are encrypted; a log that lacks it has none such. */
  readonly cipher?: BatchCipher;
  /** Told in words what had to be mended while a log was used. */
  readonly report?: (message: string) => void;
}

interface DoomedSegment {
  readonly segment: Segment;
  readonly timer: Timer;
}

export class LogSegments {
  private segments: Segment[] = [];
  /** Segments that were deleted but whose files are still there, and what removes them. */
  private doomed: readonly DoomedSegment[] = [];
  /** Told when the disk fails outside of what the log itself does: later, or for a reader. */
  private onFailure: ((error: unknown) => void) | null = null;

  constructor(
    private readonly environment: SegmentEnvironment,
    public directory: string,
    public config: LogConfig,
  ) {}

  /** The log that these segments are of, once and for all, is told of failures that it does not see. */
  belongTo(onFailure: (error: unknown) => void): void {
    if (this.onFailure !== null) throw new Error(`${this.directory} has its log already`);
    this.onFailure = onFailure;
  }

  private readonly fail = (error: unknown): void => {
    if (this.onFailure === null) throw error;
    this.onFailure(error);
  };

  /** The segments that are not written any more: all but the active one. */
  get closed(): readonly Segment[] {
    return this.segments.slice(0, -1);
  }

  get active(): Segment {
    return this.segments[this.segments.length - 1];
  }

  get first(): Segment {
    return this.segments[0];
  }

  get count(): number {
    return this.segments.length;
  }

  /** The size of all segments, in bytes. */
  get size(): number {
    return this.segments.reduce((sum, { size }) => sum + size, 0);
  }

  get baseOffsets(): number[] {
    return this.segments.map(({ baseOffset }) => baseOffset);
  }

  [Symbol.iterator](): Iterator<Segment> {
    return this.segments[Symbol.iterator]();
  }

  /** A segment of this log that begins at `baseOffset`; neither its files nor the list know it yet. */
  make(baseOffset: number, suffix = ""): Segment {
    const { files, openFiles, tail, clock, random, report } = this.environment;
    const jitterMs = Math.min(this.config.segmentJitterMs, this.config.segmentMs);
    return new Segment({
      files,
      openFiles,
      tail,
      directory: this.directory,
      baseOffset,
      suffix,
      preallocatedBytes: this.config.preallocate ? this.config.segmentBytes : 0,
      indexIntervalBytes: this.config.indexIntervalBytes,
      indexBytesMax: this.config.segmentIndexBytes,
      rollJitterMs: Math.floor(random.fraction() * jitterMs),
      createdMs: clock.now(),
      report,
    });
  }

  /** Takes over the segments that begin at these offsets, ascending, whose files are there. */
  open(baseOffsets: readonly number[]): void {
    this.segments = baseOffsets.map((baseOffset) => this.make(baseOffset).open());
  }

  /** Adds a segment behind the others. */
  add(segment: Segment): Segment {
    this.segments = [...this.segments, segment]; // An array that grows by itself has room for 17.
    return segment;
  }

  /** Whether the batch must not go into the active segment any more (`LogSegment.shouldRoll`). */
  shouldRollFor(batch: BatchView): boolean {
    const { active, config } = this;
    if (active.size === 0) return !active.canHold(batch.lastOffset);
    const waitedMs = this.timeWaited(active, batch.maxTimestamp);
    return active.size > config.segmentBytes - batch.size ||
      waitedMs > maxSegmentMs(config) - active.rollJitterMs ||
      active.indexes.isFull || !active.canHold(batch.lastOffset) ||
      // Readers of a segment know from its first batch whether there is anything to decrypt.
      active.isSealed !== batch.isSealed;
  }

  /** How long the segment has waited: by record time where records have one, else by the clock. */
  private timeWaited(segment: Segment, timestamp: number): number {
    const { firstBatchTimestamp } = segment;
    return firstBatchTimestamp >= 0
      ? timestamp - firstBatchTimestamp
      : this.environment.clock.now() - segment.createdMs;
  }

  /** Closes the active segment and begins the next at `baseOffset`. */
  roll(baseOffset: number): void {
    this.active.seal();
    this.add(this.make(baseOffset).create());
  }

  /** Index of the last segment that begins at or before `offset`. */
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
   * At most `bytesMax` bytes from the batch that holds `offset` (or the next one) on, none of them
   * at or beyond `upperOffset`; null where there are none. A first batch that is larger comes whole
   * with `minOneBatch` and not at all without.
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
      const first = translateOffset(segment, offset);
      if (first === null) continue;
      const nextBase = this.segments[i + 1]?.baseOffset ?? logEndOffset;
      const limit = upperOffset >= nextBase
        ? segment.size
        : translateOffset(segment, upperOffset)?.position ?? segment.size;
      if (bytesMax < 0) throw new KafkaError("UNKNOWN_SERVER_ERROR", `Invalid size ${bytesMax}`);
      if (!minOneBatch && bytesMax < first.size) return null;
      const wanted = Math.max(bytesMax, first.size);
      const length = Math.min(wanted, limit - first.position);
      const continues = upperOffset > nextBase;
      if (length <= 0) return null;
      return new LogSlice(segment, first.position, length, continues, this.fail);
    }
    return null;
  }

  /** The aborted transactions of which records may lie in a slice that was read from `offset` on. */
  abortedIn(slice: LogSlice, offset: number, logEndOffset: number): AbortedTransaction[] {
    const found: AbortedTransaction[] = [];
    let at = this.floor(slice.segment.baseOffset);
    // The segment was deleted since; the reader gets nothing of it either.
    if (this.segments[at] !== slice.segment) return found;
    const upperOffset = slice.segment.indexes.upperBoundOffset(
      slice.position + slice.byteLength,
    ) ?? this.segments[at + 1]?.baseOffset ?? logEndOffset;
    for (; at < this.segments.length; at++) {
      if (this.segments[at].transactionIndex.collect(offset, upperOffset, found)) break;
    }
    return found;
  }

  /** The first record at or after a time, not before `startOffset`; null where there is none. */
  findByTimestamp(timestamp: number, startOffset: number): TimestampedOffset | null {
    for (const segment of this.segments) {
      if (segment.indexes.largestTime.timestamp < timestamp) continue;
      // Kafka looks no further, though what it sees may lie before the log's start.
      const found = findByTimestamp(segment, timestamp, startOffset, this.environment.cipher);
      if (found !== null) return found;
    }
    return null;
  }

  /** The first record with the largest timestamp; null where no record has one. */
  findMaxTimestamp(): TimestampedOffset | null {
    let best = this.segments[0];
    for (const segment of this.segments) {
      const isLater = segment.indexes.largestTime.timestamp > best.indexes.largestTime.timestamp;
      if (isLater) best = segment;
    }
    return findMaxTimestamp(best, this.environment.cipher);
  }

  /**
   * Deletes the first segments that lie wholly before `offset`, at most `segmentsMax`; the active one
   * stays. Returns whether more lie there.
   */
  deleteBefore(offset: number, segmentsMax: number): boolean {
    const isBefore = () => this.segments.length > 1 && this.segments[1].baseOffset <= offset;
    for (let i = 0; i < segmentsMax && isBefore(); i++) this.delete(this.segments.shift()!);
    return isBefore();
  }

  /**
   * Puts what was compacted from some neighbouring segments in their place: the files that have their
   * first base offset and the ending `.cleaned`, which are on the device. A kill at any point leaves
   * what `completeSwaps` makes the old or the new state of. Returns false, and gives those files up,
   * where one of the segments is gone or the log is not compacted any more.
   */
  replace(replaced: readonly Segment[]): boolean {
    const { files } = this.environment;
    const { closed } = this;
    const [{ baseOffset }] = replaced;
    const at = closed.indexOf(replaced[0]);
    const isThere = at >= 0 && replaced.every((segment, i) => segment === closed[at + i]);
    if (!isThere || !this.config.compact) {
      const paths = segmentPaths(this.directory, baseOffset, CLEANED_SUFFIX);
      for (const path of paths) files.remove(path);
      return false;
    }
    this.renameSegment(baseOffset, CLEANED_SUFFIX, SWAP_SUFFIX);
    for (const segment of replaced) this.delete(segment);
    this.renameSegment(baseOffset, SWAP_SUFFIX, "");
    this.segments.splice(at, replaced.length, this.make(baseOffset).open());
    return true;
  }

  private renameSegment(baseOffset: number, from: string, to: string): void {
    const { files } = this.environment;
    const targets = segmentPaths(this.directory, baseOffset, to);
    const [log, index, timeIndex, transactionIndex] = segmentPaths(
      this.directory,
      baseOffset,
      from,
    );
    // The log comes first: without it nothing must be taken for whole, or given up for it.
    [log, index, timeIndex].forEach((path, i) => files.rename(path, targets[i]));
    if (files.exists(transactionIndex)) files.rename(transactionIndex, targets[3]);
  }

  /** Deletes the segments after the first `count`, the last one first: a kill leaves no gap. */
  deleteAfter(count: number): void {
    while (this.segments.length > count) this.delete(this.segments.pop()!);
  }

  /**
   * Cuts the batch that holds `offset`, and what follows it; the segment that it lies in is the active
   * one from now on. `offset` must not lie before the first segment.
   */
  truncateTo(offset: number): void {
    this.deleteAfter(this.floor(offset) + 1);
    const { active } = this;
    const position = translateOffset(active, offset)?.position ?? active.size;
    active.truncate(position, offset);
    if (position === 0) active.createdMs = this.environment.clock.now();
  }

  /**
   * Deletes all segments, the last one first, and begins anew with an empty one at `offset`. Its files are
   * made before: where descriptors are short, nothing has changed.
   */
  restartAt(offset: number): void {
    this.make(offset, CLEANED_SUFFIX).create(0);
    for (const segment of [...this.segments].reverse()) this.delete(segment);
    this.renameSegment(offset, CLEANED_SUFFIX, "");
    this.segments.splice(0, Infinity, this.make(offset).open());
  }

  /** Renames a segment's files at once and removes them after `file.delete.delay.ms`. */
  private delete(segment: Segment): void {
    const { files, clock } = this.environment;
    segment.retire();
    for (const path of segment.paths) {
      if (files.exists(path)) files.rename(path, path + DELETED_SUFFIX);
    }
    const timer = clock.schedule(this.config.fileDeleteDelayMs, () => {
      this.doomed = this.doomed.filter((each) => each.segment !== segment);
      segment.close();
      for (const path of segment.paths) {
        files.removeInBackground(path + DELETED_SUFFIX).catch(this.fail);
      }
    });
    this.doomed = [...this.doomed, { segment, timer }];
  }

  /** The folder has been renamed to this; whoever reads goes on. */
  movedTo(directory: string): void {
    this.directory = directory;
    for (const segment of this.segments) segment.movedTo(directory);
    for (const { segment } of this.doomed) segment.movedTo(directory);
  }

  /** All files are about to be moved out of their place. */
  retire(): void {
    for (const segment of this.segments) segment.retire();
  }

  /** Gives up all files and memory. Writes nothing. */
  close(): void {
    this.closeDoomed();
    for (const segment of this.segments) segment.close();
  }

  /** Lets go of segments whose files the next start removes. */
  private closeDoomed(): void {
    for (const { segment, timer } of this.doomed) {
      timer.cancel();
      segment.close();
    }
    this.doomed = [];
  }
}
