/**
 * Reads and writes `meta.properties`, which holds a log directory's cluster ID, node ID and
 * directory ID.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { formatProperties, parseProperties } from "../../lib/text/properties.ts";
import { acceptEdit, type BackedUpFile, readBackedUp } from "../backed_up_file.ts";
import { MalformedFileError, parseSafeInteger } from "../text_formats.ts";

const FILE = "meta.properties";

export interface MetaProperties {
  readonly clusterId: string;
  readonly nodeId: number;
  /** Null in directories created by Kafka before 3.7. */
  readonly directoryId: string | null;
}

/**
 * Reads a directory's `meta.properties` or its backup, or returns null if it has none. Throws
 * `MalformedFileError`.
 */
export function readMetaProperties(files: FileSystem, directory: string): MetaProperties | null {
  return readBackedUp(files, joinPath(directory, FILE), META_PROPERTIES);
}

/** An edit from node 2 to node 3 changes one bit. The configuration shows that it is not damage. */
export function acceptConfiguredIds(
  files: FileSystem,
  directory: string,
  configured: { readonly nodeId: number | null; readonly clusterId: string | null },
): void {
  const isEdit = (current: MetaProperties, backup: MetaProperties): boolean =>
    (["nodeId", "clusterId"] as const).some((key) =>
      current[key] === configured[key] && backup[key] !== configured[key]
    );
  acceptEdit(files, joinPath(directory, FILE), META_PROPERTIES, isEdit);
}

export const META_PROPERTIES: BackedUpFile<MetaProperties> = { name: FILE, parse };

function parse(bytes: Uint8Array, path: string): MetaProperties {
  const entries = parseEntries(bytes, path);
  const version = entries.get("version") ?? "0";
  if (version !== "1") {
    throw new MalformedFileError(
      `${path} has version ${version}; only KRaft log directories (version 1) are supported`,
    );
  }
  const clusterId = entries.get("cluster.id");
  const nodeId = parseSafeInteger(entries.get("node.id"));
  if (clusterId === undefined || clusterId === "") {
    throw new MalformedFileError(`${path} has no cluster.id`);
  }
  if (!(nodeId >= 0)) {
    throw new MalformedFileError(`${path} has no node.id`);
  }
  return { clusterId, nodeId, directoryId: entries.get("directory.id") ?? null };
}

function parseEntries(bytes: Uint8Array, path: string): Map<string, string> {
  try {
    return new Map(parseProperties(new TextDecoder().decode(bytes)));
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new MalformedFileError(`${path}, ${error.message}`);
  }
}

/** Writes the file with the same lines, in the same order, as Kafka. */
export function writeMetaProperties(
  files: FileSystem,
  directory: string,
  properties: MetaProperties,
  nowMs: number,
): void {
  const entries: [string, string][] = [["node.id", String(properties.nodeId)]];
  if (properties.directoryId !== null) entries.push(["directory.id", properties.directoryId]);
  entries.push(["version", "1"], ["cluster.id", properties.clusterId]);
  const text = `#\n#${new Date(nowMs).toUTCString()}\n${formatProperties(entries)}`;
  files.writeFileAtomic(joinPath(directory, FILE), new TextEncoder().encode(text), true);
}
