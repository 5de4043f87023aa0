/** Writes the metadata files of a snapshot that appends data files, and builds the request that commits it. */
import { FatalError } from "../../data/errors.ts";
import type { Properties, Snapshot, TableCommit, TableFiles, TableMetadata } from "./catalog.ts";
import {
  ADDED,
  type DataFile,
  EXISTING,
  type FileFormat,
  MANIFEST,
  MANIFEST_LIST,
  type ManifestEntry,
  type ManifestFile,
} from "./manifests.ts";
import type { TableSchema } from "./table_schema.ts";

/** Only the sink's own manifests are merged, because other writers store fields that it does not know. */
const MANIFEST_SUFFIX = "-m7474.avro";
/** Iceberg's default for `commit.manifest.min-count-to-merge`. */
const MERGE_COUNT = 100;
const MERGEABLE_BYTES_MAX = 128 * 1024;

/** A table that was upgraded from format version 1 can have a manifest list without these fields. */
const VERSION_1_DEFAULTS = { content: 0, sequence_number: 0, min_sequence_number: 0 };

export interface Append {
  readonly table: TableMetadata;
  readonly branch: string;
  readonly dataFiles: readonly DataFile[];
  /** Set on the table, and in the snapshot's summary. */
  readonly properties: Properties;
  readonly nowMs: number;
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

async function readFile<T>(
  files: TableFiles,
  format: FileFormat<T>,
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

function manifestsToMerge(
  table: TableMetadata,
  manifests: readonly ManifestFile[],
): ManifestFile[] {
  if (table.properties["commit.manifest-merge.enabled"] === "false") return [];
  const small = manifests.filter((each) =>
    each.manifest_path.endsWith(MANIFEST_SUFFIX) && each.manifest_length <= MERGEABLE_BYTES_MAX &&
    each.partition_spec_id === table["default-spec-id"]
  );
  return small.length < MERGE_COUNT ? [] : small.slice(0, MERGE_COUNT);
}

const sumOf = (files: readonly DataFile[], field: "record_count" | "file_size_in_bytes"): bigint =>
  files.reduce((sum, file) => sum + file[field], 0n);

/** Writes one manifest with the new files and those of the `merged` manifests. */
async function writeManifest(
  files: TableFiles,
  { table, dataFiles }: Append,
  snapshotId: bigint,
  merged: readonly ManifestFile[],
): Promise<ManifestFile> {
  const sequence = BigInt(nextSequence(table));
  const existing = { files: 0, rows: 0n, sequenceMin: sequence };
  async function* entries(): AsyncGenerator<ManifestEntry> {
    const sequences = { sequence_number: sequence, file_sequence_number: sequence };
    for (const file of dataFiles) {
      yield { status: ADDED, snapshot_id: snapshotId, ...sequences, data_file: file };
    }
    for (const manifest of merged) {
      // An entry keeps its sequence number, which decides the delete files that apply to it.
      for (const entry of await readFile(files, MANIFEST, manifest.manifest_path)) {
        existing.files++;
        existing.rows += entry.data_file.record_count;
        if (entry.sequence_number < existing.sequenceMin) {
          existing.sequenceMin = entry.sequence_number;
        }
        yield { ...entry, status: EXISTING };
      }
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
    deleted_files_count: 0,
    added_rows_count: sumOf(dataFiles, "record_count"),
    existing_rows_count: existing.rows,
    deleted_rows_count: 0,
    partitions: [],
  };
}

/** A total is omitted if the parent lacks it, because engines may answer queries from it. */
function summaryOf({ dataFiles, properties }: Append, parent: Snapshot | undefined): Properties {
  const summary: Record<string, string> = { operation: "append", ...properties };
  const added = {
    "data-files": BigInt(dataFiles.length),
    "records": sumOf(dataFiles, "record_count"),
    "files-size": sumOf(dataFiles, "file_size_in_bytes"),
    "delete-files": 0n,
    "position-deletes": 0n,
    "equality-deletes": 0n,
  };
  for (const [name, count] of Object.entries(added)) {
    const before = parent === undefined ? "0" : parent.summary?.[`total-${name}`] ?? "";
    if (count > 0n) summary[`added-${name}`] = String(count);
    if (/^\d+$/.test(before)) summary[`total-${name}`] = String(BigInt(before) + count);
  }
  return summary;
}

export async function prepareAppend(files: TableFiles, append: Append): Promise<TableCommit> {
  const { table, branch, properties, nowMs } = append;
  const ref = table.refs[branch];
  if (ref?.type === "tag") {
    throw new FatalError(`${branch} is a tag. Change iceberg.tables.default-commit-branch.`);
  }
  const parent = historyOf(table, branch).at(0);
  const id = crypto.getRandomValues(new BigUint64Array(1))[0] >> 1n;
  const inherited = parent ? await readFile(files, MANIFEST_LIST, parent["manifest-list"]) : [];
  const merged = manifestsToMerge(table, inherited);
  const retained = inherited.filter((each) => !merged.includes(each))
    .map((each) => ({ ...VERSION_1_DEFAULTS, ...each }));
  const manifest = await writeManifest(files, append, id, merged);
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
    summary: summaryOf(append, parent),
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
      { action: "set-properties", updates: properties },
    ],
  };
}
