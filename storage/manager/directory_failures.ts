/**
 * What fails on the disks of a node's log directories: a disk that fails takes its directory out of use,
 * with all logs in it (KIP-112); anything else concerns only what was being done.
 */
import { isDiskFailure, joinPath } from "../../lib/fs/files.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "./log_directory.ts";

export interface DirectoryFailuresOptions {
  readonly directories: readonly LogDirectory[];
  readonly logger: LogOutput;
  /** Runs something at the end of the present turn of the event loop. */
  readonly defer: (run: () => void) => void;
  /** Called at once when a directory goes offline, with the logs that were in it. */
  readonly onLost: (directory: LogDirectory, logs: readonly PartitionLog[]) => void;
}

export class DirectoryFailures {
  /** Told at the end of the turn in which a log became unusable. */
  readonly logOffline = new Listeners<[log: PartitionLog]>();
  /** The same for a directory, after its logs. */
  readonly directoryOffline = new Listeners<[directory: LogDirectory]>();

  constructor(private readonly options: DirectoryFailuresOptions) {}

  /** Runs what touches a directory that is online; one whose disk fails meanwhile goes offline. */
  readonly within = (directory: LogDirectory, run: () => void): void => {
    if (directory.isOffline) return;
    try {
      run();
    } catch (error) {
      this.failedIn(directory, error);
    }
  };

  /** Something could not be done in a directory: its disk is to blame, or nothing but that is lost. */
  readonly failedIn = (directory: LogDirectory, error: unknown): void => {
    if (isDiskFailure(error)) return this.takeOffline(directory, error as Error);
    const { path } = directory;
    this.options.logger.error("work in a log directory failed", { path, error: String(error) });
  };

  /** A log whose disk fails takes its directory along; what else goes wrong is its own matter. */
  logFailed(log: PartitionLog, error: Error): void {
    const { directories, logger, defer } = this.options;
    const directory = directories.find(({ path }) => log.directory.startsWith(joinPath(path, "")));
    if (directory !== undefined && isDiskFailure(error)) return this.takeOffline(directory, error);
    logger.error("log is offline until the node is started anew", {
      log: log.name,
      directory: log.directory,
      error: error.message,
    });
    defer(() => this.logOffline.tell(log));
  }

  /**
   * Takes a directory offline as a whole: its logs answer KAFKA_STORAGE_ERROR from now on, their files are
   * closed, and nothing is written there until the node is started anew.
   */
  readonly takeOffline = (directory: LogDirectory, error: Error): void => {
    if (directory.isOffline) return;
    const lost = directory.fail(error);
    this.options.onLost(directory, lost);
    this.announce(directory, lost.length);
    // Whoever is in the middle of something, with this log or another, is to end it first.
    this.options.defer(() => {
      for (const log of lost) this.logOffline.tell(log);
      this.directoryOffline.tell(directory);
    });
  };

  private announce({ path, failureCause }: LogDirectory, partitions?: number): void {
    this.options.logger.error(
      "log directory is offline, the others go on; mend the disk or make room, and restart",
      { directory: path, partitions, error: failureCause!.message },
    );
  }

  /** Says which directories could not be opened. */
  announceOffline(): void {
    for (const directory of this.options.directories) {
      if (directory.isOffline) this.announce(directory);
    }
  }
}
