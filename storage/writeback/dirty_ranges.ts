/**
 * The bytes of append-only files that may not be on disk yet. This is an upper bound, because the
 * kernel also writes pages back without telling the process.
 *
 * Only whole pages count. The last, partial page of a file is never written back, because the next
 * append could have to wait for that.
 */
import { ChurnMap } from "../../lib/collections/churn_map.ts";

const PAGE_BYTES = 4096;

/** The kernel caches a file in aligned groups of pages (folios) of up to this size. */
const FOLIO_BYTES_MAX = 2 << 20;

/** A file may collect this much before it counts as backlog, so that writes to disk stay large. */
export const SMALL_RANGE_BYTES_MAX = 1 << 20;

/** The dirty part of a file. A truncation replaces the object. */
export interface DirtyRange<File> {
  readonly file: File;
  start: number;
  end: number;
}

function alignDown(position: number, alignment: number): number {
  return position - position % alignment;
}

export function lengthOf({ start, end }: DirtyRange<unknown>): number {
  return end - start;
}

/**
 * Returns where a write of about `bytesMax` from the start of the range ends. The longer the range,
 * the larger the folios that it may have, and the further the write stays from the last one.
 */
export function writeEnd(range: DirtyRange<unknown>, bytesMax: number): number {
  const length = Math.min(lengthOf(range), bytesMax);
  const alignment = Math.min(2 ** Math.floor(Math.log2(length / 2)), FOLIO_BYTES_MAX);
  const end = alignDown(range.start + length, Math.max(alignment, PAGE_BYTES));
  return Math.max(end, range.start + PAGE_BYTES);
}

export class DirtyRanges<File extends object> {
  private readonly ranges = new ChurnMap<File, DirtyRange<File>>();
  /** The total length of the ranges. */
  bytes = 0;
  /** Like `bytes`, without the first `SMALL_RANGE_BYTES_MAX` of each range. */
  backlogBytes = 0;

  of(file: File): DirtyRange<File> | undefined {
    return this.ranges.get(file);
  }

  /** Records an append from `start` to `end`. */
  add(file: File, start: number, end: number): void {
    const first = alignDown(start, PAGE_BYTES);
    const last = alignDown(end, PAGE_BYTES);
    if (first === last) return;
    let range = this.ranges.get(file);
    if (range === undefined) this.ranges.set(file, range = { file, start: first, end: first });
    this.resize(range, range.start, last);
  }

  /** Records that the range is on disk up to `end`. Ignored if the file was truncated since. */
  markClean(range: DirtyRange<File>, end: number): void {
    if (this.ranges.get(range.file) !== range || end <= range.start) return;
    this.resize(range, Math.min(end, range.end), range.end);
  }

  /** Drops the file's bytes from `size` on. */
  truncate(file: File, size: number): void {
    const range = this.ranges.get(file);
    if (range === undefined) return;
    const { start, end } = range;
    this.resize(range, start, start);
    if (size > start) this.add(file, start, Math.min(size, end));
  }

  /** Returns the ranges of more than `bytes`, longest first. */
  longerThan(bytes: number): DirtyRange<File>[] {
    return this.ranges.values().filter((range) => lengthOf(range) > bytes)
      .sort((a, b) => lengthOf(b) - lengthOf(a));
  }

  private resize(range: DirtyRange<File>, start: number, end: number): void {
    const before = lengthOf(range);
    const after = end - start;
    this.bytes += after - before;
    this.backlogBytes += Math.max(after, SMALL_RANGE_BYTES_MAX) -
      Math.max(before, SMALL_RANGE_BYTES_MAX);
    range.start = start;
    range.end = end;
    if (after === 0) this.ranges.delete(range.file);
  }
}
