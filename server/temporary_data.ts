/** Runs a node for a test, on a free port and with a temporary data directory. */
import { joinPath } from "../lib/fs/files.ts";
import { createScratchDirectory, releaseScratchDirectory } from "../lib/fs/scratch_directory.ts";

type Configs = Readonly<Record<string, string>>;

/** Completes the configs of nodes whose data is in the temporary directory `root`. */
export function inTemporaryDirectory(root: string, configs: Configs): Configs {
  // The default object store is next to the data directory, so both must be subdirectories.
  const directory = "remote.log.storage.system.enable" in configs ? joinPath(root, "data") : root;
  // Nothing reads the directory after a power failure.
  return { "takhin.acks.fsync.enable": "false", ...configs, "log.dirs": directory };
}

/**
 * Calls `start` with temporary defaults, which `overrides` can replace. `start` must call
 * `onReleased` when the node no longer uses its directories.
 */
export async function withTemporaryData<T>(
  overrides: Configs,
  start: (config: Configs, onReleased?: () => void) => Promise<T>,
): Promise<T> {
  const config = { "listeners": "PLAINTEXT://127.0.0.1:0", ...overrides };
  if ("log.dirs" in overrides || "log.dir" in overrides) return await start(config);
  const path = createScratchDirectory();
  let exists = true;
  const remove = () => {
    releaseScratchDirectory(path);
    if (exists) Deno.removeSync(path, { recursive: true });
    exists = false;
  };
  try {
    return await start(inTemporaryDirectory(path, config), remove);
  } catch (error) {
    remove();
    throw error;
  }
}
