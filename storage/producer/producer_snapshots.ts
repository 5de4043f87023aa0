/**
 * The producer snapshots in a partition directory: one at the base offset of each segment and one
 * at the log end offset. State after the latest snapshot is rebuilt by replaying the log.
 */
import { errorCodeOf, type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MalformedFileError } from "../text_formats.ts";
import {
  type ProducerSnapshotEntry,
  readProducerSnapshot,
  writeProducerSnapshot,
} from "./producer_snapshot.ts";
import { DELETED_SUFFIX, offsetFileName, PRODUCER_SNAPSHOT_SUFFIX } from "../segment/file_names.ts";

/** The producer state as of an offset. */
export interface ProducerSnapshot {
  readonly offset: number;
  readonly entries: readonly ProducerSnapshotEntry[];
}

/** Returns the offsets of the snapshots among these file names, ascending. */
export function snapshotOffsetsAmong(names: Iterable<string>): number[] {
  return [...names].filter((name) => /^\d{20}\.snapshot$/.test(name))
    .map((name) => Number(name.slice(0, 20)))
    .sort((a, b) => a - b);
}

export class ProducerSnapshots {
  /** Ascending. */
  private offsets: number[];

  constructor(private readonly files: FileSystem, public directory: string, offsets?: number[]) {
    this.offsets = offsets ?? snapshotOffsetsAmong(files.list(directory).map(({ name }) => name));
  }

  private path(offset: number): string {
    return joinPath(this.directory, offsetFileName(offset, PRODUCER_SNAPSHOT_SUFFIX));
  }

  /** The offset of the latest snapshot, or 0 if there is none. */
  get latestOffset(): number {
    return this.offsets.at(-1) ?? 0;
  }

  get count(): number {
    return this.offsets.length;
  }

  write({ offset, entries }: ProducerSnapshot): void {
    writeProducerSnapshot(this.files, this.path(offset), entries);
    this.offsets.push(offset);
  }

  /** Returns the latest readable snapshot above `logStartOffset` and at most `offset`, or null. */
  readBefore(offset: number, logStartOffset: number): ProducerSnapshot | null {
    for (const candidate of this.offsets.toReversed()) {
      if (candidate > offset || candidate <= logStartOffset) continue;
      try {
        return {
          offset: candidate,
          entries: readProducerSnapshot(this.files, this.path(candidate)),
        };
      } catch (error) {
        // An older snapshot replaces one that is corrupt, missing or on a bad sector.
        const isUnreadable = ["ENOENT", "EIO"].includes(errorCodeOf(error));
        if (!isUnreadable && !(error instanceof MalformedFileError)) throw error;
      }
    }
    return null;
  }

  /** Deletes the snapshots for which `isRetained` returns false. */
  retain(isRetained: (offset: number) => boolean): void {
    for (const offset of this.offsets) {
      if (!isRetained(offset)) this.files.remove(this.path(offset));
    }
    this.offsets = this.offsets.filter(isRetained);
  }

  /** Deletes the snapshots below `offset` in the background, reporting errors to `onFailure`. */
  removeBefore(offset: number, onFailure: (error: unknown) => void): void {
    const count = this.offsets.findIndex((candidate) => candidate >= offset);
    for (const candidate of this.offsets.splice(0, count < 0 ? Infinity : count)) {
      const deleted = this.path(candidate) + DELETED_SUFFIX;
      if (!this.files.exists(this.path(candidate))) continue;
      this.files.rename(this.path(candidate), deleted);
      this.files.removeInBackground(deleted).catch(onFailure);
    }
  }
}
