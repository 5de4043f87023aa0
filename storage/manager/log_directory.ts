/**
 * One of the folders in `log.dirs`: locked while it is in use, with its own id and its checkpoints.
 */
import { type DiskSpace, type FileSystem, joinPath, parentPath } from "../../lib/fs/files.ts";
import type { FileLock } from "../../lib/fs/file_lock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { replaceFile } from "../../lib/fs/replace_file.ts";
import {
  CLEAN_SHUTDOWN,
  CLEANER_CHECKPOINT,
  cleanShutdownBytes,
  HIGH_WATERMARK_CHECKPOINT,
  LOG_START_CHECKPOINT,
  MalformedFileError,
  type OffsetsByPartition,
  readCleanShutdown,
  readOffsetCheckpoint,
  RECOVERY_POINT_CHECKPOINT,
  removeCleanShutdown,
} from "../text_formats.ts";
import type { PartitionLog } from "../log/log.ts";
import type { MetaProperties } from "./meta_properties.ts";
import { CLUSTER_METADATA_TOPIC, partitionDirectoryName } from "../topic_partition.ts";

/** The file whose lock says that a process uses the folder. */
export const LOCK_FILE = ".lock";

/** A folder cannot be used: in use by another process, or another node's or cluster's. */
export class DirectoryUnusableError extends Error {
  override name = "DirectoryUnusableError";
}

/**
 * Locks a folder, which is made where there is none. Throws `DirectoryUnusableError` where another
 * process holds it, and what the disk says where it fails.
 */
export function lockDirectory(
  files: FileSystem,
  lock: (path: string) => FileLock | null,
  path: string,
): FileLock {
  if (!files.exists(path)) {
    files.makeDirectory(path);
    files.syncDirectory(parentPath(path));
  }
  const lockPath = joinPath(path, LOCK_FILE);
  const held = orCause(() => lock(lockPath), () => files.openWrite(lockPath).close());
  if (held !== null) return held;
  throw new DirectoryUnusableError(
    `log.dirs: ${path} is in use by another process; stop it, or choose another folder`,
  );
}

/** What `run` gives; where it fails without saying why, `ask` is to throw the cause. */
function orCause<T>(run: () => T, ask: () => void): T {
  try {
    return run();
  } catch (error) {
    ask();
    throw error;
  }
}

/** Partition folders of a log directory, by name; those on their way to deletion left out. */
export function partitionFolders(files: FileSystem, path: string): string[] {
  return foldersOf(files, path, "partition");
}

/** What a folder in a log directory is, by its name (`LocalLog.parseTopicPartitionName` in Kafka). */
export type FolderKind = "partition" | "delete" | "stray" | "future" | "foreign" | "unknown";

/** A cache of tiered storage (`RemoteIndexCache`), which is nobody's partition. */
const REMOTE_INDEX_CACHE = "remote-log-index-cache";

function folderKind(name: string): FolderKind {
  if (name === REMOTE_INDEX_CACHE || name.startsWith(`${CLUSTER_METADATA_TOPIC}-`)) {
    return "foreign";
  }
  const suffix = /^\S+-\d+\.[^.\s]+-(delete|stray|future)$/.exec(name)?.[1];
  if (suffix !== undefined) return suffix as FolderKind;
  return /^.+-\d+$/.test(name) ? "partition" : "unknown";
}

/** The folders of one kind in a log directory, by name. */
export function foldersOf(files: FileSystem, path: string, kind: FolderKind): string[] {
  return files.list(path)
    .filter(({ name, isDirectory }) => isDirectory && folderKind(name) === kind)
    .map(({ name }) => name);
}

/** What a folder's checkpoints said when it was opened, of logs that are not open yet. */
export interface DirectoryState {
  readonly clean: boolean;
  /** The broker's epoch at the last orderly stop, or -1. */
  readonly brokerEpoch: number;
  readonly logStartOffsets: OffsetsByPartition;
  readonly recoveryPoints: OffsetsByPartition;
  readonly highWatermarks: OffsetsByPartition;
  /** Up to where logs are compacted, those that are open included. */
  readonly cleanedOffsets: OffsetsByPartition;
  /** Checkpoints that cannot be read, in words; they count as empty. */
  readonly problems: readonly string[];
}

function readState(files: FileSystem, path: string): DirectoryState {
  const { clean, brokerEpoch } = readCleanShutdown(files, path);
  const problems: string[] = [];
  const offsetsIn = (checkpoint: string): OffsetsByPartition => {
    try {
      return readOffsetCheckpoint(files, joinPath(path, checkpoint));
    } catch (error) {
      if (!(error instanceof MalformedFileError)) throw error;
      problems.push(error.message);
      return new Map();
    }
  };
  return {
    clean,
    brokerEpoch,
    logStartOffsets: offsetsIn(LOG_START_CHECKPOINT),
    recoveryPoints: offsetsIn(RECOVERY_POINT_CHECKPOINT),
    highWatermarks: offsetsIn(HIGH_WATERMARK_CHECKPOINT),
    cleanedOffsets: offsetsIn(CLEANER_CHECKPOINT),
    problems,
  };
}

const UNKNOWN_STATE: DirectoryState = {
  clean: false,
  brokerEpoch: -1,
  logStartOffsets: new Map(),
  recoveryPoints: new Map(),
  highWatermarks: new Map(),
  cleanedOffsets: new Map(),
  problems: [],
};

export class LogDirectory {
  readonly state: DirectoryState;
  /** The logs that lie in it and are open. */
  readonly logs = new Set<PartitionLog>();
  private isLocked = true;
  /** The removal of the clean-shutdown marker, once it has started. */
  private inUse: Promise<void> | null = null;
  /** Gets no new replicas while others can take them (KIP-1066). */
  isCordoned = false;

  /** `failure` is why the folder cannot be used at all: then nothing in it is touched. */
  constructor(
    private readonly files: FileSystem,
    readonly path: string,
    private readonly properties: MetaProperties | null,
    private readonly lock: FileLock,
    private failure: Error | null = null,
  ) {
    this.state = failure === null ? readState(files, path) : UNKNOWN_STATE;
  }

  /** A folder that could not be opened (KIP-112). */
  static offline(files: FileSystem, path: string, failure: Error): LogDirectory {
    return new LogDirectory(files, path, null, { release() {} }, failure);
  }

  /** The folder's own id (KIP-858); empty where it could not be read. */
  get id(): string {
    return this.properties?.directoryId ?? "";
  }

  /** The folder from the root of the file system, as clients are told it. */
  get absolutePath(): string {
    return this.files.absolutePath(this.path);
  }

  /** The room of the disk that the folder lies on. */
  space(): DiskSpace {
    return this.files.space(this.path);
  }

  get isOffline(): boolean {
    return this.failure !== null;
  }

  /** False once the directory is offline or its lock is released. */
  get isWritable(): boolean {
    return this.isLocked && !this.isOffline;
  }

  /** Why the folder is not used any more, or null. */
  get failureCause(): Error | null {
    return this.failure;
  }

  /**
   * Takes the folder out of use after its disk failed, until the node is started anew, and all logs
   * in it with it. Returns these.
   */
  fail(error: Error): PartitionLog[] {
    this.failure ??= error;
    const lost = [...this.logs];
    this.logs.clear();
    for (const log of lost) log.takeOffline(error);
    this.release();
    return lost;
  }

  /**
   * Removes the clean-shutdown marker. No log may be modified before this resolves, or a power failure
   * could leave the marker next to torn logs. The fsync also covers renames of a killed process.
   */
  markInUse(): Promise<void> {
    return this.inUse ??= this.removeMarker();
  }

  private async removeMarker(): Promise<void> {
    removeCleanShutdown(this.files, this.path);
    await this.files.syncDirectoryInBackground(this.path);
  }

  /** Up to where a log is compacted; undefined where it never was. */
  cleanedOffset(log: PartitionLog): number | undefined {
    return this.state.cleanedOffsets.get(log.name)?.offset;
  }

  /** Notes that a log is compacted up to `offset`, for the next write of the cleaner checkpoint. */
  noteCleaned(log: PartitionLog, offset: number): void {
    this.state.cleanedOffsets.set(log.name, { partition: log.partition, offset });
  }

  /** Nothing of a log from `offset` on is compacted. */
  lowerCleaned(log: PartitionLog, offset: number): void {
    if ((this.cleanedOffset(log) ?? 0) > offset) this.noteCleaned(log, offset);
  }

  /** The log does not lie here any more. The next checkpoints forget it. */
  forget(log: PartitionLog): void {
    this.logs.delete(log);
    this.forgetCleaned(log.name);
  }

  /** The log's offsets begin anew: it is not compacted. */
  forgetCleaned(name: string): void {
    this.state.cleanedOffsets.delete(name);
  }

  /** Notes an orderly stop; all logs must be closed, and all checkpoints written. */
  markClean(brokerEpoch: number): Promise<void> {
    this.inUse = null;
    const path = joinPath(this.path, CLEAN_SHUTDOWN);
    return replaceFile(this.files, path, cleanShutdownBytes(brokerEpoch));
  }

  /** Gives the lock up; a second call does nothing. */
  release(): void {
    if (!this.isLocked) return;
    this.isLocked = false;
    this.lock.release();
  }
}

/** The folder of a partition within a log directory. */
export function partitionPath(directory: LogDirectory, log: PartitionLog["partition"]): string {
  return joinPath(directory.path, partitionDirectoryName(log));
}

/**
 * Where a new log goes: to the directory with the fewest, those that are cordoned left aside. Throws
 * KAFKA_STORAGE_ERROR where none is online.
 */
export function leastUsedDirectory(directories: readonly LogDirectory[]): LogDirectory {
  const online = directories.filter(({ isOffline }) => !isOffline);
  if (online.length === 0) {
    throw new KafkaError("KAFKA_STORAGE_ERROR", "No log directory is online");
  }
  const open = online.filter(({ isCordoned }) => !isCordoned);
  // The controller may have chosen this broker before it heard that all are cordoned.
  if (open.length === 0) return online[0];
  return open.reduce((best, each) => each.logs.size < best.logs.size ? each : best);
}
