/**
 * What a node's metadata begins from: the newest snapshot that can be read, and the log after it.
 * Where neither snapshots nor log hold every decision any more, there is no start: it would be one
 * without topics that exist.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MalformedFileError } from "../../storage/text_formats.ts";
import { type CheckedLog, checkLog, segmentOffsets } from "./log_check.ts";
import {
  listSnapshots,
  readSnapshot,
  type Snapshot,
  type SnapshotId,
  snapshotPath,
} from "./snapshot.ts";

/** A snapshot that was read. */
export interface RestoredSnapshot extends Snapshot {
  readonly id: SnapshotId;
}

export interface LogStart {
  readonly snapshot: RestoredSnapshot | null;
  /** Newer snapshots that cannot be read, with the reason; the log holds what they do. */
  readonly damaged: readonly { readonly id: SnapshotId; readonly reason: string }[];
  /** Where the log begins. One that ends before it has nothing that the snapshot has not. */
  readonly logStartOffset: number;
  /** Base offsets of segments that hold nothing. */
  readonly voidSegments: readonly number[];
  readonly lostEnd: CheckedLog["lostEnd"];
}

/**
 * Looks through the folder; changes nothing. Throws `MalformedFileError`, with the remedy, where
 * decisions are missing or damaged.
 */
export function findStart(files: FileSystem, directory: string): LogStart {
  const ids = listSnapshots(files, directory);
  const { snapshot, damaged } = newestReadable(files, directory, ids);
  const endOfSnapshot = snapshot?.id.endOffset ?? 0;
  const firstSegment = segmentOffsets(files, directory).at(0);
  if (firstSegment !== undefined && firstSegment > endOfSnapshot) {
    throw damaged.length > 0
      ? unreadable(damaged[0].reason, directory)
      : missing(directory, firstSegment, snapshot?.id);
  }
  const log = checkLog(files, directory, endOfSnapshot);
  if (damaged.length > 0 && (log.endOffset ?? 0) < damaged[0].id.endOffset) {
    throw unreadable(damaged[0].reason, directory);
  }
  const isBehind = (log.endOffset ?? 0) < endOfSnapshot;
  const oldest = ids.find(({ endOffset }) => endOffset >= (firstSegment ?? 0));
  const oldestEnd = Math.min(oldest?.endOffset ?? Infinity, endOfSnapshot);
  return {
    snapshot,
    damaged,
    logStartOffset: isBehind ? endOfSnapshot : firstSegment === 0 ? 0 : oldestEnd,
    voidSegments: log.void,
    lostEnd: log.lostEnd,
  };
}

function newestReadable(files: FileSystem, directory: string, ids: readonly SnapshotId[]) {
  const damaged: { id: SnapshotId; reason: string }[] = [];
  for (const id of ids.toReversed()) {
    try {
      const snapshot = readSnapshot(files, snapshotPath(directory, id));
      return { snapshot: { id, ...snapshot }, damaged };
    } catch (error) {
      if (!(error instanceof MalformedFileError)) throw error;
      damaged.push({ id, reason: error.message });
    }
  }
  return { snapshot: null, damaged };
}

function unreadable(reason: string, directory: string): MalformedFileError {
  return new MalformedFileError(
    `${reason}, and no older snapshot in ${directory} has a log that goes on to where this one ` +
      "ends. Restore the file from a copy: without it the cluster's metadata is not known",
  );
}

function missing(directory: string, firstOffset: number, newest?: SnapshotId): MalformedFileError {
  const found = newest === undefined
    ? "there is no snapshot"
    : `the newest snapshot is ${snapshotPath(directory, newest)}`;
  const log = joinPath(directory, "*.log");
  return new MalformedFileError(
    `The metadata log, ${log}, begins at offset ${firstOffset}, but ${found}: decisions are ` +
      "missing in between. Restore the .checkpoint file, or the segments, from a copy",
  );
}
