/**
 * Logs that are pending deletion. Their directories are renamed immediately and removed after
 * `file.delete.delay.ms`, so that reads in progress can finish.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { type FileSystem, isOutOfResources } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "./log_directory.ts";

/** Minimum delay before a removal is retried after running out of file descriptors or space. */
const RETRY_MS = 1000;

export interface DeletedLogsOptions {
  readonly files: FileSystem;
  readonly clock: Clock;
  /** See `DirectoryIo.scheduleRemoval`. */
  readonly scheduleRemoval?: (path: string, delayMs: number, remove: () => void) => Timer;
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
    const { files, clock, scheduleRemoval, onFailure } = this.options;
    const remove = (): void => {
      this.pending.delete(pending);
      log?.abandon();
      files.removeInBackground(path).catch((error) => {
        if (isOutOfResources(error)) {
          this.schedule(null, directory, path, Math.max(delayMs, RETRY_MS));
        } else onFailure(directory, error);
      });
    };
    const timer = scheduleRemoval?.(path, delayMs, remove) ?? clock.schedule(delayMs, remove);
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
