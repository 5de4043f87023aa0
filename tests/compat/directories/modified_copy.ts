/** Copies a stopped node's log directories, modifies the copy, and starts either broker on it. */
import { ClusterClient } from "../../../client/cluster.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { createSite, type NodeSite } from "../../support/processes/node_site.ts";
import type { RunningNode } from "../../support/processes/running_node.ts";
import { copyDirectory, emptyDirectory } from "../paths.ts";

export type Start = (site: NodeSite) => Promise<RunningNode>;

/** The copied log directories. */
export interface Copy {
  readonly logDirs: readonly string[];
  /** Returns the directory of a partition. */
  find(partition: string): string;
}

/** Returns the `log.dirs` of a node under a base directory. */
export const logDirsOf = (directory: string) =>
  ["logs", "logs-2"].map((name) => joinPath(directory, name));

/** Configures a node that uses `logDirsOf(directory)`. */
export function siteOf(
  directory: string,
  config: Readonly<Record<string, string>>,
): Promise<NodeSite> {
  return createSite(directory, { ...config, "log.dirs": logDirsOf(directory).join(",") });
}

export interface ModifiedCopyOptions<T> {
  readonly start: Start;
  readonly config: Readonly<Record<string, string>>;
  /** The base directories of the original and of the copy. */
  readonly from: string;
  readonly to: string;
  readonly change: (copy: Copy) => Promise<unknown>;
  readonly inspect: (client: ClusterClient, copy: Copy) => Promise<T>;
}

/**
 * Starts a broker on a modified copy and returns the result of `inspect`. Throws `ProgramError` if
 * the node exits.
 */
export async function openModifiedCopy<T>(options: ModifiedCopyOptions<T>): Promise<T> {
  const { start, config, from, to, change, inspect } = options;
  await emptyDirectory(to);
  const logDirs = logDirsOf(to);
  for (const [i, logDir] of logDirsOf(from).entries()) await copyDirectory(logDir, logDirs[i]);
  const find = (partition: string) =>
    logDirs.map((logDir) => joinPath(logDir, partition)).find((path) => systemFiles.exists(path))!;
  const copy = { logDirs, find };
  await change(copy);
  await using node = await start(await siteOf(to, config));
  const client = new ClusterClient({ bootstrapServers: node.bootstrap, clientId: "changed" });
  try {
    const result = await inspect(client, copy);
    await node.stop();
    return result;
  } finally {
    client.close();
  }
}
