/** Chooses the columns for a Connect schema. */
import { isDecimalSchema, scaleOf } from "../data/check_value.ts";
import { FixableDataError } from "../data/errors.ts";
import { LogicalType, type PrimitiveType, type Schema } from "../data/schema.ts";
import { temporalTypeOf } from "../data/temporal.ts";
import type { Column, ColumnType, PrimitiveColumnType, SimpleKind } from "./columns.ts";

export const VARIABLE_SCALE_DECIMAL = "io.debezium.data.VariableScaleDecimal";
export const PRECISION_MAX = 38;
/** Nested columns count too. A change event of PostgreSQL's widest table has about 3,200. */
const COLUMNS_MAX = 10_000;
const DEPTH_MAX = 32;

export const REPLACE_FIELD = "rename or exclude the field, as with the ReplaceField transform";

const PLAIN_KINDS: Readonly<Record<PrimitiveType, SimpleKind>> = {
  int8: "int",
  int16: "int",
  int32: "int",
  int64: "long",
  float32: "float",
  float64: "double",
  boolean: "boolean",
  string: "string",
  bytes: "binary",
};

const ISO_KINDS: ReadonlyMap<string, SimpleKind> = new Map([
  ["io.debezium.time.IsoDate", "date"],
  ["io.debezium.time.IsoTime", "time"],
  ["io.debezium.time.IsoTimestamp", "timestamp"],
  ["io.debezium.time.ZonedTimestamp", "timestamptz"],
]);

export const childPath = (path: string, name: string): string => path ? `${path}.${name}` : name;

/** Returns the number of digits before a Decimal's point, or 0 if its schema has no precision. */
export function integerDigits(schema: Schema): number {
  const precision = Number(schema.parameters?.get("connect.decimal.precision"));
  return Number.isInteger(precision) ? Math.max(precision - scaleOf(schema), 0) : 0;
}

/** Returns null if the schema needs a nested column. A number that no decimal holds is a string. */
export function primitiveTypeOf(schema: Schema): PrimitiveColumnType | null {
  const { type, name = "" } = schema;
  if (type === "array" || type === "map") return null;
  if (type === "struct") {
    if (name === VARIABLE_SCALE_DECIMAL) return { kind: "string" };
    // Parquet has no empty group, so the column records only that the struct is present.
    return schema.fields.length === 0 ? { kind: "boolean" } : null;
  }
  if (isDecimalSchema(schema)) {
    const scale = Math.max(scaleOf(schema), 0);
    const fits = integerDigits(schema) + scale <= PRECISION_MAX;
    return fits ? { kind: "decimal", precision: PRECISION_MAX, scale } : { kind: "string" };
  }
  if (type === "string") return { kind: ISO_KINDS.get(name) ?? "string" };
  const kind = temporalTypeOf(schema)?.kind;
  if (kind === undefined || kind === "interval") return { kind: PLAIN_KINDS[type] };
  const isInstant = name === LogicalType.timestamp || schema.avroLogicalType === "timestamp-micros";
  return { kind: isInstant ? "timestamptz" : kind };
}

function typeOf(schema: Schema, nextId: () => number): ColumnType {
  const child = (name: string, schema: Schema) => newColumn(name, schema, nextId);
  if (schema.type === "array") return { kind: "list", element: child("element", schema.items) };
  if (schema.type === "map") {
    const key = { ...child("key", schema.keys), required: true };
    return { kind: "map", key, value: child("value", schema.values) };
  }
  const primitive = primitiveTypeOf(schema);
  // Spark can neither read nor compact a table with a time column, which also cannot hold 24:00.
  if (primitive?.kind === "time") return { kind: "string" };
  const fields = schema.type === "struct" ? schema.fields : [];
  return primitive ??
    { kind: "struct", fields: fields.map(({ name, schema }) => child(name, schema)) };
}

/** The column is optional, so that it also fits earlier rows, and later schemas without the field. */
export function newColumn(name: string, schema: Schema, nextId: () => number): Column {
  return { id: nextId(), name, required: false, type: typeOf(schema, nextId) };
}

/** Throws `DataError` if readers could not use the columns. They index them by lowercase path. */
export function checkColumns(columns: readonly Column[]): void {
  const paths = new Set<string>();
  function check({ name, type }: Column, parent: string, depth: number): void {
    const path = childPath(parent, name);
    const error = (reason: string) =>
      new FixableDataError(`Column "${path}" ${reason}`, `To write it, ${REPLACE_FIELD}.`);
    if (name === "" || !name.isWellFormed()) throw error("has an empty or invalid name");
    if (paths.has(path.toLowerCase())) throw error("has the name of another column, ignoring case");
    if (paths.size === COLUMNS_MAX) throw error(`exceeds the limit of ${COLUMNS_MAX} columns`);
    if (depth > DEPTH_MAX) throw error(`is nested more than ${DEPTH_MAX} deep`);
    paths.add(path.toLowerCase());
    for (const child of childrenOf(type)) check(child, path, depth + 1);
  }
  for (const column of columns) check(column, "", 1);
}

function childrenOf(type: ColumnType): readonly Column[] {
  if (type.kind === "struct") return type.fields;
  if (type.kind === "list") return [type.element];
  return type.kind === "map" ? [type.key, type.value] : [];
}

/** Numbers the columns from 1. Throws `DataError`. */
export function columnsOf(schema: Schema | null): readonly Column[] {
  if (schema?.type !== "struct" || schema.fields.length === 0) {
    const found = schema === null ? "no schema" : `a schema of type ${schema.type} without fields`;
    throw new FixableDataError(
      `Failed to choose columns: the record's value has ${found}`,
      "Use records with a struct schema, as from AvroConverter or JsonConverter with schemas.enable=true.",
    );
  }
  let lastId = 0;
  const columns = schema.fields.map(({ name, schema }) => newColumn(name, schema, () => ++lastId));
  checkColumns(columns);
  return columns;
}

/** Returns a lookup of a field's column by position. Like SQL it ignores case, but prefers an exact match. */
export function columnFinder(columns: readonly Column[]): (field: string) => number | undefined {
  const exact = new Map(columns.map(({ name }, index) => [name, index]));
  const lowercase = new Map(columns.map(({ name }, index) => [name.toLowerCase(), index]));
  return (field) => exact.get(field) ?? lowercase.get(field.toLowerCase());
}
