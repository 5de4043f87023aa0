/**
 * The sparse time index of a segment (`.timeindex`): pairs of int64 timestamp and int32 relative
 * offset, both ascending. An entry says: up to this offset no timestamp is larger.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { getInt64, setInt64 } from "../../protocol/records/batch.ts";
import { type EntryKind, IndexEntries } from "./index_entries.ts";
import { IndexPages } from "./index_pages.ts";

export const TIME_ENTRY_BYTES = 12;

export interface TimestampOffset {
  /** Milliseconds since 1970; -1 for none. */
  readonly timestamp: number;
  readonly offset: number;
}

const TIME_ENTRIES: EntryKind = {
  bytes: TIME_ENTRY_BYTES,
  fault(entries) {
    let timestamp = -1;
    let offset = 0;
    for (let at = 0; at < entries.byteLength; at += TIME_ENTRY_BYTES) {
      const entryTimestamp = getInt64(entries, at);
      const entryOffset = entries.getInt32(at + 8);
      if (entryTimestamp <= timestamp || entryOffset < offset) {
        return `relative offset ${entryOffset} has time ${entryTimestamp}`;
      }
      timestamp = entryTimestamp;
      offset = entryOffset;
    }
    return null;
  },
};

/** Look-ups throw `CorruptIndexError` where they meet entries that do not ascend. */
export class TimeIndex extends IndexEntries {
  constructor(
    files: FileSystem,
    path: string,
    private readonly baseOffset: number,
    private readonly bytesMax: number,
    pages: IndexPages = new IndexPages(),
  ) {
    super(files, path, pages, TIME_ENTRIES);
  }

  /** One entry less than fits: the last place is kept for the segment's largest timestamp. */
  get isFull(): boolean {
    return this.count >= Math.floor(this.bytesMax / TIME_ENTRY_BYTES) - 1;
  }

  /** The last entry; one without a timestamp where there is none. */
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

  /** Adds an entry where its timestamp is larger than the last one. */
  maybeAppend(timestamp: number, offset: number): void {
    if (timestamp <= this.last.timestamp) return;
    const at = this.addEntry();
    setInt64(this.added, at, timestamp);
    this.added.setInt32(at + 8, offset - this.baseOffset);
  }

  /** The last entry at or before `timestamp`; the segment's beginning where there is none. */
  lookup(timestamp: number): TimestampOffset {
    return this.entryBefore(this.countWhile((entries, at) => getInt64(entries, at) <= timestamp));
  }

  /** Forgets all entries at or after `offset`. */
  truncateTo(offset: number): void {
    const relative = offset - this.baseOffset;
    this.truncate(this.countWhile((entries, at) => entries.getInt32(at + 8) < relative));
  }
}
