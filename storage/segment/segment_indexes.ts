/**
 * The offset and the time index of a segment: what an append notes in them, and what they are asked.
 *
 * A start does not read the indexes of closed segments. Each is checked when it is first used, and
 * wherever one turns out to be wrong both are built anew from the segment's batches: a wrong offset
 * index leads readers astray, a wrong time index hides records from those who ask by time. (Kafka
 * checks nothing but that the files are there.)
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { CorruptIndexError } from "./index_entries.ts";
import type { OpenFiles } from "./open_files.ts";
import { OffsetIndex, type OffsetPosition } from "./offset_index.ts";
import { type BatchBytes, scanBatches } from "./segment_scan.ts";
import { TimeIndex, type TimestampOffset } from "./time_index.ts";

export interface SegmentIndexOptions {
  readonly files: FileSystem;
  readonly openFiles: OpenFiles;
  readonly baseOffset: number;
  readonly indexIntervalBytes: number;
  readonly indexBytesMax: number;
  /** Told in words when indexes were wrong and are built anew. */
  readonly report?: (message: string) => void;
}

/** What indexes are checked with, and built from. */
export interface IndexedBatches extends BatchBytes {
  /** The largest timestamp of the first batch; -1 for none. */
  readonly firstBatchTimestamp: number;
}

/** What whoever runs the node is told when the indexes of a segment are built anew. */
export function describeRebuild({ message }: CorruptIndexError, baseOffset: number): string {
  return `${message}: building the indexes of segment ${baseOffset} anew`;
}

export class SegmentIndexes {
  readonly offsets: OffsetIndex;
  readonly times: TimeIndex;
  /** Bytes appended since the last entry. */
  private bytesSinceEntry = 0;
  /** Largest timestamp and the last offset of its batch; read from the index when asked. */
  private largest: TimestampOffset | null = null;
  /** What `largest` was when it was last brought to the index. */
  private indexedTime: TimestampOffset | null = null;
  /** All offsets of the segment are below it. */
  private offsetLimit = Infinity;
  /** Whether what the files hold is yet to be checked. */
  private offsetsUnchecked = false;
  private timesUnchecked = false;

  constructor(
    private readonly batches: IndexedBatches,
    private readonly options: SegmentIndexOptions,
    [, offsetPath, timePath]: readonly string[],
  ) {
    const { files, baseOffset, indexBytesMax, openFiles: { indexPages } } = options;
    this.offsets = new OffsetIndex(files, offsetPath, baseOffset, indexBytesMax, indexPages);
    this.times = new TimeIndex(files, timePath, baseOffset, indexBytesMax, indexPages);
  }

  /** Checks the sizes of the files, without reading them. Throws `CorruptIndexError`. */
  checkFiles(): void {
    this.offsets.checkFile();
    this.times.checkFile();
  }

  /** Has the files checked before they are used; all offsets of the segment are below `offsetLimit`. */
  distrust(offsetLimit: number): void {
    this.offsetLimit = offsetLimit;
    this.offsetsUnchecked = true;
    this.timesUnchecked = true;
  }

  /**
   * Checks what is yet to be checked. Throws `CorruptIndexError`, where everybody else has the indexes
   * built anew.
   */
  check(): void {
    this.checkOffsets();
    this.checkTimes();
    this.requireLargestTime();
  }

  /** The last entry must lie in the segment; that the others come before it is seen when they are read. */
  private checkOffsets(): void {
    if (!this.offsetsUnchecked) return;
    const { path, last: { offset, position }, count } = this.offsets;
    if (count > 0 && (offset >= this.offsetLimit || position >= this.batches.size)) {
      throw new CorruptIndexError(`${path} says that offset ${offset} is at position ${position}`);
    }
    this.offsetsUnchecked = false;
  }

  /** The same; that all entries are missing, or are zeros, is seen only by what the segment holds. */
  private checkTimes(): void {
    if (!this.timesUnchecked) return;
    const { path, last: { timestamp, offset }, count } = this.times;
    if (count > 0 && offset >= this.offsetLimit) {
      throw new CorruptIndexError(`${path} says that offset ${offset} has time ${timestamp}`);
    }
    if (timestamp <= 0) this.requireLargestTime();
    this.timesUnchecked = false;
  }

  private requireLargestTime(): void {
    const { path, last: { timestamp } } = this.times;
    if (this.batches.size === 0 || timestamp >= this.batches.firstBatchTimestamp) return;
    throw new CorruptIndexError(`${path} lacks the largest time of its segment`);
  }

  /** Answers a question to the indexes; where one of them is wrong, after both were built anew. */
  private ask<T>(question: () => T): T {
    try {
      return question();
    } catch (error) {
      if (!(error instanceof CorruptIndexError)) throw error;
      this.rebuild(error);
      return question();
    }
  }

  private rebuild(problem: CorruptIndexError): void {
    const { baseOffset, report } = this.options;
    report?.(describeRebuild(problem, baseOffset));
    this.reset();
    for (const { batch, position } of scanBatches(this.batches, 0)) this.note(batch, position);
    this.persist();
  }

  /** Forgets what the indexes hold, before they are built anew from the log. */
  reset(): void {
    this.offsets.reset();
    this.times.reset();
    this.bytesSinceEntry = 0;
    this.largest = null;
    this.indexedTime = null;
    this.offsetsUnchecked = false;
    this.timesUnchecked = false;
  }

  /** Notes a batch that was appended at `position`. */
  note(batch: BatchView, position: number): void {
    const { recordsMaxTimestamp: timestamp, lastOffset } = batch;
    if (timestamp > this.largestTime.timestamp) this.largest = { timestamp, offset: lastOffset };
    const isDue = this.bytesSinceEntry > this.options.indexIntervalBytes;
    this.bytesSinceEntry = (isDue ? 0 : this.bytesSinceEntry) + batch.size;
    if (isDue) this.addEntries(lastOffset, position);
  }

  private addEntries(offset: number, position: number): void {
    try {
      this.offsets.append(offset, position);
      const { largestTime } = this;
      if (largestTime === this.indexedTime) return;
      this.times.maybeAppend(largestTime.timestamp, largestTime.offset);
      this.indexedTime = largestTime;
    } catch (error) {
      if (!(error instanceof CorruptIndexError)) throw error;
      this.rebuild(error); // The batch is among those that are read for it.
    }
  }

  get isFull(): boolean {
    return this.offsets.isFull || this.times.isFull;
  }

  /** The largest timestamp so far and where; -1 where no record has one. */
  get largestTime(): TimestampOffset {
    return this.largest ??= this.askTimes((times) => times.last);
  }

  private askOffsets<T>(question: (offsets: OffsetIndex) => T): T {
    return this.ask(() => {
      this.checkOffsets();
      return question(this.offsets);
    });
  }

  private askTimes<T>(question: (times: TimeIndex) => T): T {
    return this.ask(() => {
      this.checkTimes();
      return question(this.times);
    });
  }

  /** The last entry at or before `offset`; the segment's beginning where there is none. */
  lookup(offset: number): OffsetPosition {
    return this.askOffsets((offsets) => offsets.lookup(offset));
  }

  /** The last entry; the segment's beginning where there is none. */
  get last(): OffsetPosition {
    return this.askOffsets((offsets) => offsets.last);
  }

  /** The offset of the first entry at or after `position`, or null. */
  upperBoundOffset(position: number): number | null {
    return this.askOffsets((offsets) => offsets.upperBoundOffset(position));
  }

  /** The position of the last entry at or before `position`; 0 where there is none. */
  floorPosition(position: number): number {
    return this.askOffsets((offsets) => offsets.floorPosition(position));
  }

  /** The last entry at or before `timestamp`; the segment's beginning where there is none. */
  lookupTime(timestamp: number): TimestampOffset {
    return this.askTimes((times) => times.lookup(timestamp));
  }

  /** Forgets all entries at or after `offset`, and has `cut` cut the batches there. */
  truncateTo(offset: number, cut: () => void): void {
    const { largestTime } = this;
    this.askOffsets((offsets) => offsets.truncateTo(offset));
    this.askTimes((times) => times.truncateTo(offset));
    cut();
    this.bytesSinceEntry = 0;
    if (largestTime.offset >= offset) this.largest = this.findLargestTime();
  }

  /** The largest timestamp of an open segment: behind the last index entry may be a larger one. */
  private findLargestTime(): TimestampOffset {
    let largest = this.times.last;
    const { position } = this.lookup(largest.offset);
    for (const { batch } of scanBatches(this.batches, position)) {
      const { recordsMaxTimestamp: timestamp, lastOffset: offset } = batch;
      if (timestamp > largest.timestamp) largest = { timestamp, offset };
    }
    return largest;
  }

  /** Brings both to their files and gives up their memory: nothing follows for now. */
  seal(): void {
    this.ask(() => this.persist());
  }

  private persist(): void {
    this.times.maybeAppend(this.largestTime.timestamp, this.largestTime.offset);
    this.offsets.persist();
    this.times.persist();
  }

  /** The files have been moved. */
  movedTo([, offsetPath, timePath]: readonly string[]): void {
    this.offsets.path = offsetPath;
    this.times.path = timePath;
  }
}
