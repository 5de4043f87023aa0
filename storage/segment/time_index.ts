/**
 * The sparse time index of a segment (`.timeindex`). Each entry is an int64 timestamp and an int32
 * relative offset, both ascending. The timestamp is the largest one up to that offset.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { getInt64, setInt64 } from "../../protocol/records/batch.ts";
import { type EntryFormat, IndexEntries } from "./index_entries.ts";
import { IndexPageCache } from "./index_page_cache.ts";

export const TIME_ENTRY_BYTES = 12;

export interface TimestampOffset {
  /** Unix time in milliseconds, or -1 for none. */
  readonly timestamp: number;
  readonly offset: number;
}

const TIME_ENTRIES: EntryFormat = {
  bytes: TIME_ENTRY_BYTES,
  problem(entries) {
    let timestamp = -1;
    let offset = 0;
    for (let at = 0; at < entries.byteLength; at += TIME_ENTRY_BYTES) {
      const entryTimestamp = getInt64(entries, at);
      const entryOffset = entries.getInt32(at + 8);
      if (entryTimestamp <= timestamp || entryOffset < offset) {
        return `relative offset ${entryOffset} has timestamp ${entryTimestamp}`;
      }
      timestamp = entryTimestamp;
      offset = entryOffset;
    }
    return null;
  },
};

/** Lookups throw `CorruptIndexError` if they find entries that are out of order. */
export class TimeIndex extends IndexEntries {
  constructor(
    files: FileSystem,
    path: string,
    private readonly baseOffset: number,
    private readonly bytesMax: number,
    pages: IndexPageCache = new IndexPageCache(),
  ) {
    super(files, path, pages, TIME_ENTRIES);
  }

  /** The last slot is reserved for the segment's max timestamp. */
  get isFull(): boolean {
    return this.count >= Math.floor(this.bytesMax / TIME_ENTRY_BYTES) - 1;
  }

  /** The last entry, or an entry with timestamp -1 if the index is empty. */
  get last(): TimestampOffset {
    return this.entryBefore(this.count);
  }

  private entryBefore(index: number): TimestampOffset {
    const { baseOffset } = this;
    if (index === 0) return { timestamp: -1, offset: baseOffset };
    return this.read(index - 1, (entries, at) => ({
      timestamp: getInt64(entries, at),
      offset: baseOffset + entries.getInt32(at + 8),
    }));
  }

  /** Adds an entry if its timestamp is larger than the last entry's. */
  maybeAppend(timestamp: number, offset: number): void {
    if (timestamp <= this.last.timestamp) return;
    const at = this.addEntry();
    setInt64(this.added, at, timestamp);
    this.added.setInt32(at + 8, offset - this.baseOffset);
  }

  /**
   * Returns the last entry at or before `timestamp`, or the start of the segment if there is none.
   */
  lookup(timestamp: number): TimestampOffset {
    return this.entryBefore(this.countWhile((entries, at) => getInt64(entries, at) <= timestamp));
  }

  /** Returns the last entry before `offset`, or the start of the segment if there is none. */
  lastBefore(offset: number): TimestampOffset {
    return this.entryBefore(this.countBefore(offset));
  }

  /** Removes all entries at or after `offset`. */
  truncateTo(offset: number): void {
    this.truncate(this.countBefore(offset));
  }

  private countBefore(offset: number): number {
    const relative = offset - this.baseOffset;
    return this.countWhile((entries, at) => entries.getInt32(at + 8) < relative);
  }
}
