/**
 * The folders of partitions in a node's log directories, as a start finds them, before any log is
 * opened. A directory whose disk fails meanwhile has none.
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

/** A folder of a partition, or of the future log of one (KIP-113). */
export interface LogFolder {
  readonly directory: LogDirectory;
  readonly name: string;
  /** `TOPIC-N`: the folder's own name unless it is a future log's. */
  readonly partition: string;
}

/** The whole path of a folder. */
export function folderPath({ directory, name }: LogFolder): string {
  return joinPath(directory.path, name);
}

/** Runs what touches a directory, unless that is offline; what fails takes it offline. */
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
        found.push(...find(directory.path).map((folder) => ({ directory, ...folder })));
      });
    }
    return found;
  }

  /** Partitions' folders that are there, in the order of the directories. */
  current(): LogFolder[] {
    return this.ofKind("partition");
  }

  /** Folders of a kind that are called as what they hold, in the order of the directories. */
  ofKind(kind: Exclude<FolderKind, "future">): LogFolder[] {
    return this.inEach((path) =>
      foldersOf(this.files, path, kind).map((name) => ({ name, partition: name }))
    );
  }

  /** Folders of future logs that an earlier run left. */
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
  belongsTo(folder: LogFolder, topicId: string): boolean {
    const isFuture = folder.name !== folder.partition;
    let belongs = true; // Where that cannot be read, opening the log says what is wrong with it.
    this.inDirectory(folder.directory, () => {
      try {
        const recorded = readPartitionMetadata(this.files, folderPath(folder));
        belongs = recorded === topicId ||
          (isFuture &&
            (recorded === null || isPartitionMetadataTorn(this.files, folderPath(folder))));
      } catch (error) {
        if (!(error instanceof MalformedFileError)) throw error;
        // A future log that cannot be opened is deleted and copied again.
        belongs = isFuture || !this.wasTornByCrash(folder);
      }
    });
    return belongs;
  }

  /** In a log that is known to have been fsynced, the same content is corruption, for the operator. */
  private wasTornByCrash(folder: LogFolder): boolean {
    const { clean, problems, recoveryPoints } = folder.directory.state;
    const recoveryPoint = recoveryPoints.get(folder.partition)?.offset ?? 0;
    return !clean && problems.length === 0 && recoveryPoint === 0 &&
      isPartitionMetadataTorn(this.files, folderPath(folder));
  }

  /** Gives the folder of a future log, where there is no current one, the partition's own name. */
  promote(folder: LogFolder): LogFolder {
    this.rename(folder, folder.partition);
    return { ...folder, name: folder.partition };
  }

  /** Renames a folder that no partition claims, so that its data stays. Returns its new name. */
  putAside(folder: LogFolder): string {
    return this.rename(folder, asideDirectoryName(folder.partition, "stray", this.random));
  }

  /** Renames a directory that is no longer needed, and removes it in the background. */
  giveUp(folder: LogFolder): void {
    const name = this.rename(folder, asideDirectoryName(folder.partition, "delete", this.random));
    if (!folder.directory.isOffline) this.remove(folder.directory, folderPath({ ...folder, name }));
  }

  private rename(folder: LogFolder, name: string): string {
    const { directory } = folder;
    this.inDirectory(directory, () => {
      this.files.rename(folderPath(folder), joinPath(directory.path, name));
    });
    return name;
  }
}
