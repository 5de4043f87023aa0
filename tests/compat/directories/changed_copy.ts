/** A stopped node's folders, copied, changed, and opened by either broker. */
import { ClusterClient } from "../../../client/cluster.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { makeSite, type NodeSite, type RunningNode } from "../nodes.ts";
import { copyFolder, emptyFolder } from "../paths.ts";

export type Start = (site: NodeSite) => Promise<RunningNode>;

/** The copy, before a broker opens it. */
export interface Copy {
  readonly logDirs: readonly string[];
  /** The folder of a partition. */
  find(partition: string): string;
}

/** The `log.dirs` of a node below a folder. */
export const logDirsOf = (folder: string) =>
  ["logs", "logs-2"].map((name) => joinPath(folder, name));

/** A node with these directories. */
export function siteOf(
  folder: string,
  config: Readonly<Record<string, string>>,
): Promise<NodeSite> {
  return makeSite(folder, { ...config, "log.dirs": logDirsOf(folder).join(",") });
}

export interface Opening<T> {
  readonly start: Start;
  readonly config: Readonly<Record<string, string>>;
  /** Whose `logDirsOf` are copied, and below what. */
  readonly from: string;
  readonly to: string;
  readonly change: (copy: Copy) => Promise<unknown>;
  readonly look: (client: ClusterClient, copy: Copy) => Promise<T>;
}

/** Opens a changed copy. Returns what is seen of it. Throws `ProgramError` where the node ends. */
export async function openChanged<T>(opening: Opening<T>): Promise<T> {
  const { start, config, from, to, change, look } = opening;
  await emptyFolder(to);
  const logDirs = logDirsOf(to);
  for (const [i, logDir] of logDirsOf(from).entries()) await copyFolder(logDir, logDirs[i]);
  const find = (partition: string) =>
    logDirs.map((logDir) => joinPath(logDir, partition)).find((path) => systemFiles.exists(path))!;
  const copy = { logDirs, find };
  await change(copy);
  await using node = await start(await siteOf(to, config));
  const client = new ClusterClient({ bootstrapServers: node.bootstrap, clientId: "changed" });
  try {
    const seen = await look(client, copy);
    await node.stop();
    return seen;
  } finally {
    client.close();
  }
}
