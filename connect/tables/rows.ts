/** Converts a record's value to a row. Nothing is rounded, replaced by null or dropped. */
import { typeTest } from "../data/check_value.ts";
import { DataError, FixableDataError } from "../data/errors.ts";
import { Placeholder } from "../data/placeholder.ts";
import type { MapSchema, Schema, StructSchema } from "../data/schema.ts";
import { DEFAULT_PLACEHOLDER } from "../data/unavailable_value.ts";
import type { Struct, Value } from "../data/value.ts";
import { type CellConverter, primitiveConverter, wrongType } from "./cells.ts";
import { type Cell, type Column, type ColumnType, type Row, typeName } from "./columns.ts";
import { childPath, columnFinder, REPLACE_FIELD } from "./schema_columns.ts";

/** Throws `DataError`. Cells share their bytes with the value. */
export type RowConverter = (value: Value) => Row;

/** Without a schema, a field's name can be as long as the record. */
const QUOTED_NAME_MAX = 100;

const TOAST = new Placeholder(DEFAULT_PLACEHOLDER);
const TOAST_FIX =
  "Set REPLICA IDENTITY FULL on the source table and on each of its partitions, which the " +
  "source connector's status names. To replace the incomplete events, " +
  "set errors.tolerance=all until the sink has passed them, and take a snapshot of that table.";
const VALUE_FIX =
  "Convert or exclude the field with a transform. In an Iceberg table, you can instead " +
  "rename the column and add an optional one that fits: a string holds any date, time or decimal. " +
  "For change events, do that in both before and after, and take a snapshot of the table.";
const ROW_FIX =
  "Use a value.converter that gives structs or JSON objects, or the HoistField transform.";

/** It is not a `FixableDataError`, because without a schema the field's name is record content. */
class NoColumnError extends DataError {}

function noColumn(path: string, name: string): NoColumnError {
  const field = JSON.stringify(childPath(path, name.slice(0, QUOTED_NAME_MAX)));
  return new NoColumnError(`Field ${field} needs its own column. Add one, or ${REPLACE_FIELD}.`);
}

function structConverter(
  columns: readonly Column[],
  schema: StructSchema,
  path: string,
): RowConverter {
  const find = columnFinder(columns);
  const sources: (number | null)[] = columns.map(() => null);
  const unmatched: number[] = [];
  schema.fields.forEach(({ name }, source) => {
    const index = find(name);
    if (index === undefined || sources[index] !== null) unmatched.push(source);
    else sources[index] = source;
  });
  const converters = sources.map((source, index) =>
    columnConverter(columns[index], source === null ? null : schema.fields[source].schema, path)
  );
  const isValid = typeTest(schema);
  return (value) => {
    const { values } = isValid(value) ? value as Struct : wrongType(value);
    for (const source of unmatched) {
      if (values[source] !== null) throw noColumn(path, schema.fields[source].name);
    }
    return sources.map((source, i) => converters[i](source === null ? null : values[source]));
  };
}

/** Converts a JSON object, or another map with string keys, to the cells of a struct. */
function objectConverter(
  columns: readonly Column[],
  schema: MapSchema | null,
  path: string,
): RowConverter {
  const find = columnFinder(columns);
  const converters = columns.map((column) => columnConverter(column, schema?.values ?? null, path));
  return (value) => {
    const members: Value[] = columns.map(() => null);
    for (const [name, member] of value instanceof Map ? value : wrongType(value)) {
      if (member === null) continue;
      const index = typeof name === "string" ? find(name) : undefined;
      if (index === undefined || members[index] !== null) throw noColumn(path, String(name));
      members[index] = member;
    }
    return members.map((member, index) => converters[index](member));
  };
}

/** Returns a value by which a `Set` compares the cells of one column. */
function identityOf(cell: Cell): unknown {
  if (typeof cell !== "object") return cell;
  return JSON.stringify(cell, (_, part) => typeof part === "object" ? part : String(part));
}

function mapConverter(convertKey: CellConverter, convertValue: CellConverter): CellConverter {
  return (value) => {
    const entries: Cell[] = [];
    // A `Map` can hold equal objects as keys, and different strings can be the same number or UUID.
    const keys = new Set<unknown>();
    for (const [key, item] of value instanceof Map ? value : wrongType(value)) {
      const cell = convertKey(key);
      keys.add(identityOf(cell));
      entries.push([cell, convertValue(item)]);
    }
    if (keys.size < entries.length) throw new DataError("the map has duplicate keys");
    return entries;
  };
}

function typeConverter(type: ColumnType, schema: Schema | null, path: string): CellConverter {
  const map = schema?.type === "map" ? schema : null;
  switch (type.kind) {
    case "struct":
      return schema?.type === "struct"
        ? structConverter(type.fields, schema, path)
        : objectConverter(type.fields, map, path);
    case "list": {
      const items = schema?.type === "array" ? schema.items : null;
      const convert = columnConverter(type.element, items, path);
      return (value) => Array.isArray(value) ? value.map(convert) : wrongType(value);
    }
    case "map":
      return mapConverter(
        columnConverter(type.key, map?.keys ?? null, path),
        columnConverter(type.value, map?.values ?? null, path),
      );
    default:
      return primitiveConverter(type, schema);
  }
}

function columnConverter(
  column: Omit<Column, "id">,
  schema: Schema | null,
  parent: string,
): CellConverter {
  const { name, type, required } = column;
  const path = childPath(parent, name);
  const convert = typeConverter(type, schema, path);
  // A null that the schema allows is data, even if the schema has a default.
  const fallback = schema?.optional === false ? schema.defaultValue ?? null : null;
  const invalid = `Invalid value for ${path === "" ? "a row" : `column "${path}"`} (${
    typeName(type)
  })`;
  // Each column of a struct checks its own value.
  const mayBeToast = type.kind !== "struct";
  return (given) => {
    const value = given ?? fallback;
    if (mayBeToast && TOAST.matches(schema, value)) {
      throw new FixableDataError(
        `${invalid}: PostgreSQL omitted an unchanged TOAST value`,
        TOAST_FIX,
      );
    }
    try {
      if (value === null && required) throw new DataError("the required value is null or missing");
      return value === null ? null : convert(value);
    } catch (error) {
      const namesColumn = error instanceof FixableDataError || error instanceof NoColumnError;
      if (!(error instanceof DataError) || namesColumn) throw error;
      throw new FixableDataError(`${invalid}: ${error.message}`, path === "" ? ROW_FIX : VALUE_FIX);
    }
  };
}

/** Compiles the conversion, so callers should cache the result by schema. */
export function rowConverter(columns: readonly Column[], schema: Schema | null): RowConverter {
  const type: ColumnType = { kind: "struct", fields: columns };
  return columnConverter({ name: "", required: true, type }, schema, "") as RowConverter;
}
