/**
 * Takes other users' access away from the data that an earlier release, Apache Kafka or a copy has
 * left world-readable. The data directory itself keeps its mode, because it may be the root of a
 * volume, or belong to another user (ADR 68).
 */
import { errorCodeOf, joinPath } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { BOOTSTRAP_FILE } from "../../raft/log/snapshot.ts";
import { subdirectoryKind } from "../../storage/manager/log_directory.ts";
import type { OpenDirectories } from "../open_directories.ts";

const OTHERS = 0o007;
const GROUP_AND_OTHERS = 0o077;
const MODE_BITS = 0o7777;

/** The bootstrap file and its copies have the initial users. */
function hasRecordsOrSecrets({ name, isDirectory, isFile }: Deno.DirEntry): boolean {
  if (isDirectory) return subdirectoryKind(name) !== "unknown";
  return isFile && name.startsWith(BOOTSTRAP_FILE);
}

function modeOf(path: string): number {
  return Deno.statSync(path).mode! & MODE_BITS;
}

/** An entry that only a group can access is shared on purpose, as with Kubernetes' `fsGroup`. */
function restrict(path: string): void {
  const mode = modeOf(path);
  if ((mode & OTHERS) !== 0) Deno.chmodSync(path, mode & ~GROUP_AND_OTHERS);
}

/** A failure does not stop the node, because some file systems have no modes. */
function restrictDirectory(directory: string, logger: LogOutput): void {
  const errors: string[] = [];
  const attempt = (work: () => void): void => {
    try {
      work();
    } catch (error) {
      if (errorCodeOf(error) === "") throw error;
      errors.push((error as Error).message);
    }
  };
  attempt(() => {
    if ((modeOf(directory) & OTHERS) === 0) return;
    for (const entry of Deno.readDirSync(directory)) {
      if (hasRecordsOrSecrets(entry)) attempt(() => restrict(joinPath(directory, entry.name)));
    }
  });
  if (errors.length === 0) return;
  logger.warn("failed to protect a data directory from other users", {
    directory,
    error: errors[0],
    remedy: "run `chmod o-rwx` on the directory, as its owner",
  });
}

export function restrictExistingData(
  { logDirectories, metadataDirectory }: OpenDirectories,
  logger: LogOutput,
): void {
  if (Deno.build.os === "windows") return;
  const online = logDirectories.filter(({ isOffline }) => !isOffline).map(({ path }) => path);
  for (const path of new Set([...online, metadataDirectory])) restrictDirectory(path, logger);
}
