/** What a node cannot do without: the folder of its metadata log, and at least one of `log.dirs`. */
import { ConfigError } from "../config/parse.ts";
import { isDiskFailure } from "../lib/fs/files.ts";
import { DirectoryUnusableError } from "../storage/manager/log_directory.ts";
import type { OpenDirectories } from "./open_directories.ts";

export function metadataLost({ metadataDirectory }: OpenDirectories, error: unknown): Error {
  return new DirectoryUnusableError(
    `metadata.log.dir: ${metadataDirectory}, the folder of the metadata log, has failed: ` +
      `${error instanceof Error ? error.message : error}; mend the disk or make room, and restart`,
  );
}

/** The error with which a node exits after its Raft member, controller or a metadata listener failed. */
export function metadataFailure(directories: OpenDirectories, cause: unknown): Error {
  if (cause instanceof ConfigError) return cause;
  if (isDiskFailure(cause)) return metadataLost(directories, cause);
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new Error(`failed to process the metadata log: ${reason}`, { cause });
}

/**
 * A running node cannot apply recovered metadata: its registration may be lost, and it would delete the logs
 * of topics that the recovery lost. A start registers again and sets such logs aside.
 */
export function restartAfterRecovery(): Error {
  return new Error(
    "the metadata was replaced by takhin cluster recover while this node was running; restart the node",
  );
}

/** Why a node must end, now that a directory has failed, or null: it goes on with the others. */
export function fatalLoss(directories: OpenDirectories): Error | null {
  const { logDirectories, metadataDirectory } = directories;
  const metadata = logDirectories.find(({ path }) => path === metadataDirectory);
  const cause = metadata?.failureCause ?? null;
  if (cause !== null) return metadataLost(directories, cause);
  if (logDirectories.some(({ isOffline }) => !isOffline)) return null;
  return new DirectoryUnusableError(
    "log.dirs: all folders have failed; mend the disks or make room, and restart",
  );
}

export function failureUnreported(timeoutMs: number): Error {
  return new DirectoryUnusableError(
    "log.dir.failure.timeout.ms: a log directory has failed, and the controller did not hear of it " +
      `within ${timeoutMs} ms; mend the disk or make room, and restart`,
  );
}
