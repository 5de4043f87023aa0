/** The background I/O of a node's log directories: checkpoints, markers, writeback and fsync limits. */
import { Semaphore } from "../../lib/async/semaphore.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import { retryWhileOutOfDescriptors } from "../../lib/fs/descriptor_retry.ts";
import type { Timer } from "../../lib/async/clock.ts";
import type { Disks } from "../space/disks.ts";
import { isOutOfSpace, joinPath } from "../../lib/fs/files.ts";
import {
  type CheckpointKind,
  DirectoryCheckpoints,
  type DirectoryCheckpointsOptions,
} from "./directory_checkpoints.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "./log_directory.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { SharedSync, type SyncOwner } from "./shared_sync.ts";
import { DirectoryWriteback } from "../writeback/directory_writeback.ts";

/**
 * How many logs are fsynced concurrently. Deno's blocking thread pool has 32 threads; the rest stay
 * available for the metadata log and for checkpoints. Each directory gets an equal share, so that a
 * hung disk does not stall the others.
 */
export const CONCURRENT_SYNCS_MAX = 16;

/** How many threads write back dirty pages, divided among the directories in the same way. */
const CONCURRENT_WRITEBACKS_MAX = 4;

/**
 * The directories' share of the kernel's limit on dirty pages. The kernel delays writes from half of
 * the limit; the difference is left for overshoot, the cleaner and other processes.
 */
const DIRTY_LIMIT_SHARE = 1 / 3;

export interface DirectoryIoOptions extends DirectoryCheckpointsOptions {
  readonly directories: readonly LogDirectory[];
  /** `takhin.log.writeback.backlog.ms`. */
  readonly writebackBacklogMs: number;
  readonly syncer: SyncOwner;
  readonly logger: LogOutput;
  /** If absent, disk space is not tracked. */
  readonly disks?: Disks;
}

export class DirectoryIo {
  private readonly checkpoints = new Map<LogDirectory, DirectoryCheckpoints>();
  private readonly limits = new Map<LogDirectory | undefined, Semaphore>();
  private readonly writebacks = new Map<LogDirectory | undefined, DirectoryWriteback>();
  private readonly sharedSyncs = new Map<LogDirectory | undefined, SharedSync>();
  private readonly syncsMax: number;

  constructor(private readonly options: DirectoryIoOptions) {
    this.syncsMax = Math.max(1, Math.floor(CONCURRENT_SYNCS_MAX / options.directories.length));
    for (const directory of options.directories) {
      this.checkpoints.set(directory, new DirectoryCheckpoints(directory, options));
      this.limits.set(directory, new Semaphore(this.syncsMax, schedulerOf(options.clock)));
      this.writebacks.set(directory, this.createWriteback(directory));
    }
  }

  private createWriteback(directory: LogDirectory): DirectoryWriteback {
    const { files, clock, directories, writebackBacklogMs, onFailure } = this.options;
    return new DirectoryWriteback({
      clock,
      backlogMs: writebackBacklogMs,
      memoryBytesMax: () => files.dirtyLimitBytes() * DIRTY_LIMIT_SHARE / directories.length,
      callsMax: Math.ceil(CONCURRENT_WRITEBACKS_MAX / directories.length),
      onFailure: (error) => onFailure(directory, error),
    });
  }

  writebackOf(directory: LogDirectory): DirectoryWriteback {
    return this.writebacks.get(directory)!;
  }

  sharedSyncOf(directory: LogDirectory | undefined): SharedSync | undefined {
    return this.sharedSyncs.get(directory);
  }

  /** Call it before the first append, because a handle reports only the errors that follow its opening. */
  private openDisk(directory: LogDirectory): void {
    const { syncsMax, options: { files, syncer, logger, clock } } = this;
    const { path } = directory;
    const disk = files.openDisk(path);
    if (disk === null) return;
    const options = { path, syncsMax, clock, logger };
    this.sharedSyncs.set(directory, new SharedSync(disk, syncer, options));
  }

  /** Stops the directory's writeback, and releases its file descriptor. */
  stop(directory: LogDirectory): void {
    this.writebackOf(directory).stop();
    this.sharedSyncOf(directory)?.close();
    this.sharedSyncs.delete(directory);
  }

  /** See `SegmentEnvironment`. */
  readonly writebackAt = (path: string): DirectoryWriteback | undefined =>
    this.writebacks.get(this.parentOf(path));

  get disks(): Disks | undefined {
    return this.options.disks;
  }

  /** Whether the log directory that contains `path` can take `bytes` without using its reserve. */
  hasSpaceFor(path: string, bytes: number): boolean {
    return this.disks?.at(path)?.space.hasSpaceFor(bytes) ?? true;
  }

  /** The directories to choose from for a new log: those that are not full, if one is usable. */
  get directoriesWithSpace(): readonly LogDirectory[] {
    const { directories } = this.options;
    const usable = directories.filter(({ path, isOffline, isCordoned }) =>
      !isOffline && !isCordoned && this.disks?.at(path)?.space.isFull !== true
    );
    return usable.length > 0 ? usable : directories;
  }

  /** Runs `remove` after the delay, or earlier if the disk of `path` runs short of space. */
  readonly scheduleRemoval = (path: string, delayMs: number, remove: () => void): Timer =>
    this.disks?.at(path)?.space.scheduleRemoval(delayMs, remove) ??
      this.options.clock.schedule(delayMs, remove);

  /** Whether the bulk writers of any directory must wait. */
  get isCongested(): boolean {
    for (const { isCongested } of this.writebacks.values()) if (isCongested) return true;
    return false;
  }

  readonly checkpointsOf = (directory: LogDirectory): DirectoryCheckpoints =>
    this.checkpoints.get(directory)!;

  /** See `LogEnvironment`. */
  readonly syncLimitOf = (path: string): Semaphore | undefined =>
    this.limits.get(this.parentOf(path));

  /** See `LogEnvironment`. */
  readonly onCreate = (path: string, name: string): Promise<unknown> | null => {
    const directory = this.parentOf(path);
    return directory === undefined ? null : this.checkpointsOf(directory).reset(name);
  };

  private parentOf(logPath: string): LogDirectory | undefined {
    const parent = logPath.slice(0, logPath.lastIndexOf("/") + 1);
    return this.options.directories.find(({ path }) => joinPath(path, "") === parent);
  }

  /**
   * Adds a log that was just opened to its directory. If a crash or recovery has left the log behind
   * its checkpoints, it acknowledges nothing until they are lowered.
   */
  add(log: PartitionLog, directory: LogDirectory): void {
    directory.logs.add(log);
    if ((directory.cleanedOffset(log) ?? 0) > log.logEndOffset) {
      directory.clearCleanedOffset(log.name);
    }
    directory.lowerCleanedOffset(log, log.activeSegmentOffset);
    const written = this.checkpointsOf(directory).lower(log);
    if (written !== null) log.syncs.blockAcksUntil(written);
  }

  /** Starts writing one checkpoint in every directory that is online. */
  checkpoint(kind: CheckpointKind): void {
    for (const [directory, checkpoints] of this.checkpoints) {
      if (directory.isWritable) void checkpoints.write(kind);
    }
  }

  /** Fsyncs the entries of a directory. Never rejects: a failure takes it offline. */
  sync(directory: LogDirectory): Promise<void> {
    const { files, clock } = this.options;
    return this.attempt(directory, async ({ path }) => {
      if (!directory.isWritable) return;
      const sync = () => files.syncDirectoryInBackground(path);
      await retryWhileOutOfDescriptors(clock, sync, () => directory.isWritable);
    });
  }

  /** Removes the clean-shutdown markers. Never rejects: a failure takes its directory offline. */
  async markInUse(): Promise<void> {
    await this.forEachDirectory((directory) => directory.markInUse());
  }

  /** Removes the clean-shutdown markers and writes all checkpoints. */
  async start(): Promise<void> {
    await Promise.all([
      this.markInUse(),
      this.forEachDirectory((directory) => {
        this.openDisk(directory);
        return this.checkpointsOf(directory).writeAll();
      }),
    ]);
  }

  /** Writes all checkpoints of a directory whose logs are closed, and then its marker. */
  async markClean(directory: LogDirectory, brokerEpoch: number): Promise<void> {
    if (!await this.checkpointsOf(directory).writeAll()) return;
    await this.attempt(directory, () => directory.markClean(brokerEpoch));
  }

  private forEachDirectory(run: (directory: LogDirectory) => Promise<unknown>): Promise<unknown> {
    return Promise.all(this.options.directories.map((each) => this.attempt(each, run)));
  }

  private async attempt(
    directory: LogDirectory,
    run: (directory: LogDirectory) => Promise<unknown>,
  ): Promise<void> {
    if (!directory.isWritable) return;
    try {
      await run(directory);
    } catch (error) {
      const { onRetry, onFailure } = this.options;
      (isOutOfSpace(error) ? onRetry : onFailure)(directory, error as Error);
    }
  }
}
