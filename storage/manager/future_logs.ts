/**
 * A node's future logs, and the swap in which one replaces the current log. The swap happens within
 * one event loop iteration, and a crash between any two steps leaves a complete log for the next
 * startup.
 *
 * The current log's directory is renamed first, so only the future log exists between the two
 * renames. By then the controller has assigned the replica to the new log directory (KIP-858), so
 * the next startup, of Takhin or of Apache Kafka, promotes the future log.
 */
import { type FileSystem, isDiskFailure, joinPath } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import type { DirectoryIo } from "./directory_io.ts";
import type { PartitionLog } from "../log/log.ts";
import { type LogDirectory, partitionPath } from "./log_directory.ts";
import type { PartitionDirectory } from "./partition_directories.ts";
import type { LogToOpen } from "./log_opener.ts";
import {
  futureDirectoryName,
  partitionDirectoryName,
  type TopicPartition,
  uniqueDirectoryName,
} from "../topic_partition.ts";

/** A log and the log directory that contains it. */
export interface LogInDirectory {
  readonly log: PartitionLog;
  readonly directory: LogDirectory;
}

export interface FutureLogsOptions {
  readonly files: FileSystem;
  readonly random: Random;
  readonly io: DirectoryIo;
  readonly open: (log: LogToOpen) => PartitionLog;
  /** Returns the log directory of an open log. */
  readonly directoryOf: (log: PartitionLog) => LogDirectory | undefined;
  /** Called before a log is copied. */
  readonly onCreate: (log: PartitionLog) => void;
  /**
   * Called after a future log has replaced the current log, whose directory was renamed to
   * `oldPath`.
   */
  readonly onReplaced: (old: LogInDirectory, oldPath: string, replacement: LogInDirectory) => void;
  /** Deletes a future log that is no longer needed. */
  readonly deleteFuture: (future: LogInDirectory) => void;
  /** Called when a directory's disk fails. */
  readonly onDiskFailure: (directory: LogDirectory, error: Error) => void;
}

export class FutureLogs {
  /** By partition (`TOPIC-N`). */
  private readonly logs = new Map<string, LogInDirectory>();

  constructor(private readonly options: FutureLogsOptions) {}

  /** The future log of a partition, if it has one. */
  of(partition: TopicPartition): LogInDirectory | undefined {
    if (this.logs.size === 0) return undefined; // Fast path: this is called often, for every log.
    return this.logs.get(partitionDirectoryName(partition));
  }

  get all(): IterableIterator<LogInDirectory> {
    return this.logs.values();
  }

  /** Creates a future log in another directory, starting at `baseOffset`. Propagates I/O errors. */
  create(log: PartitionLog, directory: LogDirectory, baseOffset: number): PartitionLog {
    const name = futureDirectoryName(log.partition, this.options.random);
    this.options.onCreate(log);
    const copy = this.openIn(directory, name, log, baseOffset);
    copy.copyRemoteStartFrom(log);
    return copy;
  }

  /** Opens a future log from an earlier run. Throws the same errors as `loadLog`. */
  open(log: PartitionLog, { directory, name }: PartitionDirectory): PartitionLog {
    return this.openIn(directory, name, log, 0);
  }

  private openIn(
    directory: LogDirectory,
    name: string,
    { partition, topicId, config }: PartitionLog,
    baseOffset: number,
  ): PartitionLog {
    const path = joinPath(directory.path, name);
    const request = { partition, topicId, config, directory, path, baseOffset };
    const log = this.runInDirectory(directory, () => this.options.open(request));
    this.logs.set(log.name, { log, directory });
    this.options.io.add(log, directory);
    return log;
  }

  /**
   * Runs an operation on a directory and rethrows any error. A disk failure takes the directory
   * offline.
   */
  private runInDirectory<T>(directory: LogDirectory, run: () => T): T {
    try {
      return run();
    } catch (error) {
      if (isDiskFailure(error)) this.options.onDiskFailure(directory, error as Error);
      throw error;
    }
  }

  /** Deletes the partition's future log, if any. */
  drop(partition: TopicPartition): void {
    const future = this.of(partition);
    if (future !== undefined) this.options.deleteFuture(future);
  }

  /** Unregisters the log if it is a future log. */
  unregister(log: PartitionLog): void {
    if (this.logs.get(log.name)?.log === log) this.logs.delete(log.name);
  }

  /** Whether a crash would leave as much of the future log as of the current one. */
  isReplaceable(log: PartitionLog): boolean {
    const { log: copy, directory } = this.of(log.partition)!;
    return copy.durableOffset >= log.durableOffset && !copy.syncs.blocksAcks &&
      copy.leaderEpochs.hasWritten(log.leaderEpochs.all) &&
      this.options.io.checkpointsOf(directory).durableLogStart(copy) >= copy.logStartOffset;
  }

  /**
   * Fsyncs a future log that has caught up, with its leader epochs and log start offset, and then calls
   * `onSynced`. The fsyncs of the current log wait until it returns; otherwise the future log of a topic with
   * `flush.messages=1` might never become replaceable.
   */
  syncCopy(log: PartitionLog, onSynced: () => void): Promise<void> {
    const { log: copy, directory } = this.of(log.partition)!;
    const checkpoints = this.options.io.checkpointsOf(directory);
    copy.leaderEpochs.copyFrom(log.leaderEpochs);
    const done = Promise.all([
      copy.sync(),
      copy.syncs.leaderEpochs(),
      checkpoints.writeLogStart(copy),
    ]).then(onSynced);
    log.syncs.delayUntil(done.catch(() => {})); // A failed copy must not fail the current log.
    return done;
  }

  /**
   * Replaces the current log with its future log, which must be caught up and replaceable. Returns
   * the new log. On an I/O error, it throws and nothing has changed.
   */
  replace(log: PartitionLog): PartitionLog {
    const current = { log, directory: this.options.directoryOf(log)! };
    const future = this.of(log.partition)!;
    future.log.copyStateFrom(log);
    const oldPath = this.rename(current, future);
    // If a power failure undid both renames, the old log would return without later records.
    const renamed = [current, future].map(({ directory }) => this.options.io.sync(directory));
    // Records that await the old log's fsync are already fsynced in the copy, so nothing else holds them.
    if (log.mustSync) future.log.syncs.blockAcksUntil(Promise.all(renamed));
    else future.log.syncs.delayUntil(Promise.all(renamed));
    this.logs.delete(log.name);
    this.options.onReplaced(current, oldPath, future);
    return future.log;
  }

  /** Renames both directories. Returns the new path of the replaced log. */
  private rename(current: LogInDirectory, future: LogInDirectory): string {
    const { files, random } = this.options;
    const { name, partition } = current.log;
    const from = current.log.directory;
    const deletedPath = joinPath(
      current.directory.path,
      uniqueDirectoryName(name, "delete", random),
    );
    const to = partitionPath(future.directory, partition);
    this.runInDirectory(current.directory, () => files.rename(from, deletedPath));
    try {
      this.runInDirectory(future.directory, () => files.rename(future.log.directory, to));
    } catch (error) {
      this.runInDirectory(current.directory, () => files.rename(deletedPath, from));
      throw error;
    }
    current.log.movedTo(deletedPath);
    future.log.movedTo(to);
    return deletedPath;
  }
}
