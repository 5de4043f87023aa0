/** Interprets a record as a change to a table, without looking at the database. */
import { DataError } from "../../../data/errors.ts";
import { memberOf } from "../../../data/members.ts";
import type { SinkRecord } from "../../../data/record.ts";
import { type Schema, STRING } from "../../../data/schema.ts";
import { hasSnapshotStart } from "../../../data/snapshot_start.ts";
import { Struct, type Value } from "../../../data/value.ts";
import { SNAPSHOT_HEADER } from "../snapshot_marker.ts";
import type { SinkSettings } from "./config/settings.ts";
import { problemError } from "./problems.ts";
import type { LiteralInput } from "./values/literals.ts";

export type ChangeKind = "write" | "delete" | "truncate";

export interface FieldValue extends LiteralInput {
  readonly name: string;
}

export interface Change {
  readonly record: SinkRecord;
  readonly kind: ChangeKind;
  /** The name with its variables replaced. Dots separate its parts. */
  readonly tableName: string;
  readonly key: readonly FieldValue[];
  /** The fields that are not part of the key. */
  readonly fields: readonly FieldValue[];
  readonly isCaptured: boolean;
  /** Set for the marker and the rows of a repeated snapshot. A later snapshot's ID sorts higher. */
  readonly snapshotId: string | null;
}

const KINDS: ReadonlyMap<Value | undefined, ChangeKind> = new Map([
  ["c", "write"],
  ["r", "write"],
  ["u", "write"],
  ["d", "delete"],
  ["t", "truncate"],
]);

const KAFKA_KEY_NAMES = ["__connect_topic", "__connect_partition", "__connect_offset"];
const KAFKA_KEY_SCHEMAS: readonly Schema[] = [
  STRING,
  { type: "int32", optional: false },
  { type: "int64", optional: false },
];

/** Whether the value is a Debezium change event, with or without a schema. */
function isEnvelope(value: Value): boolean {
  if (value instanceof Struct) {
    return value.schema.name?.endsWith(".Envelope") === true && memberOf(value, "op") !== undefined;
  }
  return value instanceof Map && KINDS.has(value.get("op")) && value.get("source") instanceof Map &&
    (value.has("after") || value.has("before"));
}

/** Whether the record is from a CDC source, so that later records of its table will resemble it. */
export function isCaptured({ value, valueSchema, keySchema, headers }: SinkRecord): boolean {
  if (isEnvelope(value) || headers.some(({ key }) => key.startsWith("__debezium."))) return true;
  return keySchema?.name?.endsWith(".Key") === true &&
    (value === null || valueSchema?.name?.endsWith(".Value") === true);
}

function snapshotIdOf({ headers }: SinkRecord): string | null {
  for (const { key, value } of headers) {
    if (key === SNAPSHOT_HEADER && typeof value === "string" && /^s\d{13}$/.test(value)) {
      return value;
    }
  }
  return null;
}

/** Returns null if the value is neither a struct nor a JSON object. */
function fieldsOf(value: Value, isFromEvent: boolean, usesDefaults = false): FieldValue[] | null {
  if (value instanceof Struct) {
    return value.schema.fields.map(({ name, schema }, index) => {
      const fallback = usesDefaults ? schema.defaultValue ?? null : null;
      return { name, schema, value: value.values[index] ?? fallback, isFromEvent };
    });
  }
  if (!(value instanceof Map)) return null;
  return [...value].map(([name, value]) => {
    if (typeof name !== "string") throw new DataError("a field name must be a string");
    return { name, schema: null, value, isFromEvent };
  });
}

function selectKey(fields: FieldValue[], part: string, settings: SinkSettings): FieldValue[] {
  const { keyFields, keyNames } = settings;
  if (fields.length === 0) throw new DataError(`the record's ${part} has no primary key fields`);
  if (keyFields.length === 0) return fields;
  return keyFields.map((name) => {
    const field = fields.findLast((field) => field.name === name);
    if (field !== undefined) return field;
    throw new DataError(`the record's ${part} lacks the field ${name} of ${keyNames.keyFields}`);
  });
}

function recordKey(record: SinkRecord, isFromEvent: boolean, settings: SinkSettings): FieldValue[] {
  const { keyFields, keyNames } = settings;
  if (record.key === null && isEnvelope(record.value)) {
    throw problemError(record, {
      code: "key_missing",
      cause: `The table's events have no key, which ${keyNames.keyMode}=record_key requires`,
      remedy:
        `Remove ${record.origin.topic} from the sink's topics. To copy the table, give it a ` +
        "primary key or set message.key.columns on the source, delete the topic, and request a snapshot",
    });
  }
  if (record.key === null) {
    throw new DataError(`the record has no key, which ${keyNames.keyMode}=record_key requires`);
  }
  const fields = fieldsOf(record.key, isFromEvent);
  if (fields !== null) return selectKey(fields, "key", settings);
  if (keyFields.length !== 1) {
    throw new DataError(`the key is a primitive, so ${keyNames.keyFields} must name one column`);
  }
  return [{ name: keyFields[0], schema: record.keySchema, value: record.key, isFromEvent }];
}

function keyOf(
  record: SinkRecord,
  fields: FieldValue[],
  isFromEvent: boolean,
  settings: SinkSettings,
): FieldValue[] {
  switch (settings.keyMode) {
    case "none":
      return [];
    case "record_key":
      return recordKey(record, isFromEvent, settings);
    case "record_value":
      return selectKey(fields, "value", settings);
    case "record_header": {
      const headers = record.headers
        .map(({ key, schema, value }) => ({ name: key, schema, value, isFromEvent: false }));
      return selectKey(headers, "header list", settings);
    }
    case "kafka": {
      const { topic, partition, offset } = record.origin;
      const names = settings.keyFields.length === 0 ? KAFKA_KEY_NAMES : settings.keyFields;
      return [topic, partition, BigInt(offset)].map((value, index) => (
        { name: names[index], schema: KAFKA_KEY_SCHEMAS[index], value, isFromEvent: false }
      ));
    }
  }
}

function valueFields(row: Value, isFromEvent: boolean, settings: SinkSettings): FieldValue[] {
  const fields = fieldsOf(row, isFromEvent, settings.replacesNullWithDefault && !isFromEvent);
  if (fields !== null) return fields;
  if (typeof row === "string" && settings.stringColumn !== null && !isFromEvent) {
    const schema = { ...STRING, optional: true };
    return [{ name: settings.stringColumn, schema, value: row, isFromEvent }];
  }
  throw new DataError(
    isFromEvent
      ? "the change event has no row in its after field"
      : "the record's value is not a struct or a JSON object; check value.converter",
  );
}

function tableNameOf(record: SinkRecord, settings: SinkSettings): string {
  return settings.tableFormat.replace(/\$\{(?:topic|source\.(\w+))\}/g, (variable, field) => {
    if (field === undefined) {
      return settings.replacesDots ? record.topic.replaceAll(".", "_") : record.topic;
    }
    const value = memberOf(memberOf(record.value, "source"), field);
    // A dot in a record must not select another schema.
    if (typeof value === "string") return value.replaceAll(".", "_");
    const key = settings.keyNames.tableFormat;
    throw new DataError(`${key} uses ${variable}, but the record has no such field`);
  });
}

function kindOf(record: SinkRecord, isEvent: boolean): ChangeKind {
  const { value } = record;
  // Unwrapping turns the marker of a snapshot without rows into a tombstone.
  if (value === null && hasSnapshotStart(record) && snapshotIdOf(record)) return "truncate";
  if (!isEvent) return value === null ? "delete" : "write";
  const kind = KINDS.get(memberOf(value, "op"));
  if (kind === undefined) throw new DataError("the change event has an unknown op");
  return kind;
}

/** Returns null if the settings skip the record. Throws `DataError`. */
export function toChange(record: SinkRecord, settings: SinkSettings): Change | null {
  const { value } = record;
  const isEvent = isEnvelope(value);
  const kind = kindOf(record, isEvent);
  const snapshotId = snapshotIdOf(record);
  // A sink that applies deletes is a copy, so it reports a truncate that it does not apply.
  const isTracked = kind === "truncate" && (snapshotId !== null || settings.deletes === "apply");
  if (kind !== "write" && !isTracked) {
    const handling = kind === "delete" ? settings.deletes : settings.truncates;
    if (handling === "skip") return null;
    if (handling === "reject") {
      throw new DataError(
        kind === "delete"
          ? "the record is a tombstone or a delete event; set delete.enabled=true or filter it out"
          : "the record is a truncate event; use Debezium's sink class with truncate.enabled=true",
      );
    }
  }
  // A tombstone has no source to name a table, and follows a delete event that had one.
  if (value === null && settings.tableFormat.includes("${source.")) return null;
  const tableName = tableNameOf(record, settings);
  if (kind === "truncate") {
    return { record, kind, tableName, key: [], fields: [], isCaptured: true, snapshotId };
  }
  const row = isEvent ? memberOf(value, "after") ?? null : value;
  const all = kind === "write" ? valueFields(row, isEvent, settings) : [];
  // A tombstone's key has the same encoding as that of the delete event before it.
  const key = keyOf(record, all, isEvent || value === null, settings);
  const fields = all.filter(({ name }) =>
    !key.some((field) => field.name === name) && settings.includesField(record.topic, name)
  );
  if (key.length + fields.length === 0) throw new DataError("the record has no fields to write");
  return {
    record,
    kind,
    tableName,
    key,
    fields,
    isCaptured: isEvent || isCaptured(record),
    snapshotId,
  };
}
