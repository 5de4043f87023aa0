/**
 * The partition directories found in a node's log directories at startup, before any log is opened.
 * A log directory whose disk fails during the scan is treated as empty.
 */
import { errorCodeOf, type FileSystem, joinPath } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import {
  isPartitionMetadataTorn,
  MalformedFileError,
  readPartitionMetadata,
} from "../text_formats.ts";
import { listSubdirectories, type LogDirectory, type SubdirectoryKind } from "./log_directory.ts";
import {
  parseFutureDirectoryName,
  partitionDirectoryName,
  uniqueDirectoryName,
} from "../topic_partition.ts";

/** The directory of a partition's current or future log (KIP-113). */
export interface PartitionDirectory {
  readonly directory: LogDirectory;
  readonly name: string;
  /** `TOPIC-N`. Equals `name`, except for a future log. */
  readonly partition: string;
}

export function partitionDirectoryPath({ directory, name }: PartitionDirectory): string {
  return joinPath(directory.path, name);
}

/** Runs an operation on a log directory unless it is offline. A disk failure takes it offline. */
export type DirectoryGuard = (directory: LogDirectory, run: () => void) => void;

export class PartitionDirectories {
  constructor(
    private readonly files: FileSystem,
    private readonly random: Random,
    private readonly directories: readonly LogDirectory[],
    private readonly inDirectory: DirectoryGuard,
    /** Removes a directory in the background. */
    private readonly remove: (directory: LogDirectory, path: string) => void,
  ) {}

  private collect(
    find: (path: string) => Omit<PartitionDirectory, "directory">[],
  ): PartitionDirectory[] {
    const found: PartitionDirectory[] = [];
    for (const directory of this.directories) {
      this.inDirectory(directory, () => {
        found.push(...find(directory.path).map((dir) => ({ directory, ...dir })));
      });
    }
    return found;
  }

  /** Lists the directories of current logs, in `log.dirs` order. */
  current(): PartitionDirectory[] {
    return this.ofKind("partition");
  }

  /**
   * Lists the directories of one kind, in `log.dirs` order. `partition` is set to the directory
   * name.
   */
  ofKind(kind: Exclude<SubdirectoryKind, "future">): PartitionDirectory[] {
    return this.collect((path) =>
      listSubdirectories(this.files, path, kind).map((name) => ({ name, partition: name }))
    );
  }

  /** Lists the future log directories left by an earlier run. */
  future(): PartitionDirectory[] {
    return this.collect((path) =>
      this.files.list(path).flatMap(({ name, isDirectory }) => {
        const partition = isDirectory ? parseFutureDirectoryName(name) : null;
        return partition === null ? [] : [{ name, partition: partitionDirectoryName(partition) }];
      })
    );
  }

  /**
   * Whether a directory belongs to this topic. One whose topic ID is missing or torn does not: the ID is
   * fsynced before any record, so it holds nothing durable. A future log may lack the ID, as in Kafka.
   */
  belongsTo(dir: PartitionDirectory, topicId: string): boolean {
    const isFuture = dir.name !== dir.partition;
    let belongs = true; // If the ID is unreadable, opening the log reports the error.
    this.inDirectory(dir.directory, () => {
      try {
        const recorded = readPartitionMetadata(this.files, partitionDirectoryPath(dir));
        belongs = recorded === topicId ||
          (isFuture &&
            (recorded === null ||
              isPartitionMetadataTorn(this.files, partitionDirectoryPath(dir))));
      } catch (error) {
        if (!(error instanceof MalformedFileError)) throw error;
        // A future log that cannot be opened is deleted and copied again.
        belongs = isFuture || !this.wasTornByCrash(dir);
      }
    });
    return belongs;
  }

  /** Returns the topic ID that a directory records, or null if it is missing or unreadable. */
  topicIdOf(dir: PartitionDirectory): string | null {
    try {
      return readPartitionMetadata(this.files, partitionDirectoryPath(dir));
    } catch (error) {
      if (error instanceof MalformedFileError || errorCodeOf(error) !== "") return null;
      throw error;
    }
  }

  /**
   * If the log is known to have been fsynced, a torn file is corruption that the operator must
   * repair.
   */
  private wasTornByCrash(dir: PartitionDirectory): boolean {
    const { clean, problems, recoveryPoints } = dir.directory.state;
    const recoveryPoint = recoveryPoints.get(dir.partition)?.offset ?? 0;
    return !clean && problems.length === 0 && recoveryPoint === 0 &&
      isPartitionMetadataTorn(this.files, partitionDirectoryPath(dir));
  }

  /**
   * Renames a future log's directory to the partition name. The partition must have no current log.
   */
  promote(dir: PartitionDirectory): PartitionDirectory {
    this.rename(dir, dir.partition);
    return { ...dir, name: dir.partition };
  }

  /** Renames an unassigned directory to a stray, which keeps its data. Returns the new name. */
  markStray(dir: PartitionDirectory): string {
    return this.rename(dir, uniqueDirectoryName(dir.partition, "stray", this.random));
  }

  /** Renames a directory that is no longer needed, and removes it in the background. */
  discard(dir: PartitionDirectory): void {
    const name = this.rename(dir, uniqueDirectoryName(dir.partition, "delete", this.random));
    if (!dir.directory.isOffline) {
      this.remove(dir.directory, partitionDirectoryPath({ ...dir, name }));
    }
  }

  private rename(dir: PartitionDirectory, name: string): string {
    const { directory } = dir;
    this.inDirectory(directory, () => {
      this.files.rename(partitionDirectoryPath(dir), joinPath(directory.path, name));
    });
    return name;
  }
}
