/**
 * Looking at a partition's folder while a broker may be at work in it: segments are rolled, deleted,
 * replaced by compacted ones, and the partition may be deleted or made anew.
 */
import { errorCodeOf, type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { readPartitionMetadata } from "../text_formats.ts";
import { LOG_SUFFIX, SWAP_SUFFIX } from "../segment/file_names.ts";
import { partitionDirectoryName, type TopicPartition } from "../topic_partition.ts";

/** A file of a log that a snapshot takes, as a look at its folder found it. */
export interface FoundFile {
  readonly name: string;
  readonly baseOffset: number;
  /** Otherwise it is the segment's index of aborted transactions. */
  readonly isLog: boolean;
  readonly path: string;
  readonly inode: number;
  /** In bytes. */
  readonly size: number;
  readonly modifiedMs: number;
}

const TAKEN_NAME = /^\d{20}\.(?:log|txnindex)$/;

/**
 * The segments of a partition and their transaction indexes, ascending. Null where this look at the
 * folder shows no whole log of that topic: it is to be repeated.
 */
export function findFiles(
  files: FileSystem,
  logDirs: readonly string[],
  partition: TopicPartition,
  topicId: string,
): FoundFile[] | null {
  try {
    for (const logDir of logDirs) {
      const folder = joinPath(logDir, partitionDirectoryName(partition));
      const recorded = files.exists(folder) ? readPartitionMetadata(files, folder) : null;
      if (recorded === topicId) return filesIn(files, folder);
    }
  } catch (error) {
    if (errorCodeOf(error) !== "ENOENT") throw error; // Moved away between two steps.
  }
  return null;
}

function filesIn(files: FileSystem, folder: string): FoundFile[] | null {
  const names = files.list(folder).map(({ name }) => name);
  // As long as compacted segments are on their way into place, others may have left it.
  if (names.some((name) => name.endsWith(SWAP_SUFFIX))) return null;
  const found: FoundFile[] = [];
  for (const name of names.filter((name) => TAKEN_NAME.test(name)).sort()) {
    const path = joinPath(folder, name);
    const status = files.status(path);
    if (status === null) return null;
    found.push({
      name,
      path,
      baseOffset: Number(name.slice(0, 20)),
      isLog: name.endsWith(LOG_SUFFIX),
      ...status,
    });
  }
  return found.some(({ isLog }) => isLog) ? found : null;
}
