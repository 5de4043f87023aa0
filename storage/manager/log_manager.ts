/**
 * All logs of a node: where they lie, opening and deleting them, periodic work, and closing in order.
 */
import { afterSockets, type Clock } from "../../lib/async/clock.ts";
import { type CleanerOptions, LogCleaner } from "../cleaner/log_cleaner.ts";
import { type FileSystem, isDiskFailure, joinPath } from "../../lib/fs/files.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { Pacer } from "../../lib/async/pacer.ts";
import type { Random } from "../../lib/random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CheckpointedCuts } from "./checkpointed_truncation.ts";
import { DeletedLogs } from "./deleted_logs.ts";
import { DirectoryFailures } from "./directory_failures.ts";
import { DirectoryIo } from "./directory_io.ts";
import { FutureLogs, type PlacedLog } from "./future_logs.ts";
import type { PartitionLog } from "../log/log.ts";
import { LogClosing } from "./log_closing.ts";
import type { LogEnvironment } from "../log/log_environment.ts";
import type { LogConfig } from "../log/log_config.ts";
import { leastUsedDirectory, type LogDirectory, partitionPath } from "./log_directory.ts";
import { LogFlusher } from "./log_flusher.ts";
import { LogFolders } from "./partition_directories.ts";
import { LogOpener, type LogToOpen } from "./log_opener.ts";
import { OpenFiles } from "../segment/open_files.ts";
import { PeriodicWork, type WorkIntervals } from "./periodic_work.ts";
import type { RecoveryRunners } from "../recovery/recover_logs.ts";
import { TailCache } from "../segment/tail_cache.ts";
import {
  asideDirectoryName,
  partitionDirectoryName,
  type TopicPartition,
} from "../topic_partition.ts";

/** How many bytes all memory tails of a broker may hold together. */
export const TAIL_BYTES_MAX = 64 * 1024 * 1024;

export interface LogManagerOptions extends WorkIntervals, Pick<LogEnvironment, "cipher"> {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly directories: readonly LogDirectory[];
  readonly logger: LogOutput;
  /** Runs something at the end of the present turn of the event loop. */
  readonly defer: (run: () => void) => void;
  /** How many segment files may be open at one time. */
  readonly openFilesMax: number;
  /** How many bytes all memory tails together may hold. */
  readonly tailBytesMax: number;
  /** Null where nothing is compacted (`log.cleaner.enable`). */
  readonly cleaner: CleanerOptions | null;
  readonly recovery: RecoveryRunners;
}

export class LogManager {
  private readonly logs = new Map<string, PartitionLog>();
  private readonly directoryOf = new Map<PartitionLog, LogDirectory>();
  private readonly environment: LogEnvironment;
  private readonly flusher: LogFlusher;
  private readonly work: PeriodicWork;
  private readonly cleaner: LogCleaner | null;
  private readonly opener: LogOpener;
  /** Where logs lie that could not be opened, by name. */
  private readonly unopened = new Map<string, LogDirectory>();
  /** What lies in the directories before it is opened. */
  readonly folders: LogFolders;
  private readonly deleted: DeletedLogs;
  /** Copies that are on their way to other directories (KIP-113). */
  readonly futures: FutureLogs;
  readonly io: DirectoryIo;
  private readonly pacer: Pacer;
  private readonly failures: DirectoryFailures;
  readonly cuts: CheckpointedCuts;
  private readonly flushed = new Listeners<[log: PartitionLog, endOffset: number]>();

  constructor(private readonly options: LogManagerOptions) {
    const { clock, random } = options;
    this.failures = new DirectoryFailures({
      ...options,
      onLost: (directory, logs) => this.lose(directory, logs),
    });
    const { within, failedIn, takeOffline } = this.failures;
    this.environment = this.createEnvironment();
    this.flusher = new LogFlusher(
      options.defer,
      clock,
      options.logger,
      (log, endOffset) => this.flushed.tell(log, endOffset),
    );
    const pacer = this.pacer = new Pacer(clock, (run) => afterSockets(clock, run));
    const { files } = this.environment;
    const io = this.io = new DirectoryIo({
      ...options,
      files,
      pacer,
      onFailure: takeOffline,
      onRetry: failedIn,
    });
    const environment = { ...this.environment, syncLimitOf: io.syncLimitOf, onCreate: io.onCreate };
    this.opener = new LogOpener(environment, options.recovery, options.logger);
    this.folders = new LogFolders(
      options.files,
      random,
      options.directories,
      within,
      (directory, path) => this.deleted.addFolder(directory, path, 0),
    );
    this.cuts = new CheckpointedCuts({
      directoryOf: (log) => this.directoryOf.get(log),
      checkpointsOf: io.checkpointsOf,
      stopCleaning: (log) => this.cleaner?.forget(log),
    });
    this.deleted = new DeletedLogs({ files: options.files, clock, onFailure: failedIn });
    this.futures = new FutureLogs({
      files: options.files,
      random,
      io,
      open: (log) => this.opener.open(log),
      directoryOf: (log) => this.directoryOf.get(log),
      onBegin: (log) => this.cleaner?.forget(log),
      onReplaced: (old, oldFolder, now) => this.install(old, oldFolder, now),
      giveUp: (future) => this.renameToDelete(future),
      onDiskFailure: takeOffline,
    });
    this.work = new PeriodicWork(options, {
      clock,
      logger: options.logger,
      pacer,
      logs: () => this.logs.values(),
      logsAndFutures: () => this.withFutures(),
      checkpoint: (kind) => io.checkpoint(kind),
      syncIfDue: (log) => this.flusher.syncIfDue(log),
    });
    this.cleaner = options.cleaner === null ? null : this.createCleaner(options.cleaner);
  }

  private createEnvironment(): LogEnvironment {
    const { options } = this;
    const { clock, random } = options;
    const openFiles = new OpenFiles(options.files, options.openFilesMax);
    return {
      files: openFiles.sparing,
      openFiles,
      clock,
      random,
      cipher: options.cipher,
      tail: new TailCache(options.tailBytesMax),
      onDirty: (log) => this.flusher.markDirty(log),
      onFailure: (log, error) => this.failures.logFailed(log, error),
      report: (message) => options.logger.warn(message),
    };
  }

  private createCleaner(cleaner: CleanerOptions): LogCleaner {
    const { options, pacer, io } = this;
    return new LogCleaner(cleaner, {
      clock: options.clock,
      logger: cleaner.logger ?? options.logger,
      pacer,
      logs: () => this.cleanable(),
      directoryOf: (log) => this.futures.of(log.partition) ? undefined : this.directoryOf.get(log),
      checkpointsOf: io.checkpointsOf,
      enforceRetention: (log) => this.work.enforceRetentionOf(log),
      onDiskFailure: this.failures.takeOffline,
      cipher: options.cipher,
    });
  }

  /** Has `listener` told of each log once what was appended up to `endOffset` is as safe as it has to be. */
  onFlushed(listener: (log: PartitionLog, endOffset: number) => void): void {
    this.flushed.add(listener);
  }

  /** Has `listener` told at the end of the turn in which a log became unusable. */
  onOffline(listener: (log: PartitionLog) => void): void {
    this.failures.logOffline.add(listener);
  }

  /** The same for a directory, after its logs. */
  onDirectoryOffline(listener: (directory: LogDirectory) => void): void {
    this.failures.directoryOffline.add(listener);
  }

  /** What single logs outside of this manager (the metadata log) share with it. */
  get logEnvironment(): LogEnvironment {
    return this.environment;
  }

  get all(): IterableIterator<PartitionLog> {
    return this.logs.values();
  }

  /** Those that are copies in the making, too. */
  private *withFutures(): Generator<PartitionLog> {
    yield* this.logs.values();
    for (const { log } of this.futures.all) yield log;
  }

  /** A log that is being copied is not compacted, or the copy would not be one. */
  private *cleanable(): Generator<PartitionLog> {
    for (const log of this.logs.values()) {
      if (this.futures.of(log.partition) === undefined) yield log;
    }
  }

  get(partition: TopicPartition): PartitionLog | undefined {
    return this.logs.get(partitionDirectoryName(partition));
  }

  get directories(): readonly LogDirectory[] {
    return this.options.directories;
  }

  /** Runs `then` once everything that was appended in this turn is on file. */
  whenFlushed(then: () => void): void {
    this.flusher.whenFlushed(then);
  }

  /** The id of the directory that a log lies in. */
  directoryIdOf(log: PartitionLog): string {
    return this.directoryOf.get(log)?.id ?? "";
  }

  /**
   * Recovers the logs that are about to be opened, off the event loop, where an unclean stop or damage
   * made that necessary. Throws `JobAbortedError` where `stopRecovery` was called before the end.
   */
  async recover(logs: readonly LogToOpen[]): ReturnType<LogOpener["recover"]> {
    const result = await this.opener.recover(logs);
    await this.io.markInUse();
    return result;
  }

  /** Ends recovery soon; every log stays as recoverable as it was. */
  stopRecovery(): void {
    this.opener.stop();
  }

  /**
   * Opens a partition's log, where it lies or, a new one without a directory of its own, in that with
   * the fewest, the next one where the disk fails there. Those that are cordoned are left aside.
   * Throws KAFKA_STORAGE_ERROR where no such directory is online, else what `loadLog` does.
   */
  open(
    partition: TopicPartition,
    topicId: string,
    config: LogConfig,
    directory?: LogDirectory,
  ): PartitionLog {
    for (;;) {
      const chosen = directory ?? leastUsedDirectory(this.directories);
      if (chosen.isOffline) {
        const name = partitionDirectoryName(partition);
        throw new KafkaError("KAFKA_STORAGE_ERROR", `${name} is in an offline directory`);
      }
      try {
        return this.openIn(chosen, partition, topicId, config);
      } catch (error) {
        if (!isDiskFailure(error)) throw error;
        this.failures.takeOffline(chosen, error as Error);
      }
    }
  }

  private openIn(
    directory: LogDirectory,
    partition: TopicPartition,
    topicId: string,
    config: LogConfig,
  ): PartitionLog {
    const name = partitionDirectoryName(partition);
    this.unopened.set(name, directory);
    const log = this.opener.open({ partition, topicId, config, directory });
    this.unopened.delete(name);
    this.logs.set(name, log);
    this.directoryOf.set(log, directory);
    this.io.add(log, directory);
    return log;
  }

  /** See `LogCleaner.isUncleanable`. */
  readonly isUncleanable = (log: PartitionLog) => this.cleaner?.isUncleanable(log) ?? false;

  /** Cuts a log as `PartitionLog.truncateTo` does, and what checkpoints know of it. */
  truncateTo(log: PartitionLog, offset: number): Promise<boolean> {
    return this.cuts.truncateTo(log, offset);
  }

  /** The same for `PartitionLog.truncateFullyAndStartAt`. */
  truncateFullyAndStartAt(log: PartitionLog, offset: number): Promise<void> {
    return this.cuts.truncateFullyAndStartAt(log, offset);
  }

  /**
   * Gives up a partition: its folder is renamed at once and removed a little later. That of a log that
   * could not be opened is kept aside.
   */
  delete(partition: TopicPartition): void {
    const name = partitionDirectoryName(partition);
    const unopenedIn = this.unopened.get(name);
    if (unopenedIn !== undefined) {
      this.unopened.delete(name);
      this.failures.within(unopenedIn, () => {
        const isThere = this.options.files.exists(partitionPath(unopenedIn, partition));
        if (isThere) this.folders.putAside({ directory: unopenedIn, name, partition: name });
      });
    }
    const log = this.logs.get(name);
    const directory = log === undefined ? undefined : this.directoryOf.get(log);
    if (log === undefined || directory === undefined) return;
    this.futures.drop(partition);
    this.renameToDelete({ log, directory });
  }

  private renameToDelete({ log, directory }: PlacedLog): void {
    const { files, random } = this.options;
    const path = joinPath(directory.path, asideDirectoryName(log.name, "delete", random));
    this.leave({ log, directory });
    log.retire();
    this.failures.within(directory, () => files.rename(log.directory, path));
    this.deleted.add(log, directory, path);
  }

  /** The log does not lie in its directory any more. */
  private leave({ log, directory }: PlacedLog): void {
    directory.forget(log);
    this.forget(log);
  }

  /** Removes, after a delay in milliseconds, what earlier runs had given up but not removed. */
  removeDeletedFolders(delayMs: number): void {
    for (const { directory, name } of this.folders.ofKind("delete")) {
      this.deleted.addFolder(directory, joinPath(directory.path, name), delayMs);
    }
  }

  /** The log is not this manager's any more. */
  private forget(log: PartitionLog): void {
    if (this.logs.get(log.name) === log) this.logs.delete(log.name);
    this.futures.forget(log);
    this.directoryOf.delete(log);
    this.flusher.forget(log);
    this.cleaner?.forget(log);
  }

  /** A copy has taken a log's place; the old log's folder, which has its last name, goes a little later. */
  private install(old: PlacedLog, oldFolder: string, now: PlacedLog): void {
    const cleanedOffset = old.directory.cleanedOffset(old.log);
    this.leave(old);
    this.deleted.add(old.log, old.directory, oldFolder);
    this.logs.set(now.log.name, now.log);
    this.directoryOf.set(now.log, now.directory);
    if (cleanedOffset !== undefined) {
      now.directory.noteCleaned(now.log, cleanedOffset);
    }
    for (const { directory } of [old, now]) void this.io.checkpointsOf(directory).writeAll();
    // Whoever waits for what the old log was to bring to file or device is told of the new one.
    this.flusher.markDirty(now.log);
  }

  /** Starts the periodic work. Resolves once the checkpoints match the open logs; never rejects. */
  start(): Promise<void> {
    this.work.start();
    this.cleaner?.start();
    return this.io.start();
  }

  /** The broker's settings of the cleaner have changed. */
  reconfigureCleaner(): void {
    this.cleaner?.reconfigure();
  }

  /** A directory is offline, and these logs with it. */
  private lose(directory: LogDirectory, logs: readonly PartitionLog[]): void {
    for (const log of logs) this.forget(log);
    this.deleted.abandon(directory);
    this.opener.abandon(directory);
  }

  /** Says which directories could not be opened. */
  announceOffline(): void {
    this.failures.announceOffline();
  }

  /** Closes all logs in order and notes that the folders are clean. */
  async close(brokerEpoch: number): Promise<void> {
    await this.cleaner?.stop();
    this.work.stop();
    this.deleted.abandon();
    this.flusher.flush();
    const incomplete = new Set(this.unopened.values());
    const closing = new LogClosing(this.options.files, this.options.logger, this.pacer);
    await Promise.all(this.options.directories.map(async (directory) => {
      if (await closing.close(directory) && !incomplete.has(directory)) {
        await this.io.markClean(directory, brokerEpoch);
      }
      directory.release();
    }));
  }

  /** Lets go of everything without writing: what a crash would do, for tests. */
  abandon(): void {
    this.cleaner?.abandon();
    this.opener.stop();
    this.opener.abandon();
    this.work.stop();
    this.deleted.abandon();
    this.flusher.abandon();
    for (const log of this.withFutures()) log.abandon();
    for (const directory of this.options.directories) directory.release();
  }
}
