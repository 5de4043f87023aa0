/**
 * Manages a node's logs: directory placement, opening, deletion, periodic tasks and graceful
 * shutdown.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { type CleanerOptions, LogCleaner } from "../cleaner/log_cleaner.ts";
import { type FileSystem, isDiskFailure, joinPath } from "../../lib/fs/files.ts";
import { caseVariantOf } from "../../lib/fs/letter_case.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { type Scheduler, schedulerOf } from "../../lib/async/scheduler.ts";
import type { Random } from "../../lib/random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CheckpointedTruncation } from "./checkpointed_truncation.ts";
import { DeletedLogs } from "./deleted_logs.ts";
import { DirectoryFailures } from "./directory_failures.ts";
import { DirectoryIo } from "./directory_io.ts";
import { FutureLogs, type LogInDirectory } from "./future_logs.ts";
import type { PartitionLog } from "../log/log.ts";
import { LogClosing } from "./log_closing.ts";
import type { LogEnvironment, RepairService } from "../log/log_environment.ts";
import type { LogConfig } from "../log/log_config.ts";
import { leastUsedDirectory, type LogDirectory, partitionPath } from "./log_directory.ts";
import { LogFlusher } from "./log_flusher.ts";
import { LogSyncer } from "./log_syncer.ts";
import { PartitionDirectories } from "./partition_directories.ts";
import { LogOpener, type LogToRecover } from "./log_opener.ts";
import { DiskLoads } from "../segment/disk_loads.ts";
import { OpenFiles } from "../segment/open_files.ts";
import { LogMaintenance, type WorkIntervals } from "./periodic_work.ts";
import type { RecoveryRunners } from "../recovery/recover_logs.ts";
import type { Disks } from "../space/disks.ts";
import { TailCache } from "../segment/tail_cache.ts";
import {
  partitionDirectoryName,
  type TopicPartition,
  uniqueDirectoryName,
} from "../topic_partition.ts";
import type { DirectoryWriteback } from "../writeback/directory_writeback.ts";

/** Maximum combined size of a broker's in-memory log tails. */
export const TAIL_BYTES_MAX = 64 * 1024 * 1024;

export interface LogManagerOptions extends WorkIntervals, Pick<LogEnvironment, "cipher"> {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly random: Random;
  readonly directories: readonly LogDirectory[];
  readonly logger: LogOutput;
  /** Runs a callback at the end of the current event loop iteration. */
  readonly defer: (run: () => void) => void;
  /** Maximum number of open segment files. */
  readonly openFilesMax: number;
  /** Maximum combined size of the in-memory log tails. */
  readonly tailBytesMax: number;
  /** `takhin.log.writeback.backlog.ms`. */
  readonly writebackBacklogMs: number;
  /** Null if compaction is disabled (`log.cleaner.enable`). */
  readonly cleaner: CleanerOptions | null;
  readonly recovery: RecoveryRunners;
  readonly disks?: Disks;
}

export class LogManager {
  private readonly logs = new Map<string, PartitionLog>();
  private readonly directoryOf = new Map<PartitionLog, LogDirectory>();
  private readonly environment: LogEnvironment;
  private readonly flusher: LogFlusher;
  private readonly syncer: LogSyncer;
  private readonly work: LogMaintenance;
  private readonly cleaner: LogCleaner | null;
  private readonly opener: LogOpener;
  /** The directories of logs that failed to open, by partition name. */
  private readonly unopened = new Map<string, LogDirectory>();
  /** The partition directories on disk, for use before logs are opened. */
  readonly partitionDirectories: PartitionDirectories;
  private readonly deleted: DeletedLogs;
  /** The future logs of replicas that are moving to another directory (KIP-113). */
  readonly futures: FutureLogs;
  readonly io: DirectoryIo;
  private readonly scheduler: Scheduler;
  private readonly failures: DirectoryFailures;
  readonly truncation: CheckpointedTruncation;
  /** Notified of each log that `open` returns. */
  readonly opened = new Listeners<[log: PartitionLog]>();
  private readonly flushed = new Listeners<[log: PartitionLog, endOffset: number]>();

  constructor(private readonly options: LogManagerOptions) {
    const { clock, random } = options;
    this.failures = new DirectoryFailures({
      ...options,
      onLost: (directory, logs) => this.dropDirectory(directory, logs),
    });
    const { within, handleError, takeOffline } = this.failures;
    this.environment = this.createEnvironment();
    this.syncer = new LogSyncer({
      logger: options.logger,
      sharedSyncOf: (log) => this.io.sharedSyncOf(this.directoryOf.get(log)),
      onSynced: (log, endOffset) => this.flusher.onSynced(log, endOffset),
    });
    this.flusher = new LogFlusher(
      options.defer,
      clock,
      options.logger,
      this.syncer,
      (log, endOffset) => this.flushed.emit(log, endOffset),
    );
    const scheduler = this.scheduler = schedulerOf(clock);
    const { files } = this.environment;
    const io = this.io = new DirectoryIo({
      ...options,
      files,
      scheduler,
      syncer: this.syncer,
      onFailure: takeOffline,
      onRetry: handleError,
    });
    const { scheduleRemoval } = io;
    this.opener = this.createOpener();
    this.partitionDirectories = new PartitionDirectories(
      options.files,
      random,
      options.directories,
      within,
      (directory, path) => this.deleted.addDirectory(directory, path, 0),
    );
    this.truncation = new CheckpointedTruncation({
      directoryOf: (log) => this.directoryOf.get(log),
      checkpointsOf: io.checkpointsOf,
      stopCleaning: (log) => this.cleaner?.cancel(log),
    });
    this.deleted = new DeletedLogs({
      files: options.files,
      clock,
      scheduleRemoval,
      onFailure: handleError,
    });
    this.futures = this.createFutures();
    this.work = new LogMaintenance(options, {
      clock,
      logger: options.logger,
      scheduler,
      logs: () => this.logs.values(),
      logsAndFutures: () => this.withFutures(),
      checkpoint: (kind) => io.checkpoint(kind),
      verifyCheckpoints: () => this.directories.forEach((each) => io.checkpointsOf(each).verify()),
      syncIfDue: (log) => this.flusher.syncIfDue(log),
    });
    this.cleaner = options.cleaner === null ? null : this.createCleaner(options.cleaner);
  }

  private createFutures(): FutureLogs {
    return new FutureLogs({
      files: this.options.files,
      random: this.options.random,
      io: this.io,
      open: (log) => this.opener.open(log),
      directoryOf: (log) => this.directoryOf.get(log),
      onCreate: (log) => this.cleaner?.cancel(log),
      onReplaced: (old, oldPath, replacement) => this.install(old, oldPath, replacement),
      deleteFuture: (future) => this.scheduleDeletion(future),
      onDiskFailure: this.failures.takeOffline,
    });
  }

  private createEnvironment(): LogEnvironment {
    const { options } = this;
    const { clock, random } = options;
    const openFiles = new OpenFiles(options.files, options.openFilesMax);
    return {
      files: openFiles.retryingFiles,
      openFiles,
      clock,
      random,
      cipher: options.cipher,
      loads: new DiskLoads(clock, options.directories.length),
      tail: new TailCache(options.tailBytesMax),
      onDirty: (log) => this.flusher.markDirty(log),
      onFailure: (log, error) => this.failures.logFailed(log, error),
      report: (message) => options.logger.warn(message),
    };
  }

  private createOpener(): LogOpener {
    const { syncLimitOf, writebackAt, onCreate, scheduleRemoval } = this.io;
    const perDirectory = { syncLimitOf, writebackAt, onCreate, scheduleRemoval };
    const { recovery, logger } = this.options;
    return new LogOpener({ ...this.environment, ...perDirectory }, recovery, logger);
  }

  private createCleaner(cleaner: CleanerOptions): LogCleaner {
    const { options, scheduler, io } = this;
    return new LogCleaner(cleaner, {
      clock: options.clock,
      logger: cleaner.logger ?? options.logger,
      scheduler,
      logs: () => this.cleanable(),
      directoryOf: (log) => this.futures.of(log.partition) ? undefined : this.directoryOf.get(log),
      checkpointsOf: io.checkpointsOf,
      enforceRetention: (log) => this.work.enforceRetentionOf(log),
      onDiskFailure: this.failures.takeOffline,
      cipher: options.cipher,
    });
  }

  /** Call it before any log is recovered or opened. */
  enableRepairs(repairs: RepairService): void {
    this.opener.enableRepairs(repairs);
  }

  /** Calls `listener` once a log is as durable as its config requires, up to `endOffset`. */
  onFlushed(listener: (log: PartitionLog, endOffset: number) => void): void {
    this.flushed.add(listener);
  }

  /** Calls `listener` at the end of the event loop iteration in which a log went offline. */
  onOffline(listener: (log: PartitionLog) => void): void {
    this.failures.logOffline.add(listener);
  }

  /** Calls `listener` when a directory goes offline, after the listeners for its logs. */
  onDirectoryOffline(listener: (directory: LogDirectory) => void): void {
    this.failures.directoryOffline.add(listener);
  }

  /** The environment shared with logs outside this manager, such as the metadata log. */
  get logEnvironment(): LogEnvironment {
    return this.environment;
  }

  get all(): IterableIterator<PartitionLog> {
    return this.logs.values();
  }

  /** Yields all logs, including future logs. */
  private *withFutures(): Generator<PartitionLog> {
    yield* this.logs.values();
    for (const { log } of this.futures.all) yield log;
  }

  /** A log that has a future log is not compacted, or the two would diverge. */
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

  /**
   * Runs `callback` once all appends of this event loop iteration are written to the page cache.
   */
  whenFlushed(callback: () => void): void {
    this.flusher.whenFlushed(callback);
  }

  /** Writes the pending appends and the log's inventory, so that the time counts toward the caller's step. */
  writeNow(log: PartitionLog): void {
    this.flusher.writeDirty();
    log.integrity?.saveEarly();
  }

  /** See `LogSyncer.syncAndWait`. */
  syncAndWait(log: PartitionLog): Promise<void> {
    return this.syncer.syncAndWait(log);
  }

  /** See `LogSyncer.syncInBackground`. */
  syncInBackground(log: PartitionLog): void {
    this.syncer.syncInBackground(log);
  }

  /** See `LogFlusher.isIdle`. */
  isIdle(log: PartitionLog): boolean {
    return this.flusher.isIdle(log);
  }

  /** Returns the ID of the directory that contains the log. */
  directoryIdOf(log: PartitionLog): string {
    return this.directoryOf.get(log)?.id ?? "";
  }

  /** See `DirectoryCheckpoints.writeLogStart`. The logs of a directory share their writes. */
  checkpointLogStart(log: PartitionLog): Promise<void> | null {
    const directory = this.directoryOf.get(log);
    return directory === undefined ? null : this.io.checkpointsOf(directory).writeLogStart(log);
  }

  /** See `DirectoryCheckpoints.pollLogStart`. Returns true if the log is offline or deleted. */
  pollLogStart(log: PartitionLog): boolean {
    const directory = this.directoryOf.get(log);
    return directory === undefined || this.io.checkpointsOf(directory).pollLogStart(log);
  }

  /** The log start offset that would survive a power failure, unless the log is offline or deleted. */
  durableLogStart(log: PartitionLog): number {
    const directory = this.directoryOf.get(log);
    return directory ? this.io.checkpointsOf(directory).durableLogStart(log) : log.logStartOffset;
  }

  /** Returns the writeback of the log's directory, or undefined if the log is offline or deleted. */
  writebackOf(log: PartitionLog): DirectoryWriteback | undefined {
    const directory = this.directoryOf.get(log);
    return directory && this.io.writebackOf(directory);
  }

  /**
   * Recovers logs off the event loop before they are opened, if an unclean shutdown or corruption
   * requires it. Throws `JobAbortedError` if `stopRecovery` interrupts it.
   */
  async recover(logs: readonly LogToRecover[]): ReturnType<LogOpener["recover"]> {
    const result = await this.opener.recover(logs);
    await this.io.markInUse();
    return result;
  }

  /** Aborts recovery as soon as possible. Every log remains recoverable. */
  stopRecovery(): void {
    this.opener.stop();
  }

  /**
   * Opens a partition's log in `directory`. By default, uses the uncordoned directory with the
   * fewest logs, and tries the next one after a disk failure. Throws KAFKA_STORAGE_ERROR if no
   * suitable directory is online, and otherwise the same errors as `loadLog`.
   */
  open(
    partition: TopicPartition,
    topicId: string,
    config: LogConfig,
    directory?: LogDirectory,
  ): PartitionLog {
    for (;;) {
      const chosen = directory ?? leastUsedDirectory(this.io.directoriesWithSpace);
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

  /** See `LogOpener.recoverNow`. */
  recoverNow(log: LogToRecover): void {
    this.opener.recoverNow(log);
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
    this.opened.emit(log);
    return log;
  }

  /** Marks a compacted log as entirely dirty, before it gets records that another replica retains. */
  async restartCleaning(log: PartitionLog): Promise<void> {
    const directory = this.directoryOf.get(log);
    this.cleaner?.cancel(log);
    if (directory?.cleanedOffset(log) === undefined) return;
    directory.clearCleanedOffset(log.name);
    await this.io.checkpointsOf(directory).write("cleanedOffsets");
  }

  /** See `LogCleaner.isUncleanable`. */
  readonly isUncleanable = (log: PartitionLog) => this.cleaner?.isUncleanable(log) ?? false;

  /** Calls `PartitionLog.truncateTo` and lowers the checkpoints. */
  truncateTo(log: PartitionLog, offset: number): Promise<boolean> {
    return this.truncation.truncateTo(log, offset);
  }

  /** Calls `PartitionLog.truncateFullyAndStartAt` and lowers the checkpoints. */
  truncateFullyAndStartAt(log: PartitionLog, offset: number): Promise<void> {
    return this.truncation.truncateFullyAndStartAt(log, offset);
  }

  /**
   * Deletes a partition. Its directory is renamed immediately and removed after a delay. If the log
   * failed to open, its directory is kept as a stray instead.
   */
  delete(partition: TopicPartition): void {
    const name = partitionDirectoryName(partition);
    const unopenedIn = this.unopened.get(name);
    if (unopenedIn !== undefined) {
      this.unopened.delete(name);
      this.failures.within(unopenedIn, () => {
        const { files } = this.options;
        const path = partitionPath(unopenedIn, partition);
        if (files.exists(path) && caseVariantOf(files, path) === null) {
          this.partitionDirectories.markStray({ directory: unopenedIn, name, partition: name });
        }
      });
    }
    const log = this.logs.get(name);
    const directory = log === undefined ? undefined : this.directoryOf.get(log);
    if (log === undefined || directory === undefined) return;
    this.futures.drop(partition);
    this.scheduleDeletion({ log, directory });
  }

  private scheduleDeletion({ log, directory }: LogInDirectory): void {
    const { files, random } = this.options;
    const path = joinPath(directory.path, uniqueDirectoryName(log.name, "delete", random));
    this.detach({ log, directory });
    log.retire();
    this.failures.within(directory, () => files.rename(log.directory, path));
    this.deleted.add(log, directory, path);
  }

  /** Removes the log from its directory and from this manager. */
  private detach({ log, directory }: LogInDirectory): void {
    directory.removeLog(log);
    this.unregister(log);
  }

  /**
   * Schedules the removal of directories that earlier runs renamed for deletion but did not remove.
   */
  removeDeletedDirectories(delayMs: number): void {
    for (const { directory, name } of this.partitionDirectories.ofKind("delete")) {
      this.deleted.addDirectory(directory, joinPath(directory.path, name), delayMs);
    }
  }

  /** Removes all of this manager's references to the log. */
  private unregister(log: PartitionLog): void {
    if (this.logs.get(log.name) === log) this.logs.delete(log.name);
    this.futures.unregister(log);
    this.directoryOf.delete(log);
    this.flusher.remove(log);
    this.cleaner?.cancel(log);
  }

  /**
   * Registers a future log that has replaced `old`, and schedules the removal of the old, renamed
   * directory.
   */
  private install(old: LogInDirectory, oldPath: string, replacement: LogInDirectory): void {
    const cleanedOffset = old.directory.cleanedOffset(old.log);
    this.detach(old);
    this.deleted.add(old.log, old.directory, oldPath);
    this.logs.set(replacement.log.name, replacement.log);
    this.directoryOf.set(replacement.log, replacement.directory);
    if (cleanedOffset !== undefined) {
      replacement.directory.setCleanedOffset(replacement.log, cleanedOffset);
    }
    for (const { directory } of [old, replacement]) {
      void this.io.checkpointsOf(directory).writeAll();
    }
    // Anything that waits for the old log to be flushed is notified through the new one.
    this.flusher.markDirty(replacement.log);
  }

  /** Starts the periodic work. Resolves once the checkpoints match the open logs; never rejects. */
  start(): Promise<void> {
    this.work.start();
    this.cleaner?.start();
    return this.io.start();
  }

  /** Applies a change to the broker's cleaner configuration. */
  reconfigureCleaner(): void {
    this.cleaner?.reconfigure();
  }

  /** Drops the logs and pending work of a directory that went offline. */
  private dropDirectory(directory: LogDirectory, logs: readonly PartitionLog[]): void {
    for (const log of logs) this.unregister(log);
    this.deleted.abandon(directory);
    this.opener.abandon(directory);
    this.io.stop(directory);
  }

  /** Logs an error for each directory that could not be opened. */
  reportOffline(): void {
    this.failures.reportOffline();
  }

  /** Closes all logs gracefully and writes the clean-shutdown markers. */
  async close(brokerEpoch: number): Promise<void> {
    await this.cleaner?.stop();
    this.work.stop();
    this.deleted.abandon();
    this.flusher.flush();
    for (const directory of this.directories) this.io.stop(directory);
    const incomplete = new Set(this.unopened.values());
    const closing = new LogClosing(this.options.files, this.options.logger, this.scheduler);
    await Promise.all(this.options.directories.map(async (directory) => {
      if (await closing.close(directory) && !incomplete.has(directory)) {
        await this.io.markClean(directory, brokerEpoch);
      }
      directory.release();
    }));
  }

  /** Releases everything without writing, to simulate a crash in tests. */
  abandon(): void {
    this.cleaner?.abandon();
    this.opener.stop();
    this.opener.abandon();
    this.work.stop();
    this.deleted.abandon();
    this.flusher.abandon();
    for (const log of this.withFutures()) log.abandon();
    for (const directory of this.directories) {
      this.io.stop(directory);
      directory.release();
    }
  }
}
