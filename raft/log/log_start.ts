/**
 * Finds the state to load at startup: the latest readable snapshot and the log after it. Startup
 * fails if they do not cover every metadata record, because the node would otherwise lose topics.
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

export interface RestoredSnapshot extends Snapshot {
  readonly id: SnapshotId;
}

export interface LogStart {
  readonly snapshot: RestoredSnapshot | null;
  /** Newer snapshots that are unreadable, and why. The log still contains their records. */
  readonly corrupt: readonly { readonly id: SnapshotId; readonly reason: string }[];
  /**
   * The snapshot's end offset if the log ends before it, because the snapshot then covers the
   * entire log.
   */
  readonly logStartOffset: number;
  /** The base offsets of segments that contain no usable records. */
  readonly unusableSegments: readonly number[];
  readonly tornTail: CheckedLog["tornTail"];
}

/**
 * Scans the directory without modifying it. Throws `MalformedFileError`, with repair instructions,
 * if metadata is missing or corrupt.
 */
export function findStart(files: FileSystem, directory: string): LogStart {
  const ids = listSnapshots(files, directory);
  const { snapshot, corrupt } = readNewestSnapshot(files, directory, ids);
  const endOfSnapshot = snapshot?.id.endOffset ?? 0;
  const firstSegment = segmentOffsets(files, directory).at(0);
  if (firstSegment !== undefined && firstSegment > endOfSnapshot) {
    throw corrupt.length > 0
      ? unreadableSnapshotError(corrupt[0].reason, directory)
      : missingMetadataError(directory, firstSegment, snapshot?.id);
  }
  const log = checkLog(files, directory, endOfSnapshot);
  if (corrupt.length > 0 && (log.endOffset ?? 0) < corrupt[0].id.endOffset) {
    throw unreadableSnapshotError(corrupt[0].reason, directory);
  }
  const isBehind = (log.endOffset ?? 0) < endOfSnapshot;
  const oldest = ids.find(({ endOffset }) => endOffset >= (firstSegment ?? 0));
  const oldestEnd = Math.min(oldest?.endOffset ?? Infinity, endOfSnapshot);
  return {
    snapshot,
    corrupt,
    logStartOffset: isBehind ? endOfSnapshot : firstSegment === 0 ? 0 : oldestEnd,
    unusableSegments: log.unusableSegments,
    tornTail: log.tornTail,
  };
}

function readNewestSnapshot(files: FileSystem, directory: string, ids: readonly SnapshotId[]) {
  const corrupt: { id: SnapshotId; reason: string }[] = [];
  for (const id of ids.toReversed()) {
    try {
      const snapshot = readSnapshot(files, snapshotPath(directory, id));
      return { snapshot: { id, ...snapshot }, corrupt };
    } catch (error) {
      if (!(error instanceof MalformedFileError)) throw error;
      corrupt.push({ id, reason: error.message });
    }
  }
  return { snapshot: null, corrupt };
}

function unreadableSnapshotError(reason: string, directory: string): MalformedFileError {
  return new MalformedFileError(
    `${reason}, and the older snapshots and segments in ${directory} do not cover its end ` +
      "offset. Restore the file from a backup: the cluster metadata cannot be loaded without it",
  );
}

function missingMetadataError(
  directory: string,
  firstOffset: number,
  newest?: SnapshotId,
): MalformedFileError {
  const found = newest === undefined
    ? "there is no snapshot"
    : `the latest snapshot is ${snapshotPath(directory, newest)}`;
  const log = joinPath(directory, "*.log");
  return new MalformedFileError(
    `The metadata log ${log} starts at offset ${firstOffset}, but ${found}, so metadata ` +
      "records are missing. Restore the .checkpoint file or the segments from a backup",
  );
}
