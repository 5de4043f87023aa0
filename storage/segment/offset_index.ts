/**
 * The sparse offset index of a segment (`.index`). Each entry is two int32 values, both ascending:
 * an offset relative to the base offset, and a position in the log file.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { type EntryFormat, IndexEntries } from "./index_entries.ts";
import { IndexPageCache } from "./index_page_cache.ts";

export const OFFSET_ENTRY_BYTES = 8;

export interface OffsetPosition {
  readonly offset: number;
  readonly position: number;
}

const OFFSET_ENTRIES: EntryFormat = {
  bytes: OFFSET_ENTRY_BYTES,
  problem(entries) {
    // The first batch has no entry.
    let offset = -1;
    let position = 0;
    for (let at = 0; at < entries.byteLength; at += OFFSET_ENTRY_BYTES) {
      const entryOffset = entries.getInt32(at);
      const entryPosition = entries.getInt32(at + 4);
      if (entryOffset <= offset || entryPosition <= position) {
        return `relative offset ${entryOffset} is at position ${entryPosition}`;
      }
      offset = entryOffset;
      position = entryPosition;
    }
    return null;
  },
};

/** Lookups throw `CorruptIndexError` if they find entries that are out of order. */
export class OffsetIndex extends IndexEntries {
  constructor(
    files: FileSystem,
    path: string,
    private readonly baseOffset: number,
    private readonly bytesMax: number,
    pages: IndexPageCache = new IndexPageCache(),
  ) {
    super(files, path, pages, OFFSET_ENTRIES);
  }

  get isFull(): boolean {
    return this.count >= Math.floor(this.bytesMax / OFFSET_ENTRY_BYTES);
  }

  /** The last entry, or the start of the segment if the index is empty. */
  get last(): OffsetPosition {
    return this.entryBefore(this.count);
  }

  /** Returns the entry before `index`, or the start of the segment if `index` is 0. */
  private entryBefore(index: number): OffsetPosition {
    const { baseOffset } = this;
    if (index === 0) return { offset: baseOffset, position: 0 };
    return this.read(index - 1, (entries, at) => ({
      offset: baseOffset + entries.getInt32(at),
      position: entries.getInt32(at + 4),
    }));
  }

  append(offset: number, position: number): void {
    const at = this.addEntry();
    this.added.setInt32(at, offset - this.baseOffset);
    this.added.setInt32(at + 4, position);
  }

  /** Returns the last entry at or before `offset`, or the start of the segment if there is none. */
  lookup(offset: number): OffsetPosition {
    const relative = offset - this.baseOffset;
    return this.entryBefore(this.countWhile((entries, at) => entries.getInt32(at) <= relative));
  }

  /** Returns the offset of the first entry at or after `position`, or null if there is none. */
  upperBoundOffset(position: number): number | null {
    const before = this.countWhile((entries, at) => entries.getInt32(at + 4) < position);
    return before === this.count ? null : this.entryBefore(before + 1).offset;
  }

  /** Returns the position of the last entry at or before `position`, or 0 if there is none. */
  floorPosition(position: number): number {
    return this.entryBefore(
      this.countWhile((entries, at) => entries.getInt32(at + 4) <= position),
    ).position;
  }

  /** Removes all entries at or after `offset`. */
  truncateTo(offset: number): void {
    const relative = offset - this.baseOffset;
    this.truncate(this.countWhile((entries, at) => entries.getInt32(at) < relative));
  }
}
