/**
 * The data directory of a local cluster. It holds one directory per node, such as `node-1`, and the
 * configuration that the node last started with, such as `node-1.properties`. The next start reads
 * the ports and cluster ID from there.
 */
import { listOf } from "../../config/parse.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { formatProperties, parseProperties } from "../../lib/text/properties.ts";
import { readMetaProperties } from "../../storage/manager/meta_properties.ts";
import { type NodeConfigs, nodeDirectory, portOf } from "./node_configs.ts";

/** An existing cluster, as described by its data directory. */
export interface ExistingCluster {
  readonly count: number;
  readonly voters: number;
  readonly clusterId: string;
  /** The port of the first node's first listener. */
  readonly port: number | null;
}

const configFile = (directory: string, id: number) => `${nodeDirectory(directory, id)}.properties`;

/** Whether the directory holds the data of a single node. */
export function isSingleNodeDirectory(files: FileSystem, directory: string): boolean {
  return files.exists(joinPath(directory, "meta.properties"));
}

/** Returns the cluster stored in the directory, or null. Throws `MalformedFileError`. */
export function readExistingCluster(files: FileSystem, directory: string): ExistingCluster | null {
  if (!files.exists(directory)) return null;
  const ids = files.list(directory).flatMap(({ name }) => {
    const id = /^node-(\d+)\.properties$/.exec(name)?.[1];
    return id === undefined ? [] : [Number(id)];
  });
  if (ids.length === 0) return null;
  const properties = ids.map((id) => readMetaProperties(files, nodeDirectory(directory, id)));
  const formatted = properties.find((each) => each !== null);
  if (formatted === undefined) return null; // No node has formatted its directory yet.
  const first = readConfigs(files, configFile(directory, Math.min(...ids)));
  const port = portOf(first.get("listeners")?.split(",")[0] ?? "");
  return {
    count: ids.length,
    voters: listOf(first.get("controller.quorum.voters") ?? "").length,
    clusterId: formatted.clusterId,
    port: Number.isNaN(port) ? null : port,
  };
}

/** `remote restore --nodes` writes only the first node's directory. Throws `MalformedFileError`. */
export function restoredClusterId(files: FileSystem, directory: string): string | null {
  return readMetaProperties(files, nodeDirectory(directory, 1))?.clusterId ?? null;
}

function readConfigs(files: FileSystem, path: string): Map<string, string> {
  return new Map(parseProperties(new TextDecoder().decode(files.readFile(path))));
}

/** Writes a node's configuration, readable only by its owner, and returns the path for `--config`. */
export function writeConfigs(directory: string, { id, configs }: NodeConfigs): string {
  const path = configFile(directory, id);
  const text =
    "# Generated each time the cluster starts. Changes to this file will be overwritten.\n" +
    formatProperties(Object.entries(configs));
  Deno.writeTextFileSync(`${path}.new`, text, { mode: 0o600 });
  Deno.renameSync(`${path}.new`, path);
  return path;
}
