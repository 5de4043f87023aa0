/**
 * The partition directories found in a node's log directories at startup, before any log is opened.
 * A log directory whose disk fails during the scan is treated as empty.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import {
  isPartitionMetadataTorn,
  MalformedFileError,
  readPartitionMetadata,
} from "../text_formats.ts";
import { type FolderKind, foldersOf, type LogDirectory } from "./log_directory.ts";
import {
  asideDirectoryName,
  parseFutureDirectoryName,
  partitionDirectoryName,
} from "../topic_partition.ts";

/** The directory of a partition's current or future log (KIP-113). */
export interface LogFolder {
  readonly directory: LogDirectory;
  readonly name: string;
  /** `TOPIC-N`. Equals `name`, except for a future log. */
  readonly partition: string;
}

export function folderPath({ directory, name }: LogFolder): string {
  return joinPath(directory.path, name);
}

/** Runs an operation on a log directory unless it is offline. A disk failure takes it offline. */
export type InDirectory = (directory: LogDirectory, run: () => void) => void;

export class LogFolders {
  constructor(
    private readonly files: FileSystem,
    private readonly random: Random,
    private readonly directories: readonly LogDirectory[],
    private readonly inDirectory: InDirectory,
    /** Removes a directory in the background. */
    private readonly remove: (directory: LogDirectory, path: string) => void,
  ) {}

  private inEach(find: (path: string) => Omit<LogFolder, "directory">[]): LogFolder[] {
    const found: LogFolder[] = [];
    for (const directory of this.directories) {
      this.inDirectory(directory, () => {
        found.push(...find(directory.path).map((dir) => ({ directory, ...dir })));
      });
    }
    return found;
  }

  /** Lists the directories of current logs, in `log.dirs` order. */
  current(): LogFolder[] {
    return this.ofKind("partition");
  }

  /**
   * Lists the directories of one kind, in `log.dirs` order. `partition` is set to the directory
   * name.
   */
  ofKind(kind: Exclude<FolderKind, "future">): LogFolder[] {
    return this.inEach((path) =>
      foldersOf(this.files, path, kind).map((name) => ({ name, partition: name }))
    );
  }

  /** Lists the future log directories left by an earlier run. */
  future(): LogFolder[] {
    return this.inEach((path) =>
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
  belongsTo(dir: LogFolder, topicId: string): boolean {
    const isFuture = dir.name !== dir.partition;
    let belongs = true; // If the ID is unreadable, opening the log reports the error.
    this.inDirectory(dir.directory, () => {
      try {
        const recorded = readPartitionMetadata(this.files, folderPath(dir));
        belongs = recorded === topicId ||
          (isFuture &&
            (recorded === null || isPartitionMetadataTorn(this.files, folderPath(dir))));
      } catch (error) {
        if (!(error instanceof MalformedFileError)) throw error;
        // A future log that cannot be opened is deleted and copied again.
        belongs = isFuture || !this.wasTornByCrash(dir);
      }
    });
    return belongs;
  }

  /**
   * If the log is known to have been fsynced, a torn file is corruption that the operator must
   * repair.
   */
  private wasTornByCrash(dir: LogFolder): boolean {
    const { clean, problems, recoveryPoints } = dir.directory.state;
    const recoveryPoint = recoveryPoints.get(dir.partition)?.offset ?? 0;
    return !clean && problems.length === 0 && recoveryPoint === 0 &&
      isPartitionMetadataTorn(this.files, folderPath(dir));
  }

  /**
   * Renames a future log's directory to the partition name. The partition must have no current log.
   */
  promote(dir: LogFolder): LogFolder {
    this.rename(dir, dir.partition);
    return { ...dir, name: dir.partition };
  }

  /** Renames an unassigned directory to a stray, which keeps its data. Returns the new name. */
  putAside(dir: LogFolder): string {
    return this.rename(dir, asideDirectoryName(dir.partition, "stray", this.random));
  }

  /** Renames a directory that is no longer needed, and removes it in the background. */
  giveUp(dir: LogFolder): void {
    const name = this.rename(dir, asideDirectoryName(dir.partition, "delete", this.random));
    if (!dir.directory.isOffline) this.remove(dir.directory, folderPath({ ...dir, name }));
  }

  private rename(dir: LogFolder, name: string): string {
    const { directory } = dir;
    this.inDirectory(directory, () => {
      this.files.rename(folderPath(dir), joinPath(directory.path, name));
    });
    return name;
  }
}
