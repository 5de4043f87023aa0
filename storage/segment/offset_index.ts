/**
 * The sparse offset index of a segment (`.index`): pairs of int32, offset relative to the segment's
 * base and position in its log file, ascending.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { type EntryKind, IndexEntries } from "./index_entries.ts";
import { IndexPages } from "./index_pages.ts";

export const OFFSET_ENTRY_BYTES = 8;

export interface OffsetPosition {
  readonly offset: number;
  readonly position: number;
}

const OFFSET_ENTRIES: EntryKind = {
  bytes: OFFSET_ENTRY_BYTES,
  fault(entries) {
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

/** Look-ups throw `CorruptIndexError` where they meet entries that do not ascend. */
export class OffsetIndex extends IndexEntries {
  constructor(
    files: FileSystem,
    path: string,
    private readonly baseOffset: number,
    private readonly bytesMax: number,
    pages: IndexPages = new IndexPages(),
  ) {
    super(files, path, pages, OFFSET_ENTRIES);
  }

  get isFull(): boolean {
    return this.count >= Math.floor(this.bytesMax / OFFSET_ENTRY_BYTES);
  }

  /** The last entry; the segment's beginning where there is none. */
  get last(): OffsetPosition {
    return this.entryBefore(this.count);
  }

  /** The entry before the one with this index; the segment's beginning for the first. */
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

  /** The last entry at or before `offset`; the segment's beginning where there is none. */
  lookup(offset: number): OffsetPosition {
    const relative = offset - this.baseOffset;
    return this.entryBefore(this.countWhile((entries, at) => entries.getInt32(at) <= relative));
  }

  /** The offset of the first entry at or after `position`, or null. */
  upperBoundOffset(position: number): number | null {
    const before = this.countWhile((entries, at) => entries.getInt32(at + 4) < position);
    return before === this.count ? null : this.entryBefore(before + 1).offset;
  }

  /** The position of the last entry at or before `position`; 0 where there is none. */
  floorPosition(position: number): number {
    return this.entryBefore(
      this.countWhile((entries, at) => entries.getInt32(at + 4) <= position),
    ).position;
  }

  /** Forgets all entries at or after `offset`. */
  truncateTo(offset: number): void {
    const relative = offset - this.baseOffset;
    this.truncate(this.countWhile((entries, at) => entries.getInt32(at) < relative));
  }
}
