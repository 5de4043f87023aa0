/**
 * Closes the logs of a directory during a graceful shutdown. Thousands of logs take only seconds.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { Steps } from "../../lib/async/steps.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "./log_directory.ts";

/** How many logs are closed and fsynced concurrently. */
const CONCURRENT_CLOSES_MAX = 32;

/**
 * With at least this many modified logs, syncing the whole file system is cheaper than fsyncing
 * each log.
 */
const DISK_SYNC_LOGS_MIN = 100;

function isModified(log: PartitionLog): boolean {
  return !log.isUntouched || !log.leaderEpochs.isWritten;
}

export class LogClosing {
  constructor(
    private readonly files: FileSystem,
    private readonly logger: LogOutput,
    private readonly scheduler: Scheduler,
  ) {}

  /**
   * Closes the logs of a directory. Returns whether all of them were closed cleanly and fsynced.
   */
  async close(directory: LogDirectory): Promise<boolean> {
    const logs = new Set(directory.logs);
    // A truncation holds the epoch checkpoint until it is fsynced. Only `PartitionLog.close` waits.
    const open = [...logs].filter((log) => !log.isOffline && !log.leaderEpochs.isHeld);
    await this.scheduler.run(
      this.forEach(open, (log) => log.leaderEpochs.truncateFromEnd(log.logEndOffset)),
    );
    // A log that still waits for its topic ID or a checkpoint is closed individually, after that.
    const modified = open.filter((log) => isModified(log) && !log.syncs.blocksAcks);
    let isClean = true;
    if (this.files.canSyncDisk && modified.length >= DISK_SYNC_LOGS_MIN) {
      // Keeps the disk busy while the small files are written.
      const recordsSynced = this.syncDisk(directory);
      const closing = await this.scheduler.run(this.forEach(modified, (log) => log.beginClosing()));
      // If this fails, each log is fsynced individually.
      if (await recordsSynced && await this.syncDisk(directory)) {
        await this.scheduler.run(this.forEach(closing, (log) => {
          if (!log.leaderEpochs.canEndClosing) return;
          log.endClosing();
          logs.delete(log);
        }));
        isClean = await this.syncDisk(directory); // Makes the renames durable.
      }
    }
    // An untouched log closes without waiting for the disk, and so would never yield the event loop.
    await this.scheduler.run(this.forEach(open, (log) => {
      if (!logs.has(log) || isModified(log)) return;
      log.beginClosing();
      log.endClosing();
      logs.delete(log);
    }));
    const remaining = logs.values();
    const closings = Array.from({ length: CONCURRENT_CLOSES_MAX }, () => this.closeEach(remaining));
    return (await Promise.all(closings)).every((each) => each) && isClean;
  }

  private async syncDisk({ path }: LogDirectory): Promise<boolean> {
    try {
      await this.files.syncDisk(path);
      return true;
    } catch (error) {
      this.logger.error("failed to sync log directory", { path, error: String(error) });
      return false;
    }
  }

  /** Runs `run` on each log, incrementally. Returns the logs for which it succeeded. */
  private *forEach(
    logs: readonly PartitionLog[],
    run: (log: PartitionLog) => void,
  ): Steps<PartitionLog[]> {
    const done: PartitionLog[] = [];
    for (const log of logs) {
      if (this.attempt(log, () => run(log))) done.push(log);
      yield;
    }
    return done;
  }

  private attempt(log: PartitionLog, run: () => void): boolean {
    try {
      run();
      return true;
    } catch (error) {
      this.reportFailure(log, error);
      return false;
    }
  }

  /**
   * Closes logs one at a time; concurrent calls share the iterator. Returns whether all closed
   * cleanly.
   */
  private async closeEach(logs: Iterator<PartitionLog>): Promise<boolean> {
    let isClean = true;
    for (let next = logs.next(); !next.done; next = logs.next()) {
      const log = next.value;
      isClean &&= !log.isOffline;
      try {
        await log.close();
      } catch (error) {
        isClean = false;
        this.reportFailure(log, error);
      }
    }
    return isClean;
  }

  /** An offline log has already reported its error. */
  private reportFailure(log: PartitionLog, error: unknown): void {
    if (log.isOffline) return;
    this.logger.error("failed to close log", { log: log.name, error: String(error) });
  }
}
