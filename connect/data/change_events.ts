/** Recognizes Debezium's change events, because skipping one makes a copy differ from its table. */
import type { Record as KafkaRecord } from "../../protocol/records/read.ts";
import type { ConnectRecord } from "./record.ts";
import { fieldIndex, type Schema } from "./schema.ts";
import { Struct, type Value } from "./value.ts";

export interface ChangeOrigin {
  /** Null if the event was unwrapped or cannot be decoded. */
  readonly table: string | null;
  /** The LSN, or else the time. All rows of a snapshot have the same one. */
  readonly position?: number;
}

const decoder = new TextDecoder();
const originsBySchema = new WeakMap<Schema, ChangeOrigin | null>();

function fieldOf(value: Value, name: string): Value {
  if (value instanceof Struct) return value.values[fieldIndex(value.schema, name)] ?? null;
  return value instanceof Map ? value.get(name) ?? null : null;
}

/** Returns null unless the value is an envelope, with or without a schema. */
export function changeOrigin(value: Value): ChangeOrigin | null {
  const source = fieldOf(value, "source");
  const table = fieldOf(source, "table");
  if (typeof table !== "string" || table === "" || fieldOf(value, "op") === null) return null;
  return {
    table: `${fieldOf(source, "schema") ?? fieldOf(source, "db")}.${table}`,
    position: Number(fieldOf(source, "lsn") ?? fieldOf(source, "ts_ms")),
  };
}

/** Whether the value is a row of a snapshot or a truncation, both of which supersede earlier changes. */
export function replacesTable(value: Value): boolean {
  const operation = fieldOf(value, "op");
  return operation === "r" || operation === "t";
}

/** Like `replacesTable`, if every row that remains in the table follows. An incremental snapshot may be partial. */
export function resendsTable(value: Value): boolean {
  return changeOrigin(value) !== null && replacesTable(value) &&
    fieldOf(fieldOf(value, "source"), "snapshot") !== "incremental";
}

/** Whether the value is the truncate event that precedes a replacing snapshot in each partition. */
export function isSnapshotMarker(value: Value): boolean {
  return fieldOf(value, "op") === "t" && fieldOf(fieldOf(value, "source"), "snapshot") === "true";
}

/** Returns only the table. A source has one schema per table, so this allocates nothing per record. */
export function sourceOrigin(record: ConnectRecord): ChangeOrigin | null {
  const { valueSchema, value } = record.deleteEvent ?? record;
  if (valueSchema === null || value === null) return null;
  if (!originsBySchema.has(valueSchema)) {
    const origin = changeOrigin(value);
    originsBySchema.set(valueSchema, origin && { table: origin.table });
  }
  return originsBySchema.get(valueSchema) ?? null;
}

/** `value` is the record's value before any transform, or null if it cannot be decoded. */
export function sinkOrigin({ headers }: KafkaRecord, value: Value): ChangeOrigin | null {
  const isChange = headers.some(([name]) => decoder.decode(name).startsWith("__debezium."));
  return changeOrigin(value) ?? (isChange ? { table: null } : null);
}
