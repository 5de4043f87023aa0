/**
 * Runs the fsyncs of a node's logs off the event loop. A log has one at a time, and the appends that
 * arrive in the meantime share the next one.
 */
import { ChurnSet } from "../../lib/collections/churn_map.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PartitionLog } from "../log/log.ts";
import type { SharedSync, SyncOwner } from "./shared_sync.ts";

/** Background fsyncs leave most of the threads to those that acknowledgments wait for. */
export const BACKGROUND_SYNCS_MAX = 4;

export interface LogSyncerOptions {
  readonly logger: LogOutput;
  /** Returns undefined if the log's directory cannot share an fsync. */
  readonly sharedSyncOf: (log: PartitionLog) => SharedSync | undefined;
  /** Called once the log is fsynced up to `endOffset`. It may request the next fsync. */
  readonly onSynced: (log: PartitionLog, endOffset: number) => void;
}

export class LogSyncer implements SyncOwner {
  /** The logs with an fsync that is waiting or in flight. */
  private readonly syncing = new ChurnSet<PartitionLog>();
  /** The logs that need an fsync for which no client waits. */
  private readonly background = new Set<PartitionLog>();
  private backgroundSyncs = 0;
  /** The callers of `syncAndWait`. */
  private readonly waiters = new Map<PartitionLog, () => void>();

  constructor(private readonly options: LogSyncerOptions) {}

  /** Starts an fsync, unless one is in progress. */
  sync(log: PartitionLog): void {
    if (this.syncing.has(log)) return;
    this.syncing.add(log);
    const shared = this.options.sharedSyncOf(log);
    if (shared === undefined) void this.syncAlone(log);
    else shared.add(log);
  }

  /** Like `sync`, for one caller per log. Resolves once the fsync has succeeded or failed. */
  syncAndWait(log: PartitionLog): Promise<void> {
    this.sync(log);
    return new Promise((resolve) => this.waiters.set(log, resolve));
  }

  syncAlone(log: PartitionLog): Promise<void> {
    return log.sync().then((endOffset) => this.onSynced(log, endOffset), (error) => {
      this.finish(log);
      this.report(log, error);
    });
  }

  onSynced(log: PartitionLog, endOffset: number): void {
    this.finish(log);
    this.options.onSynced(log, endOffset);
  }

  private finish(log: PartitionLog): void {
    this.syncing.delete(log);
    this.waiters.get(log)?.();
    this.waiters.delete(log);
  }

  /** Fsyncs the log without delaying other logs, even if it is one of thousands. */
  syncInBackground(log: PartitionLog): void {
    if (log.durableOffset >= log.logEndOffset) return;
    this.background.add(log);
    if (this.backgroundSyncs < BACKGROUND_SYNCS_MAX) void this.runBackgroundSyncs();
  }

  /** Concurrent calls divide the logs among them. */
  private async runBackgroundSyncs(): Promise<void> {
    this.backgroundSyncs++;
    for (const log of this.background) {
      this.background.delete(log);
      if (!log.isInUse || log.durableOffset >= log.logEndOffset) continue;
      await log.sync().then(
        (endOffset) => this.options.onSynced(log, endOffset),
        (error) => this.report(log, error),
      );
    }
    this.backgroundSyncs--;
  }

  /** An offline log has already reported its error, and fails every later call. */
  private report(log: PartitionLog, error: unknown): void {
    if (log.isOffline) return;
    this.options.logger.error("failed to fsync log", { log: log.name, error: String(error) });
  }
}
