/**
 * Logs that were given up: their folders have another name at once, and are removed a little later
 * (`file.delete.delay.ms`), so that whoever reads from them comes to an end.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { type FileSystem, isOutOfDescriptors } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "./log_directory.ts";

/** After how long a folder is tried again at the earliest, where descriptors were short, in milliseconds. */
const RETRY_MS = 1000;

export interface DeletedLogsOptions {
  readonly files: FileSystem;
  readonly clock: Clock;
  /** Told where a folder cannot be removed. */
  readonly onFailure: (directory: LogDirectory, error: unknown) => void;
}

interface Waiting {
  readonly directory: LogDirectory;
  readonly timer: Timer;
  /** Null for what an earlier run had given up. */
  readonly log: PartitionLog | null;
}

export class DeletedLogs {
  private readonly waiting = new Set<Waiting>();

  constructor(private readonly options: DeletedLogsOptions) {}

  /** Removes a log's folder, which has its last name already, a little later. */
  add(log: PartitionLog, directory: LogDirectory, path: string): void {
    if (directory.isOffline) log.abandon();
    else this.schedule(log, directory, path, log.config.fileDeleteDelayMs);
  }

  /** Removes a folder that an earlier run had given up but not removed. */
  addFolder(directory: LogDirectory, path: string, delayMs: number): void {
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
      this.waiting.delete(waiting);
      log?.abandon();
      files.removeInBackground(path).catch((error) => {
        if (isOutOfDescriptors(error)) {
          this.schedule(null, directory, path, Math.max(delayMs, RETRY_MS));
        } else onFailure(directory, error);
      });
    });
    const waiting = { directory, timer, log };
    this.waiting.add(waiting);
  }

  /** Lets go of logs whose folders a later start removes: all, or those of a directory. */
  abandon(only?: LogDirectory): void {
    for (const waiting of this.waiting) {
      const { directory, timer, log } = waiting;
      if (only !== undefined && directory !== only) continue;
      timer.cancel();
      log?.abandon();
      this.waiting.delete(waiting);
    }
  }
}
