/**
 * Fsyncs many logs of one directory with a single syncfs(2) (ADR 88). Separate fsyncs each wait for
 * the disk, and only a few can run concurrently, so their time grows with the number of logs.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import type { Steps } from "../../lib/async/steps.ts";
import type { DiskHandle } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PartitionLog } from "../log/log.ts";
import { SyncfsBudget } from "./syncfs_budget.ts";

/** Fewer logs are fsynced separately, which takes about as long and writes no other file. */
export const SHARED_LOGS_MIN = 16;

/** The owner of the logs' fsyncs. */
export interface SyncOwner {
  /** Fsyncs one log, and handles the result. Never rejects. */
  syncAlone(log: PartitionLog): Promise<void>;
  /** Called once a shared fsync has covered the log. */
  onSynced(log: PartitionLog, endOffset: number): void;
}

export interface SharedSyncOptions {
  readonly path: string;
  /** How many separate fsyncs can run concurrently. */
  readonly syncsMax: number;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

interface Member {
  readonly log: PartitionLog;
  readonly complete: () => number;
}

export class SharedSync {
  private waiting: PartitionLog[] = [];
  private separateSyncs = 0;
  private isRunning = false;
  private readonly budget = new SyncfsBudget();

  /** @param disk Null once it is closed. */
  constructor(
    private disk: DiskHandle | null,
    private readonly owner: SyncOwner,
    private readonly options: SharedSyncOptions,
  ) {}

  /** Fsyncs the log, together with others if there are enough. It must not be added twice. */
  add(log: PartitionLog): void {
    const count = this.waiting.push(log);
    // The caller may be about to add the other partitions of a request.
    if (count === 1 || count === SHARED_LOGS_MIN) queueMicrotask(() => this.dispatch());
  }

  /** Later logs are fsynced separately. */
  close(): void {
    this.disk?.close();
    this.disk = null;
  }

  private dispatch(): void {
    const { waiting, disk } = this;
    if (this.isRunning || waiting.length === 0) return;
    const isWide = waiting.length >= SHARED_LOGS_MIN;
    // These logs would wait for a thread anyway, so more may join them.
    if (disk !== null && !isWide && this.separateSyncs >= this.options.syncsMax) return;
    this.waiting = [];
    if (disk !== null && isWide && this.budget.allows(waiting.length, disk.dirtyBytes())) {
      void this.syncTogether(disk, waiting);
    } else for (const log of waiting) void this.syncSeparately(log);
  }

  private async syncSeparately(log: PartitionLog): Promise<void> {
    this.separateSyncs++;
    await this.owner.syncAlone(log);
    this.separateSyncs--;
    this.dispatch();
  }

  private async syncTogether(disk: DiskHandle, logs: readonly PartitionLog[]): Promise<void> {
    const scheduler = schedulerOf(this.options.clock);
    this.isRunning = true;
    const members = await scheduler.run(this.begin(logs));
    const isSynced = members.length > 0 && disk === this.disk && await this.trySync(disk);
    await scheduler.run(this.finish(members, isSynced));
    this.isRunning = false;
    this.dispatch();
  }

  private *begin(logs: readonly PartitionLog[]): Steps<Member[]> {
    const members: Member[] = [];
    for (const log of logs) {
      const complete = log.syncs.beginShared();
      if (complete === null) void this.syncSeparately(log);
      else members.push({ log, complete });
      yield;
    }
    return members;
  }

  /**
   * An error may belong to any file, and is reported only once. So only a log's own fsync can show
   * from then on whether it has lost a write.
   */
  private async trySync(disk: DiskHandle): Promise<boolean> {
    const { clock, logger, path } = this.options;
    const startMs = clock.monotonic();
    try {
      await disk.sync();
      this.budget.recordSync(clock.monotonic() - startMs, disk.dirtyBytes());
      return true;
    } catch (error) {
      logger.warn("failed to sync the file system; fsyncing each log until the next restart", {
        path,
        error: String(error),
      });
      this.close();
      return false;
    }
  }

  private *finish(members: readonly Member[], isSynced: boolean): Steps<void> {
    for (const { log, complete } of members) {
      if (isSynced) this.owner.onSynced(log, complete());
      else void this.syncSeparately(log);
      yield;
    }
  }
}
