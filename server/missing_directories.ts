/**
 * Detects a log directory that has been replaced by an empty one, which usually means that a disk
 * is not mounted.
 */
import { isReservedDirectory } from "../cluster/directory_ids.ts";
import { hasOtherCompleteReplica, type MetadataImage } from "../cluster/image/metadata_image.ts";
import { diskFailureRemedy, type FileSystem, parentPath } from "../lib/fs/files.ts";
import { DirectoryUnusableError, type LogDirectory } from "../storage/manager/log_directory.ts";

/** Stored data is missing, so the operator must mount, restore or replace a directory. */
export class DataMissingError extends DirectoryUnusableError {}

/**
 * Returns the directories to which the metadata assigns the node's replicas, each with the number
 * of partitions that have no copy on another node. All other partitions can be replicated again.
 */
function assignedDirectories(image: MetadataImage, nodeId: number): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { partitions } of image.topicsById.values()) {
    for (const partition of partitions) {
      const id = partition.directories[partition.replicas.indexOf(nodeId)];
      if (id === undefined || isReservedDirectory(id)) continue;
      counts.set(id, (counts.get(id) ?? 0) + (hasOtherCompleteReplica(partition, nodeId) ? 0 : 1));
    }
  }
  return counts;
}

/**
 * Throws `DirectoryUnusableError` if a directory that holds the only copy of a partition is missing
 * and a new directory is present, because the partition would be recreated empty. Kafka does not
 * start with an unformatted directory, but Takhin formats it automatically. A directory that is
 * only removed from `log.dirs` is dropped, as in Kafka.
 */
export function requireNoReplacedDirectory(
  image: MetadataImage,
  nodeId: number,
  directories: readonly LogDirectory[],
): void {
  const registered = image.brokers.get(nodeId)?.directories ?? [];
  if (registered.length === 0 || directories.some(({ isOffline }) => isOffline)) return;
  const assigned = assignedDirectories(image, nodeId);
  const newDirectory = directories.find(({ id }) => !registered.includes(id) && !assigned.has(id));
  const missing = [...assigned].find(([id, count]) =>
    count > 0 && directories.every((each) => each.id !== id)
  );
  if (newDirectory === undefined || missing === undefined) return;
  const [id, count] = missing;
  const fix = directories.length > 1
    ? `start once without ${newDirectory.path}: the partitions will be recreated empty in the other ` +
      "directories"
    : `run "takhin cluster unregister ${nodeId}" and restart: the partitions will be recreated ` +
      "empty, or wait for an unclean leader election if they have other replicas";
  throw new DataMissingError(
    `log.dirs: ${newDirectory.path} is new, but the directory with directory.id ${id} is missing, ` +
      `and it holds the only copy of ${count} partition(s); mount its disk or, if it is lost, ` +
      `${fix}`,
  );
}

/**
 * Holds the ID of the metadata log's directory on another disk. Without it, a node whose only disk is
 * not mounted cannot be distinguished from a new one (ADR 68). Methods throw `DirectoryUnusableError`.
 */
export class IdentityFile {
  private readonly recordedId: string | null;

  constructor(private readonly files: FileSystem, private readonly path: string) {
    this.recordedId = this.access(() =>
      files.status(path) === null ? null : new TextDecoder().decode(files.readFile(path)).trim()
    );
  }

  /** Any directory may have the ID, because the metadata log can be moved to another one. */
  requireAmong(directoryIds: readonly (string | null)[], metadataDirectory: string): void {
    if (this.recordedId === null || directoryIds.includes(this.recordedId)) return;
    const problem = directoryIds.length === 0
      ? "is empty, but this node has stored data before"
      : "is not the directory that this node used before";
    throw new DataMissingError(
      `log.dirs: ${metadataDirectory} ${problem}; mount its disk or correct log.dirs. If you ` +
        `replaced or restored the directory on purpose, delete ${this.path}`,
    );
  }

  record(directoryId: string): void {
    if (directoryId === this.recordedId) return;
    const { files, path } = this;
    this.access(() => {
      files.createDirectory(parentPath(path));
      files.writeFileAtomic(path, new TextEncoder().encode(`${directoryId}\n`), true);
    });
  }

  private access<T>(use: () => T): T {
    try {
      return use();
    } catch (error) {
      throw new DirectoryUnusableError(
        `takhin.identity.file: ${this.path} cannot be used: ${(error as Error).message}; ` +
          diskFailureRemedy(error),
      );
    }
  }
}
