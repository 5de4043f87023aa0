/** One directory of `log.dirs`, with its lock, directory ID and checkpoints. */
import { type DiskSpace, type FileSystem, joinPath, parentPath } from "../../lib/fs/files.ts";
import { finishRenames } from "../../lib/fs/busy_files.ts";
import { type FileLock, LockUnavailableError } from "../../lib/fs/file_lock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { replaceFile } from "../../lib/fs/replace_file.ts";
import {
  CLEAN_SHUTDOWN,
  CLEANER_CHECKPOINT,
  cleanShutdownBytes,
  HIGH_WATERMARK_CHECKPOINT,
  LOG_START_CHECKPOINT,
  type OffsetsByPartition,
  readCleanShutdown,
  RECOVERY_POINT_CHECKPOINT,
  removeCleanShutdown,
} from "../text_formats.ts";
import type { PartitionLog } from "../log/log.ts";
import { readCheckpoint, type StoredCheckpoint, withoutLaterCopies } from "./checkpoint_format.ts";
import type { MetaProperties } from "./meta_properties.ts";
import {
  CLUSTER_METADATA_TOPIC,
  isDeletedDirectoryName,
  partitionDirectoryName,
} from "../topic_partition.ts";

/** A process locks this file while it uses the directory. */
export const LOCK_FILE = ".lock";

/** The directory is locked by another process, or belongs to another node or cluster. */
export class DirectoryUnusableError extends Error {
  override name = "DirectoryUnusableError";
}

/**
 * Locks a directory, creating it if necessary. Throws `DirectoryUnusableError` if another process
 * holds the lock, and propagates I/O errors.
 */
export function lockDirectory(
  files: FileSystem,
  lock: (path: string) => FileLock | null,
  path: string,
): FileLock {
  if (!files.exists(path)) {
    files.createDirectory(path);
    files.syncDirectory(parentPath(path));
  }
  const lockPath = joinPath(path, LOCK_FILE);
  const held = runWithProbe(() => lock(lockPath), () => files.openWrite(lockPath).close());
  if (held !== null) {
    try {
      finishRenames(files, path);
    } catch (error) {
      held.release();
      throw error;
    }
    return held;
  }
  throw new DirectoryUnusableError(
    `log.dirs: ${path} is in use by another process; stop that process or choose another ` +
      "directory",
  );
}

/**
 * Returns the result of `run`. If that fails, `probe` gets the chance to throw a more specific
 * error.
 */
function runWithProbe<T>(run: () => T, probe: () => void): T {
  try {
    return run();
  } catch (error) {
    probe();
    if (!(error instanceof LockUnavailableError)) throw error;
    throw new DirectoryUnusableError(`log.dirs: ${error.message}`);
  }
}

/**
 * Returns the names of the partition directories in a log directory, except those pending deletion.
 */
export function listPartitionDirectories(files: FileSystem, path: string): string[] {
  return listSubdirectories(files, path, "partition");
}

/**
 * The kind of a subdirectory, derived from its name (`LocalLog.parseTopicPartitionName` in Kafka).
 */
export type SubdirectoryKind = "partition" | "delete" | "stray" | "future" | "foreign" | "unknown";

/** The cache of tiered storage (`RemoteIndexCache` in Kafka), which is not a partition. */
export const REMOTE_INDEX_CACHE = "remote-log-index-cache";

export function subdirectoryKind(name: string): SubdirectoryKind {
  if (name === REMOTE_INDEX_CACHE || name.startsWith(`${CLUSTER_METADATA_TOPIC}-`)) {
    return "foreign";
  }
  if (isDeletedDirectoryName(name)) return "delete";
  const suffix = /^\S+-\d+\.[^.\s]+-(stray|future)$/.exec(name)?.[1];
  if (suffix !== undefined) return suffix as SubdirectoryKind;
  return /^.+-\d+$/.test(name) ? "partition" : "unknown";
}

/** Returns the names of a log directory's subdirectories of the given kind. */
export function listSubdirectories(
  files: FileSystem,
  path: string,
  kind: SubdirectoryKind,
): string[] {
  return files.list(path)
    .filter(({ name, isDirectory }) => isDirectory && subdirectoryKind(name) === kind)
    .map(({ name }) => name);
}

/** The directory's checkpoints as read at startup, for logs that are not open yet. */
export interface DirectoryState {
  readonly clean: boolean;
  /** The broker epoch at the last clean shutdown, or -1. */
  readonly brokerEpoch: number;
  readonly logStartOffsets: OffsetsByPartition;
  readonly recoveryPoints: OffsetsByPartition;
  readonly highWatermarks: OffsetsByPartition;
  /** The offset up to which each log is compacted. Also covers open logs. */
  readonly cleanedOffsets: OffsetsByPartition;
  /** The checkpoints by file name. */
  readonly stored: ReadonlyMap<string, StoredCheckpoint>;
  /** Describes each corrupt file, and what is used instead. */
  readonly problems: readonly string[];
}

function readState(files: FileSystem, path: string): DirectoryState {
  const found = new Map<string, StoredCheckpoint>();
  const read = (name: string, needsTrailer = false): StoredCheckpoint => {
    found.set(name, readCheckpoint(files, joinPath(path, name), needsTrailer));
    return found.get(name)!;
  };
  const { hasOpenLogs, hasTrailer } = read(HIGH_WATERMARK_CHECKPOINT);
  // A marker from an earlier run would skip the recovery of torn logs.
  const shutdown = hasOpenLogs ? { clean: false, brokerEpoch: -1 } : readCleanShutdown(files, path);
  // A clean shutdown writes both files, so either both have a trailer or neither has.
  read(LOG_START_CHECKPOINT, shutdown.clean && hasTrailer);
  read(RECOVERY_POINT_CHECKPOINT);
  read(CLEANER_CHECKPOINT);
  const stored = shutdown.clean ? withoutLaterCopies(found) : found;
  return {
    ...shutdown,
    highWatermarks: stored.get(HIGH_WATERMARK_CHECKPOINT)!.offsets,
    logStartOffsets: stored.get(LOG_START_CHECKPOINT)!.offsets,
    recoveryPoints: stored.get(RECOVERY_POINT_CHECKPOINT)!.offsets,
    cleanedOffsets: stored.get(CLEANER_CHECKPOINT)!.offsets,
    stored,
    problems: [...stored.values()].flatMap(({ problem }) => problem ?? []),
  };
}

const UNKNOWN_STATE: DirectoryState = {
  clean: false,
  brokerEpoch: -1,
  logStartOffsets: new Map(),
  recoveryPoints: new Map(),
  highWatermarks: new Map(),
  cleanedOffsets: new Map(),
  stored: new Map(),
  problems: [],
};

export class LogDirectory {
  readonly state: DirectoryState;
  /** The open logs in this directory. */
  readonly logs = new Set<PartitionLog>();
  private isLocked = true;
  /** The removal of the clean-shutdown marker, once it has started. */
  private inUse: Promise<void> | null = null;
  /** A cordoned directory gets no new replicas while another one is available (KIP-1066). */
  isCordoned = false;

  /** If `failure` is set, the directory starts offline and is never accessed. */
  constructor(
    private readonly files: FileSystem,
    readonly path: string,
    private readonly properties: MetaProperties | null,
    private readonly lock: FileLock,
    private failure: Error | null = null,
  ) {
    this.state = failure === null ? readState(files, path) : UNKNOWN_STATE;
  }

  /** Represents a directory that could not be opened (KIP-112). */
  static offline(files: FileSystem, path: string, failure: Error): LogDirectory {
    return new LogDirectory(files, path, null, { release() {} }, failure);
  }

  /** The directory ID (KIP-858), or an empty string if it could not be read. */
  get id(): string {
    return this.properties?.directoryId ?? "";
  }

  /** The absolute path, as reported to clients. */
  get absolutePath(): string {
    return this.files.absolutePath(this.path);
  }

  /** Returns the capacity and free space of the directory's disk. */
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

  /** The error that took the directory offline, or null. */
  get failureCause(): Error | null {
    return this.failure;
  }

  /**
   * Takes the directory and its logs offline after a disk failure, until the node restarts. Returns
   * those logs.
   */
  fail(error: Error): PartitionLog[] {
    this.failure ??= error;
    const offlineLogs = [...this.logs];
    this.logs.clear();
    for (const log of offlineLogs) log.takeOffline(error);
    this.release();
    return offlineLogs;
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

  /** Returns the offset up to which the log is compacted, or undefined if it never was. */
  cleanedOffset(log: PartitionLog): number | undefined {
    return this.state.cleanedOffsets.get(log.name)?.offset;
  }

  /**
   * Records that a log is compacted up to `offset`, for the next write of the cleaner checkpoint.
   */
  setCleanedOffset(log: PartitionLog, offset: number): void {
    this.state.cleanedOffsets.set(log.name, { partition: log.partition, offset });
  }

  /** Lowers the log's cleaner offset to `offset` if it is higher. */
  lowerCleanedOffset(log: PartitionLog, offset: number): void {
    if ((this.cleanedOffset(log) ?? 0) > offset) this.setCleanedOffset(log, offset);
  }

  /** Removes the log from this directory. The next checkpoints omit it. */
  removeLog(log: PartitionLog): void {
    this.logs.delete(log);
    this.clearCleanedOffset(log.name);
  }

  /** Clears the log's cleaner offset, so that the whole log is dirty. */
  clearCleanedOffset(name: string): void {
    this.state.cleanedOffsets.delete(name);
  }

  /** Writes the clean-shutdown marker. All logs must be closed and all checkpoints written. */
  markClean(brokerEpoch: number): Promise<void> {
    this.inUse = null;
    const path = joinPath(this.path, CLEAN_SHUTDOWN);
    return replaceFile(this.files, path, cleanShutdownBytes(brokerEpoch));
  }

  /** Releases the lock. Idempotent. */
  release(): void {
    if (!this.isLocked) return;
    this.isLocked = false;
    this.lock.release();
  }
}

/** Returns the path of a partition's directory within a log directory. */
export function partitionPath(directory: LogDirectory, log: PartitionLog["partition"]): string {
  return joinPath(directory.path, partitionDirectoryName(log));
}

/**
 * Chooses the directory for a new log: the uncordoned one with the fewest logs. Throws
 * KAFKA_STORAGE_ERROR if no directory is online.
 */
export function leastUsedDirectory(directories: readonly LogDirectory[]): LogDirectory {
  const online = directories.filter(({ isOffline }) => !isOffline);
  if (online.length === 0) {
    throw new KafkaError("KAFKA_STORAGE_ERROR", "No log directory is online");
  }
  const uncordoned = online.filter(({ isCordoned }) => !isCordoned);
  // The controller may have assigned the replica before it learned that all directories are
  // cordoned.
  if (uncordoned.length === 0) return online[0];
  return uncordoned.reduce((best, each) => each.logs.size < best.logs.size ? each : best);
}
