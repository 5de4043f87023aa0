/**
 * The producer snapshots in a log's folder, one where each segment begins and one at the log's end: from
 * the newest on, the log itself tells what has come since.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MalformedFileError } from "../text_formats.ts";
import {
  type ProducerSnapshotEntry,
  readProducerSnapshot,
  writeProducerSnapshot,
} from "./producer_snapshot.ts";
import { DELETED_SUFFIX, offsetFileName, PRODUCER_SNAPSHOT_SUFFIX } from "../segment/file_names.ts";

/** What the log knew of its producers at an offset. */
export interface ProducerSnapshot {
  readonly offset: number;
  readonly entries: readonly ProducerSnapshotEntry[];
}

export class ProducerSnapshots {
  /** Ascending. */
  private offsets: number[];

  constructor(private readonly files: FileSystem, public directory: string, offsets?: number[]) {
    this.offsets = offsets ?? files.list(directory)
      .filter(({ name }) => /^\d{20}\.snapshot$/.test(name))
      .map(({ name }) => Number(name.slice(0, 20)))
      .sort((a, b) => a - b);
  }

  private path(offset: number): string {
    return joinPath(this.directory, offsetFileName(offset, PRODUCER_SNAPSHOT_SUFFIX));
  }

  /** The offset of the newest, or 0. */
  get latestOffset(): number {
    return this.offsets.at(-1) ?? 0;
  }

  write({ offset, entries }: ProducerSnapshot): void {
    writeProducerSnapshot(this.files, this.path(offset), entries);
    this.offsets.push(offset);
  }

  /** The newest at `offset` or before that can be read, and lies behind the log's start; or null. */
  readBefore(offset: number, logStartOffset: number): ProducerSnapshot | null {
    for (const known of this.offsets.toReversed()) {
      if (known > offset || known <= logStartOffset) continue;
      try {
        return { offset: known, entries: readProducerSnapshot(this.files, this.path(known)) };
      } catch (error) {
        if (!(error instanceof MalformedFileError)) throw error; // An older one does as well.
      }
    }
    return null;
  }

  /** Removes all but those that `isKept` says. */
  keep(isKept: (offset: number) => boolean): void {
    for (const offset of this.offsets) if (!isKept(offset)) this.files.remove(this.path(offset));
    this.offsets = this.offsets.filter(isKept);
  }

  /** Removes those of segments that are gone, off the event loop; `onFailure` is told what fails. */
  removeBefore(offset: number, onFailure: (error: unknown) => void): void {
    const count = this.offsets.findIndex((known) => known >= offset);
    for (const known of this.offsets.splice(0, count < 0 ? Infinity : count)) {
      const deleted = this.path(known) + DELETED_SUFFIX;
      if (!this.files.exists(this.path(known))) continue;
      this.files.rename(this.path(known), deleted);
      this.files.removeInBackground(deleted).catch(onFailure);
    }
  }
}
