/**
 * Logs that are pending deletion. Their directories are renamed immediately and removed after
 * `file.delete.delay.ms`, so that reads in progress can finish.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { type FileSystem, isOutOfDescriptors } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "./log_directory.ts";

/** Minimum delay before a removal is retried after running out of file descriptors. */
const RETRY_MS = 1000;

export interface DeletedLogsOptions {
  readonly files: FileSystem;
  readonly clock: Clock;
  /** Called if a partition directory cannot be removed. */
  readonly onFailure: (directory: LogDirectory, error: unknown) => void;
}

interface PendingRemoval {
  readonly directory: LogDirectory;
  readonly timer: Timer;
  /** Null for a directory left over from an earlier run. */
  readonly log: PartitionLog | null;
}

export class DeletedLogs {
  private readonly pending = new Set<PendingRemoval>();

  constructor(private readonly options: DeletedLogsOptions) {}

  /** Schedules the removal of a log's directory, which has already been renamed to `path`. */
  add(log: PartitionLog, directory: LogDirectory, path: string): void {
    if (directory.isOffline) log.abandon();
    else this.schedule(log, directory, path, log.config.fileDeleteDelayMs);
  }

  /** Schedules the removal of a directory that an earlier run renamed but did not remove. */
  addDirectory(directory: LogDirectory, path: string, delayMs: number): void {
    this.schedule(null, directory, path, delayMs);
  }

  private schedule(
    log: PartitionLog | null,
    directory: LogDirectory,
    path: string,
    delayMs: number,
  ): void {
    const { files, clock, onFailure } = this.options;
    const timer = clock.schedule(delayMs, () => {
      this.pending.delete(pending);
      log?.abandon();
      files.removeInBackground(path).catch((error) => {
        if (isOutOfDescriptors(error)) {
          this.schedule(null, directory, path, Math.max(delayMs, RETRY_MS));
        } else onFailure(directory, error);
      });
    });
    const pending = { directory, timer, log };
    this.pending.add(pending);
  }

  /**
   * Cancels the pending removals, optionally in one log directory only. The next startup completes
   * them.
   */
  abandon(onlyDirectory?: LogDirectory): void {
    for (const pending of this.pending) {
      const { directory, timer, log } = pending;
      if (onlyDirectory !== undefined && directory !== onlyDirectory) continue;
      timer.cancel();
      log?.abandon();
      this.pending.delete(pending);
    }
  }
}
