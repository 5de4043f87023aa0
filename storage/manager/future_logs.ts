/**
 * The future logs of a node, and the moment in which one takes the place of the log that it is a copy
 * of: within one turn of the event loop, and so that a kill between any two steps leaves a whole log
 * that the next start finds.
 *
 * The folder of the old log is renamed first. Between the two renames only the future log is there;
 * the controller knows by then that the replica lies in its directory (KIP-858), so that the next
 * start, Apache Kafka's too, gives it the partition's name.
 */
import { type FileSystem, isDiskFailure, joinPath } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import type { DirectoryIo } from "./directory_io.ts";
import type { PartitionLog } from "../log/log.ts";
import { type LogDirectory, partitionPath } from "./log_directory.ts";
import type { LogFolder } from "./partition_directories.ts";
import type { LogToOpen } from "./log_opener.ts";
import {
  asideDirectoryName,
  futureDirectoryName,
  partitionDirectoryName,
  type TopicPartition,
} from "../topic_partition.ts";

/** A log and the directory that it lies in. */
export interface PlacedLog {
  readonly log: PartitionLog;
  readonly directory: LogDirectory;
}

export interface FutureLogsOptions {
  readonly files: FileSystem;
  readonly random: Random;
  readonly io: DirectoryIo;
  readonly open: (log: LogToOpen) => PartitionLog;
  /** Where a log lies that is in use. */
  readonly directoryOf: (log: PartitionLog) => LogDirectory | undefined;
  /** Called before a log is copied. */
  readonly onBegin: (log: PartitionLog) => void;
  /** Called when a copy has taken a log's place, and the log's folder has its last name. */
  readonly onReplaced: (old: PlacedLog, oldFolder: string, now: PlacedLog) => void;
  /** Removes a future log that nobody wants any more. */
  readonly giveUp: (future: PlacedLog) => void;
  /** Told where the disk of a directory fails. */
  readonly onDiskFailure: (directory: LogDirectory, error: Error) => void;
}

export class FutureLogs {
  /** By partition (`TOPIC-N`). */
  private readonly logs = new Map<string, PlacedLog>();

  constructor(private readonly options: FutureLogsOptions) {}

  /** The future log of a partition, if it has one. */
  of(partition: TopicPartition): PlacedLog | undefined {
    if (this.logs.size === 0) return undefined; // It is asked of every log, again and again.
    return this.logs.get(partitionDirectoryName(partition));
  }

  get all(): IterableIterator<PlacedLog> {
    return this.logs.values();
  }

  /**
   * Begins a copy of a log in another directory, where its records begin at `baseOffset`. Throws what
   * the disk throws.
   */
  create(log: PartitionLog, directory: LogDirectory, baseOffset: number): PartitionLog {
    const name = futureDirectoryName(log.partition, this.options.random);
    this.options.onBegin(log);
    return this.openIn(directory, name, log, baseOffset);
  }

  /** Goes on with a copy that an earlier run began. Throws what `loadLog` does. */
  open(log: PartitionLog, { directory, name }: LogFolder): PartitionLog {
    return this.openIn(directory, name, log, 0);
  }

  private openIn(
    directory: LogDirectory,
    name: string,
    { partition, topicId, config }: PartitionLog,
    baseOffset: number,
  ): PartitionLog {
    const path = joinPath(directory.path, name);
    const wanted = { partition, topicId, config, directory, path, baseOffset };
    const log = this.within(directory, () => this.options.open(wanted));
    this.logs.set(log.name, { log, directory });
    this.options.io.add(log, directory);
    return log;
  }

  /** Runs what touches a directory; what fails takes it offline, and is thrown. */
  private within<T>(directory: LogDirectory, run: () => T): T {
    try {
      return run();
    } catch (error) {
      if (isDiskFailure(error)) this.options.onDiskFailure(directory, error as Error);
      throw error;
    }
  }

  /** Gives up the future log of a partition, if there is one. */
  drop(partition: TopicPartition): void {
    const future = this.of(partition);
    if (future !== undefined) this.options.giveUp(future);
  }

  /** A log is not in use any more: if it is a future log, it is none now. */
  forget(log: PartitionLog): void {
    if (this.logs.get(log.name)?.log === log) this.logs.delete(log.name);
  }

  /** Whether a crash would leave as much of the future log as of the current one. */
  isReplaceable(log: PartitionLog): boolean {
    const { log: copy, directory } = this.of(log.partition)!;
    return copy.durableOffset >= log.durableOffset && !copy.syncs.blocksAcks &&
      copy.leaderEpochs.hasWritten(log.leaderEpochs.all) &&
      this.options.io.checkpointsOf(directory).hasLogStart(copy);
  }

  /**
   * Fsyncs a future log that has caught up, with its leader epochs and log start offset, and then calls
   * `onSynced`. The fsyncs of the current log wait until that returns, or the future log of a topic with
   * `flush.messages=1` might never become replaceable.
   */
  syncCopy(log: PartitionLog, onSynced: () => void): Promise<void> {
    const { log: copy, directory } = this.of(log.partition)!;
    const checkpoints = this.options.io.checkpointsOf(directory);
    copy.leaderEpochs.copyFrom(log.leaderEpochs);
    const done = Promise.all([
      copy.sync(),
      copy.syncs.leaderEpochs(),
      checkpoints.hasLogStart(copy) ? null : checkpoints.write("logStartOffsets"),
    ]).then(onSynced);
    log.syncs.delayUntil(done.catch(() => {})); // A failed copy must not fail the current log.
    return done;
  }

  /**
   * Puts a future log that has caught up, and is replaceable, in the log's place. Returns the new log.
   * Throws what the disk throws; then nothing has changed.
   */
  replace(log: PartitionLog): PartitionLog {
    const current = { log, directory: this.options.directoryOf(log)! };
    const future = this.of(log.partition)!;
    future.log.takeOver(log);
    const oldFolder = this.rename(current, future);
    // If a power failure undid both renames, the old log would return without later records.
    const renamed = [current, future].map(({ directory }) => this.options.io.sync(directory));
    future.log.syncs.delayUntil(Promise.all(renamed));
    this.logs.delete(log.name);
    this.options.onReplaced(current, oldFolder, future);
    return future.log;
  }

  /** Gives both folders their new names. Returns that of the current log. */
  private rename(current: PlacedLog, future: PlacedLog): string {
    const { files, random } = this.options;
    const { name, partition } = current.log;
    const from = current.log.directory;
    const aside = joinPath(current.directory.path, asideDirectoryName(name, "delete", random));
    const to = partitionPath(future.directory, partition);
    this.within(current.directory, () => files.rename(from, aside));
    try {
      this.within(future.directory, () => files.rename(future.log.directory, to));
    } catch (error) {
      this.within(current.directory, () => files.rename(aside, from));
      throw error;
    }
    current.log.movedTo(aside);
    future.log.movedTo(to);
    return aside;
  }
}
