/** Expires snapshots by the table's retention policy, and deletes the sink's files that only they reached. */
import { z } from "zod";
import { forEachConcurrently } from "../../../lib/async/concurrently.ts";
import { FatalError } from "../../data/errors.ts";
import type { Snapshot, TableCommit, TableFiles, TableMetadata } from "./catalog.ts";
import { type FileReader, LIVE_ENTRIES, MANIFEST_LIST, type ManifestFile } from "./manifests.ts";
import { isOwnSnapshot, parseProperty } from "./offsets.ts";
import { directoryOf, historyOf, isOwnManifest, readFile } from "./snapshots.ts";

export const AGE_KEY = "history.expire.max-snapshot-age-ms";
/** Iceberg's default. */
export const AGE_MS_DEFAULT = 5 * 24 * 3_600_000;

/** The commit that removes snapshots sets this property, so that their files are deleted even after a crash. */
export const EXPIRED_KEY = "takhin.expired";
const EXPIRED = z.object({
  /** The highest sequence number of the snapshots. */
  sequence: z.int(),
  /** The manifest lists of the sink's snapshots, and of the others. */
  own: z.array(z.string()),
  others: z.array(z.string()),
});

export const EXPIRED_SNAPSHOTS_MAX = 200;

/** Throws rather than expire more than the table's owner intended. */
export function numberProperty(table: TableMetadata, key: string, otherwise: number): number {
  const text = table.properties[key] ?? String(otherwise);
  if (/^\d+$/.test(text)) return Number(text);
  throw new FatalError(`the table property ${key} must be a whole number`);
}

/**
 * Applies the specification's retention policy to a table with all its snapshots, and returns the oldest first. It also
 * retains the snapshot that was current at the cutoff, which a query may still read if the table was idle until now.
 */
export function expiredSnapshots(table: TableMetadata, nowMs: number): Snapshot[] {
  const ageMs = numberProperty(table, AGE_KEY, AGE_MS_DEFAULT);
  const countMin = numberProperty(table, "history.expire.min-snapshots-to-keep", 1);
  const referenced = new Set<Snapshot>();
  const retained = new Set<Snapshot>();
  for (const [name, ref] of Object.entries(table.refs)) {
    const history = historyOf(table, name).slice(0, ref!.type === "tag" ? 1 : undefined);
    const cutoffMs = nowMs - Number(ref!["max-snapshot-age-ms"] ?? ageMs);
    for (const [i, snapshot] of history.entries()) {
      referenced.add(snapshot);
      const isRequired = i === 0 || i < Number(ref!["min-snapshots-to-keep"] ?? countMin);
      if (isRequired || history[i - 1]["timestamp-ms"] >= cutoffMs) retained.add(snapshot);
    }
  }
  return table.snapshots
    .filter((each) =>
      referenced.has(each) ? !retained.has(each) : each["timestamp-ms"] < nowMs - ageMs
    )
    .sort((a, b) => sequenceOf(a) - sequenceOf(b)).slice(0, EXPIRED_SNAPSHOTS_MAX);
}

const sequenceOf = (snapshot: Snapshot): number => snapshot["sequence-number"] ?? 0;

export function expiryCommit(table: TableMetadata, expired: readonly Snapshot[]): TableCommit {
  // A snapshot of format version 1 may have no manifest list.
  const lists = (isOwn: boolean): string[] =>
    expired.flatMap((each) => isOwnSnapshot(each) === isOwn && each["manifest-list"] || []);
  const sequence = Math.max(...expired.map(sequenceOf));
  const value = JSON.stringify({ sequence, own: lists(true), others: lists(false) });
  return {
    requirements: [
      { type: "assert-table-uuid", uuid: table["table-uuid"] },
      ...Object.entries(table.refs).map(([ref, head]) => (
        { type: "assert-ref-snapshot-id", ref, "snapshot-id": head!["snapshot-id"] }
      )),
    ],
    updates: [
      // Older catalogs accept only one ID per update.
      ...expired.map((each) => (
        { action: "remove-snapshots", "snapshot-ids": [each["snapshot-id"]] }
      )),
      { action: "set-properties", updates: { [EXPIRED_KEY]: value } },
    ],
  };
}

/**
 * Returns the manifest lists that reach every file that is both retained and expired. A snapshot of the sink has only
 * its parent's files and new ones, which no earlier snapshot has.
 */
function listsToCheck({ snapshots }: TableMetadata, expiredSequence: number): string[] {
  const ids = new Set<unknown>(snapshots.map((each) => each["snapshot-id"]));
  const isImplied = (each: Snapshot): boolean =>
    isOwnSnapshot(each) && ids.has(each["parent-snapshot-id"]) &&
    sequenceOf(each) > expiredSequence;
  return snapshots.flatMap((each) => !isImplied(each) && each["manifest-list"] || []);
}

/** An interrupted run may have deleted the file, which S3 reports as denied to a key that cannot list. */
const readExpired = <T>(files: TableFiles, format: FileReader<T>, location: string): Promise<T[]> =>
  readFile(files, format, location).catch((error) =>
    error instanceof FatalError ? [] : Promise.reject(error)
  );

/** Returns the sink's unreachable data files, manifests and manifest lists, so each precedes the files that name it. */
async function findUnreachable(
  files: TableFiles,
  table: TableMetadata,
  { sequence, own, others }: z.infer<typeof EXPIRED>,
): Promise<string[][]> {
  const expired = new Map<string, ManifestFile & { listCount: number }>();
  let listCount = 0;
  await forEachConcurrently([...own, ...others], async (list) => {
    const manifests = await readExpired(files, MANIFEST_LIST, list);
    if (manifests.length > 0) listCount++;
    for (const each of manifests) {
      const before = expired.get(each.manifest_path)?.listCount ?? 0;
      expired.set(each.manifest_path, { ...each, listCount: before + 1 });
    }
  });
  const retained = new Map<string, ManifestFile>();
  await forEachConcurrently(listsToCheck(table, sequence), async (list) => {
    for (const each of await readFile(files, MANIFEST_LIST, list)) {
      retained.set(each.manifest_path, each);
    }
  });
  const dropped = [...expired.values()]
    .filter((each) => isOwnManifest(each) && !retained.has(each.manifest_path));
  const manifests = dropped.map((each) => each.manifest_path);
  const data = new Set<string>();
  await forEachConcurrently(manifests, async (location) => {
    for (const { data_file } of await readExpired(files, LIVE_ENTRIES, location)) {
      data.add(data_file.file_path);
    }
  });
  // A snapshot has a file only once, so a manifest that accompanied all dropped ones has none of theirs.
  const specIds = new Set(dropped.map((each) => each.partition_spec_id));
  for (const { manifest_path: location, partition_spec_id: specId } of retained.values()) {
    if (!specIds.has(specId) || expired.get(location)?.listCount === listCount) continue;
    for (const { data_file } of await readFile(files, LIVE_ENTRIES, location)) {
      data.delete(data_file.file_path);
    }
  }
  const lists = new Set(table.snapshots.map((each) => each["manifest-list"]));
  return [[...data], manifests, own.filter((each) => !lists.has(each))];
}

/** `table` has all snapshots, and the property of an expiry. Returns false if deleting is not permitted. */
export async function deleteExpired(files: TableFiles, table: TableMetadata): Promise<boolean> {
  const expired = parseProperty(EXPIRED, table.properties[EXPIRED_KEY]);
  if (expired === null) throw new FatalError(`the table property ${EXPIRED_KEY} is invalid`);
  // A table that was registered as a copy of another shares the files outside its own directories.
  const directories = [table.location, directoryOf(table, "data"), directoryOf(table, "metadata")];
  let isPermitted = true;
  for (const locations of await findUnreachable(files, table, expired)) {
    await forEachConcurrently(locations, async (location) => {
      if (!isPermitted || !directories.some((each) => location.startsWith(`${each}/`))) return;
      if (!await files.delete(location)) isPermitted = false;
    });
  }
  return isPermitted;
}
