/** Checks the table metadata in a catalog's response, and retains only what a commit needs. */
import { ConfigError } from "../../data/errors.ts";
import type { Snapshot, SnapshotRef, TableMetadata } from "./catalog.ts";

/** Its snapshot IDs are still those of `parseExactJson`. */
interface MetadataJson extends TableMetadata {
  readonly "format-version": number;
  readonly "current-snapshot-id"?: unknown;
  readonly "partition-specs"?: readonly { "spec-id": number; fields: readonly unknown[] }[];
}

/** A large number may print as its source and still have another value, so this converts the text. */
const idOf = (json: unknown): bigint => BigInt(JSON.stringify(json));

function withExactIds(json: Snapshot): Snapshot {
  const { "snapshot-id": id, "parent-snapshot-id": parent = null, ...rest } = json;
  return {
    ...rest,
    "snapshot-id": idOf(id),
    ...parent !== null && { "parent-snapshot-id": idOf(parent) },
  };
}

function refsOf(json: MetadataJson): Record<string, SnapshotRef> {
  const refs: Record<string, SnapshotRef> = Object.create(null);
  // `refs` is optional, and the current snapshot then implies the main branch.
  const current = idOf(json["current-snapshot-id"] ?? -1);
  if (current !== -1n) refs.main = { "type": "branch", "snapshot-id": current };
  for (const [name, ref] of Object.entries(json.refs ?? {})) {
    refs[name] = { ...ref!, "snapshot-id": idOf(ref!["snapshot-id"]) };
  }
  return refs;
}

function unsupported(name: string, problem: string): ConfigError {
  const advice =
    "The sink writes only unpartitioned tables of format version 2; use another table.";
  return new ConfigError("iceberg.tables", `Table ${name} ${problem}. ${advice}`);
}

/** Returns null if the metadata is incomplete. Throws `ConfigError` if the sink cannot write the table. */
export function parseTableMetadata(
  name: string,
  metadata: unknown,
  retained: "refs" | "all" = "refs",
): TableMetadata | null {
  const json = (metadata ?? {}) as MetadataJson;
  const version = json["format-version"];
  if (typeof version !== "number") return null;
  if (version !== 2) throw unsupported(name, `has format version ${version}`);
  const spec = json["partition-specs"]?.find((spec) => spec["spec-id"] === json["default-spec-id"]);
  if (spec === undefined) return null;
  if (spec.fields.length > 0) throw unsupported(name, "is partitioned");

  const refs = refsOf(json);
  const heads = new Set(Object.values(refs).map((ref) => ref["snapshot-id"]));
  const all = (json.snapshots ?? []).map(withExactIds);
  const referenced = all.filter((snapshot) => heads.has(snapshot["snapshot-id"]));
  const counters = [json["last-sequence-number"], json["last-updated-ms"], json["last-column-id"]];
  const texts = [json["table-uuid"], json.location, ...referenced.map((s) => s["manifest-list"])];
  // An append that overlooked its parent's manifests would drop all earlier rows.
  const isComplete = referenced.length === heads.size && counters.every(Number.isSafeInteger) &&
    texts.every((text) => typeof text === "string") &&
    json.schemas?.some((schema) => schema["schema-id"] === json["current-schema-id"]);
  if (!isComplete) return null;
  return {
    "table-uuid": json["table-uuid"],
    "location": json.location.replace(/\/+$/, ""),
    "last-sequence-number": json["last-sequence-number"],
    "last-updated-ms": json["last-updated-ms"],
    "last-column-id": json["last-column-id"],
    "current-schema-id": json["current-schema-id"],
    "schemas": json.schemas,
    "default-spec-id": json["default-spec-id"],
    "properties": json.properties ?? {},
    "refs": refs,
    "snapshots": retained === "all" ? all : referenced,
    ...retained === "all" && {
      "snapshot-log": json["snapshot-log"]?.map((each) => (
        { ...each, "snapshot-id": idOf(each["snapshot-id"]) }
      )),
    },
    "snapshotCount": Math.max(all.length, json["snapshot-log"]?.length ?? 0),
  };
}
