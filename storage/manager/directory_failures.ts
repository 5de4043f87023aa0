/**
 * Handles errors in a node's log directories. A disk failure takes the directory and all its logs
 * offline (KIP-112). Any other error affects only the operation that failed.
 */
import {
  diskFailureRemedy,
  errorCodeOf,
  type FileSystem,
  isDiskFailure,
  isOutOfSpace,
  joinPath,
  parentPath,
} from "../../lib/fs/files.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PartitionLog } from "../log/log.ts";
import { UNVERIFIED_MARKER } from "../log/remote_markers.ts";
import { writeExpectedEnd } from "../recovery/expected_end.ts";
import { writePartitionMetadata } from "../text_formats.ts";
import type { LogDirectory } from "./log_directory.ts";
import { META_PROPERTIES } from "./meta_properties.ts";

export interface DirectoryFailuresOptions {
  readonly files: FileSystem;
  readonly directories: readonly LogDirectory[];
  readonly logger: LogOutput;
  /** Runs a callback at the end of the current event loop iteration. */
  readonly defer: (run: () => void) => void;
  /** Called synchronously when a directory goes offline, with the logs that it contained. */
  readonly onLost: (directory: LogDirectory, logs: readonly PartitionLog[]) => void;
}

export class DirectoryFailures {
  /** Notified at the end of the event loop iteration in which a log went offline. */
  readonly logOffline = new Listeners<[log: PartitionLog]>();
  /** Notified when a directory goes offline, after `logOffline` for each of its logs. */
  readonly directoryOffline = new Listeners<[directory: LogDirectory]>();

  constructor(private readonly options: DirectoryFailuresOptions) {}

  /** Runs an operation on a directory unless it is offline. A disk failure takes it offline. */
  readonly within = (directory: LogDirectory, run: () => void): void => {
    if (directory.isOffline) return;
    try {
      run();
    } catch (error) {
      this.handleError(directory, error);
    }
  };

  /**
   * Handles a failed operation: takes the directory offline on a disk failure, and otherwise logs
   * the error.
   */
  readonly handleError = (directory: LogDirectory, error: unknown): void => {
    if (isDiskFailure(error)) return this.takeOffline(directory, error as Error);
    const { path } = directory;
    const level = isOutOfSpace(error) ? "warn" : "error";
    this.options.logger[level]("log directory operation failed", { path, error: String(error) });
  };

  /** A disk failure takes the log's whole directory offline. Other errors affect only this log. */
  logFailed(log: PartitionLog, error: Error): void {
    const { directories, logger, defer } = this.options;
    const directory = directories.find(({ path }) => log.directory.startsWith(joinPath(path, "")));
    if (directory !== undefined && isDiskFailure(error)) return this.takeOffline(directory, error);
    logger.error("log is offline until the node restarts", {
      log: log.name,
      directory: log.directory,
      error: error.message,
    });
    defer(() => this.logOffline.emit(log));
  }

  /**
   * Takes a directory offline. Its logs close their files and return KAFKA_STORAGE_ERROR, and
   * nothing is written there until the node restarts.
   */
  readonly takeOffline = (directory: LogDirectory, error: Error): void => {
    if (directory.isOffline) return;
    if (errorCodeOf(error) === "ENOENT") this.recordVanished(directory);
    const offlineLogs = directory.fail(error);
    this.options.onLost(directory, offlineLogs);
    this.reportDirectory(directory, offlineLogs.length);
    // Defer the notifications so that the caller can finish its current operation.
    this.options.defer(() => {
      for (const log of offlineLogs) this.logOffline.emit(log);
      this.directoryOffline.emit(directory);
    });
  };

  private recordVanished({ logs, path }: LogDirectory): void {
    try {
      recordVanishedLogs(this.options.files, logs);
    } catch (error) {
      this.options.logger.warn("failed to record lost partitions", { path, error: String(error) });
    }
  }

  private reportDirectory({ path, failureCause }: LogDirectory, partitions?: number): void {
    this.options.logger.error(
      `log directory is offline; ${diskFailureRemedy(failureCause)}, then restart the node`,
      { directory: path, partitions, error: failureCause!.message },
    );
  }

  /** Logs an error for each directory that could not be opened. */
  reportOffline(): void {
    for (const directory of this.options.directories) {
      if (directory.isOffline) this.reportDirectory(directory);
    }
  }
}

/**
 * Leaves evidence of partition directories that were deleted while their logs were open. The checkpoints
 * lag behind, so the next start would not know of the last records otherwise.
 */
function recordVanishedLogs(files: FileSystem, logs: Iterable<PartitionLog>): void {
  for (const { directory, topicId, logEndOffset, config } of logs) {
    if (logEndOffset === 0 || files.exists(directory)) continue;
    // An unmounted disk leaves an empty mount point, to which nothing must be written.
    if (!files.exists(joinPath(parentPath(directory), META_PROPERTIES.name))) return;
    files.createDirectory(directory);
    writeExpectedEnd(files, directory, logEndOffset);
    if (config.remote) files.writeFile(joinPath(directory, UNVERIFIED_MARKER), new Uint8Array(0));
    writePartitionMetadata(files, directory, topicId);
  }
}
