/** Writes the metadata files of a snapshot that appends or replaces data files, and builds the request that commits it. */
import { FatalError } from "../../data/errors.ts";
import type { Properties, Snapshot, TableCommit, TableFiles, TableMetadata } from "./catalog.ts";
import {
  ADDED,
  type DataFile,
  DELETED,
  EXISTING,
  type FileReader,
  LIVE_ENTRIES,
  MANIFEST,
  MANIFEST_LIST,
  type ManifestEntry,
  type ManifestFile,
} from "./manifests.ts";
import type { TableSchema } from "./table_schema.ts";

/** The number marks the sink's manifests, because some catalogs accept only the names that Java's writer uses. */
const MANIFEST_SUFFIX = "-m7474.avro";
const EARLIER_SUFFIX = "-takhin-m0.avro";
/** Iceberg's default for `commit.manifest.min-count-to-merge`. */
const MERGE_COUNT = 100;
const MERGEABLE_BYTES_MAX = 128 * 1024;

/** A table that was upgraded from format version 1 can have a manifest list without these fields. */
const VERSION_1_DEFAULTS = { content: 0, sequence_number: 0, min_sequence_number: 0 };

export type Storage = Pick<TableFiles, "read" | "write">;

export interface Replaced {
  /** The manifests to rewrite, and their live entries. */
  readonly manifests: readonly ManifestFile[];
  readonly entries: readonly ManifestEntry[];
  /** The data files of those entries that the new ones replace. */
  readonly groups: readonly DataFile[][];
}

export interface Change {
  readonly table: TableMetadata;
  readonly branch: string;
  readonly dataFiles: readonly DataFile[];
  /** Set in the snapshot's summary, and by an append also on the table. */
  readonly properties: Properties;
  readonly nowMs: number;
  readonly replaced?: Replaced;
}

export const currentSchema = (table: TableMetadata): TableSchema =>
  table.schemas.find((schema) => schema["schema-id"] === table["current-schema-id"])!;

export const nextSequence = (table: TableMetadata): number => table["last-sequence-number"] + 1;

export function directoryOf(table: TableMetadata, kind: "data" | "metadata"): string {
  return table.properties[`write.${kind}.path`]?.replace(/\/$/, "") ?? `${table.location}/${kind}`;
}

/** Returns the loaded snapshots of a branch, newest first. A new branch starts from `main`, as in Java. */
export function historyOf({ refs, snapshots }: TableMetadata, branch: string): Snapshot[] {
  const byId = new Map<unknown, Snapshot>(snapshots.map((each) => [each["snapshot-id"], each]));
  const history: Snapshot[] = [];
  const head = refs[branch] ?? refs.main;
  let snapshot = byId.get(head?.["snapshot-id"]);
  if (head !== undefined && snapshot === undefined) {
    throw new FatalError(`the catalog omitted the current snapshot, ${head["snapshot-id"]}`);
  }
  while (snapshot !== undefined && history.length < snapshots.length) {
    history.push(snapshot);
    snapshot = byId.get(snapshot["parent-snapshot-id"]);
  }
  return history;
}

export async function readFile<T>(
  files: Storage,
  format: FileReader<T>,
  location: string,
): Promise<T[]> {
  const bytes = await files.read(location);
  const fix = "Restore the file, or roll the table back to an intact snapshot.";
  if (bytes === null) throw new FatalError(`The table's file ${location} is missing. ${fix}`);
  try {
    return format.read(bytes);
  } catch (cause) {
    throw new FatalError(`The table's file ${location} is unreadable. ${fix}`, { cause });
  }
}

/** Whether S3 rejected a request, or the file is unusable. Vended credentials make a rejection retriable. */
export const isRejection = (error: Error): boolean =>
  error instanceof FatalError || error.cause instanceof FatalError;

export const isOwnManifest = ({ manifest_path: path }: ManifestFile): boolean =>
  path.endsWith(MANIFEST_SUFFIX) || path.endsWith(EARLIER_SUFFIX);

/** Only the sink's own manifests are rewritten, because other writers store fields that it does not know. */
export const isMergeable = (table: TableMetadata, manifest: ManifestFile): boolean =>
  isOwnManifest(manifest) && manifest.partition_spec_id === table["default-spec-id"];

export const isSmallManifest = (manifest: ManifestFile): boolean =>
  manifest.manifest_length <= MERGEABLE_BYTES_MAX;

function manifestsToMerge(
  table: TableMetadata,
  manifests: readonly ManifestFile[],
): ManifestFile[] {
  if (table.properties["commit.manifest-merge.enabled"] === "false") return [];
  const small = manifests.filter((each) => isMergeable(table, each) && isSmallManifest(each));
  return small.length < MERGE_COUNT ? [] : small.slice(0, MERGE_COUNT);
}

export const sumOf = (
  files: readonly DataFile[],
  field: "record_count" | "file_size_in_bytes",
): bigint => files.reduce((sum, file) => sum + file[field], 0n);

/** Writes one manifest with the new files and those of the `merged` manifests. */
async function writeManifest(
  files: Storage,
  { table, dataFiles, replaced }: Change,
  snapshotId: bigint,
  merged: readonly ManifestFile[],
): Promise<ManifestFile> {
  const sequence = BigInt(nextSequence(table));
  const deleted = new Set(replaced?.groups.flat());
  const existing = { files: 0, rows: 0n, sequenceMin: sequence };
  // An entry keeps its sequence number, which decides the delete files that apply to it.
  const inherit = (entry: ManifestEntry): ManifestEntry => {
    // Another engine's concurrent delete fails its validation only if it finds these entries.
    if (deleted.has(entry.data_file)) return { ...entry, status: DELETED, snapshot_id: snapshotId };
    existing.files++;
    existing.rows += entry.data_file.record_count;
    if (entry.sequence_number < existing.sequenceMin) existing.sequenceMin = entry.sequence_number;
    return { ...entry, status: EXISTING };
  };
  async function* entries(): AsyncGenerator<ManifestEntry> {
    const sequences = { sequence_number: sequence, file_sequence_number: sequence };
    for (const file of dataFiles) {
      yield { status: ADDED, snapshot_id: snapshotId, ...sequences, data_file: file };
    }
    if (replaced !== undefined) return yield* replaced.entries.map(inherit);
    for (const { manifest_path } of merged) {
      yield* (await readFile(files, LIVE_ENTRIES, manifest_path)).map(inherit);
    }
  }
  const bytes = await MANIFEST.write(entries(), {
    schema: JSON.stringify(currentSchema(table)),
    "schema-id": String(table["current-schema-id"]),
    "partition-spec": "[]",
    "partition-spec-id": String(table["default-spec-id"]),
    content: "data",
  });
  const location = `${directoryOf(table, "metadata")}/${crypto.randomUUID()}${MANIFEST_SUFFIX}`;
  await files.write(location, bytes);
  return {
    manifest_path: location,
    manifest_length: BigInt(bytes.length),
    partition_spec_id: table["default-spec-id"],
    content: 0,
    sequence_number: sequence,
    min_sequence_number: existing.sequenceMin,
    added_snapshot_id: snapshotId,
    added_files_count: dataFiles.length,
    existing_files_count: existing.files,
    deleted_files_count: deleted.size,
    added_rows_count: sumOf(dataFiles, "record_count"),
    existing_rows_count: existing.rows,
    deleted_rows_count: sumOf([...deleted], "record_count"),
    partitions: [],
  };
}

/** A total is omitted if the parent lacks it, because engines may answer queries from it. */
function summaryOf({ dataFiles, properties, replaced }: Change, parent?: Snapshot): Properties {
  const operation = replaced === undefined ? "append" : "replace";
  const summary: Record<string, string> = { operation, ...properties };
  const countsOf = (files: readonly DataFile[]): Record<string, bigint> => ({
    "data-files": BigInt(files.length),
    "records": sumOf(files, "record_count"),
    "files-size": sumOf(files, "file_size_in_bytes"),
    "delete-files": 0n,
    "position-deletes": 0n,
    "equality-deletes": 0n,
  });
  const deleted = countsOf(replaced?.groups.flat() ?? []);
  for (const [name, added] of Object.entries(countsOf(dataFiles))) {
    const before = parent === undefined ? "0" : parent.summary?.[`total-${name}`] ?? "";
    const verb = name === "files-size" ? "removed" : "deleted";
    if (added > 0n) summary[`added-${name}`] = String(added);
    if (deleted[name] > 0n) summary[`${verb}-${name}`] = String(deleted[name]);
    if (!/^\d+$/.test(before)) continue;
    summary[`total-${name}`] = String(BigInt(before) + added - deleted[name]);
  }
  return summary;
}

export async function prepareSnapshot(files: Storage, change: Change): Promise<TableCommit> {
  const { table, branch, properties, nowMs, replaced } = change;
  const ref = table.refs[branch];
  if (ref?.type === "tag") {
    throw new FatalError(`${branch} is a tag. Change iceberg.tables.default-commit-branch.`);
  }
  const parent = historyOf(table, branch).at(0);
  const id = crypto.getRandomValues(new BigUint64Array(1))[0] >> 1n;
  const inherited = parent ? await readFile(files, MANIFEST_LIST, parent["manifest-list"]) : [];
  const merged = replaced?.manifests ?? manifestsToMerge(table, inherited);
  const mergedPaths = new Set(merged.map((each) => each.manifest_path));
  const retained = inherited.filter((each) => !mergedPaths.has(each.manifest_path))
    .map((each) => ({ ...VERSION_1_DEFAULTS, ...each }));
  const manifest = await writeManifest(files, change, id, merged);
  const list = await MANIFEST_LIST.write([manifest, ...retained], {
    "snapshot-id": String(id),
    "parent-snapshot-id": String(parent?.["snapshot-id"] ?? null),
    "sequence-number": String(nextSequence(table)),
  });
  const snapshot: Snapshot = {
    "snapshot-id": id,
    ...parent && { "parent-snapshot-id": parent["snapshot-id"] },
    "sequence-number": nextSequence(table),
    // Iceberg rejects a history that goes back in time.
    "timestamp-ms": Math.max(Math.floor(nowMs), table["last-updated-ms"]),
    "manifest-list": `${directoryOf(table, "metadata")}/snap-${id}-1-${crypto.randomUUID()}.avro`,
    "schema-id": table["current-schema-id"],
    summary: summaryOf(change, parent),
  };
  await files.write(snapshot["manifest-list"], list);
  return {
    requirements: [
      { type: "assert-table-uuid", uuid: table["table-uuid"] },
      { type: "assert-ref-snapshot-id", ref: branch, "snapshot-id": ref?.["snapshot-id"] ?? null },
    ],
    updates: [
      { action: "add-snapshot", snapshot },
      { action: "set-snapshot-ref", "ref-name": branch, ...ref, type: "branch", "snapshot-id": id },
      ...replaced === undefined ? [{ action: "set-properties", updates: properties }] : [],
    ],
  };
}
