/**
 * Finds the logs that disappeared while the node was stopped. Checkpoints name partitions without
 * their topic IDs, so an entry without a log may also be that of an earlier topic with the same
 * name, or of a log that was moved. The entry's log is then still there, under another name.
 */
import { errorCodeOf, type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import {
  type PartitionDirectories,
  type PartitionDirectory,
  partitionDirectoryPath,
} from "../../storage/manager/partition_directories.ts";
import { batchesInFile } from "../../storage/segment/batches_in_file.ts";
import {
  LOG_SUFFIX,
  offsetFileName,
  segmentBaseOffsets,
} from "../../storage/segment/file_names.ts";

export type OffsetRange = readonly [start: number, end: number];

export interface VanishedOptions {
  readonly partitionDirectories: PartitionDirectories;
  readonly files: FileSystem;
  readonly directories: readonly LogDirectory[];
}

/**
 * Returns the offsets of the checkpointed partitions that have no log. `isMissingFrom` reports
 * whether a replica is assigned to the log directory, but has no current log. Only the strays of
 * partitions without other replicas are read, because replication handles the loss of the others.
 * Call it after the directories of other topics have been renamed as strays.
 */
export function findVanished(
  options: VanishedOptions,
  isMissingFrom: (directory: LogDirectory, name: string) => boolean,
  hasOtherReplicas: (name: string) => boolean,
): Map<string, OffsetRange> {
  const { partitionDirectories, directories } = options;
  const vanished = new Map<string, OffsetRange>();
  for (const directory of directories.filter(({ isOffline }) => !isOffline)) {
    const { highWatermarks, logStartOffsets } = directory.state;
    for (const [name, { offset }] of highWatermarks) {
      if (offset === 0 || !isMissingFrom(directory, name)) continue;
      vanished.set(name, [logStartOffsets.get(name)?.offset ?? 0, offset]);
    }
  }
  if (vanished.size === 0) return vanished;
  // These are incomplete, so their content proves nothing.
  for (
    const found of [...partitionDirectories.ofKind("delete"), ...partitionDirectories.future()]
  ) {
    vanished.delete(formerNameOf(found));
  }
  for (const stray of partitionDirectories.ofKind("stray")) {
    const name = formerNameOf(stray);
    if (!vanished.has(name)) continue;
    if (hasOtherReplicas(name) || mayBeCheckpointedLog(stray, options)) vanished.delete(name);
  }
  return vanished;
}

const formerNameOf = ({ name }: PartitionDirectory): string => name.slice(0, name.lastIndexOf("."));

/** A log never ends before its recovery point, and ends exactly there after a clean shutdown. */
function mayBeCheckpointedLog(
  stray: PartitionDirectory,
  { partitionDirectories, files }: VanishedOptions,
): boolean {
  const { recoveryPoints, clean } = stray.directory.state;
  const recoveryPoint = recoveryPoints.get(formerNameOf(stray))?.offset;
  if (recoveryPoint === undefined) return true;
  // A crash can leave a new log without its topic ID, and the checkpoints with its predecessor.
  if (partitionDirectories.topicIdOf(stray) === null) return !clean;
  const endOffset = endOffsetOf(files, partitionDirectoryPath(stray));
  return endOffset === null || (clean ? endOffset === recoveryPoint : endOffset >= recoveryPoint);
}

/** Reads the last segment. Returns null if it is unreadable. */
function endOffsetOf(files: FileSystem, directory: string): number | null {
  try {
    const baseOffset = segmentBaseOffsets(files.list(directory).map(({ name }) => name)).at(-1);
    if (baseOffset === undefined) return 0;
    let endOffset = baseOffset;
    const path = joinPath(directory, offsetFileName(baseOffset, LOG_SUFFIX));
    for (const { batch } of batchesInFile(files, path)) endOffset = batch.nextOffset;
    return endOffset;
  } catch (error) {
    if (error instanceof CorruptBatchError || errorCodeOf(error) !== "") return null;
    throw error;
  }
}
