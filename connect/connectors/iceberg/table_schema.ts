/** Converts between columns and the JSON of an Iceberg schema. */
import { SchemaRejectedError } from "../../data/errors.ts";
import { type Column, type ColumnType, SIMPLE_KINDS, typeName } from "../../tables/columns.ts";
import { childPath, PRECISION_MAX } from "../../tables/schema_columns.ts";

type Json = Readonly<Record<string, unknown>>;

export interface TableSchema {
  readonly type: "struct";
  readonly "schema-id"?: number;
  readonly "identifier-field-ids"?: readonly number[];
  readonly fields: readonly Json[];
}

function unsupported(path: string, what: string): SchemaRejectedError {
  return new SchemaRejectedError(
    `${path === "" ? "The table's schema" : `Column "${path}"`} has ${what}`,
    "Change the table's schema, or write to another table.",
  );
}

function parsePrimitive(text: string, path: string): ColumnType {
  const kind = SIMPLE_KINDS.find((kind) => kind === text);
  if (kind !== undefined) return { kind };
  const [first, scale] = text.match(/\d+/g)?.map(Number) ?? [];
  if (/^fixed\[ *\d+ *\]$/.test(text) && first > 0) return { kind: "fixed", length: first };
  const isDecimal = /^decimal\( *[1-9]\d* *, *\d+ *\)$/.test(text);
  if (isDecimal && scale <= first && first <= PRECISION_MAX) {
    return { kind: "decimal", precision: first, scale };
  }
  throw unsupported(path, `the unsupported type ${text}`);
}

function parseType(type: unknown, path: string): ColumnType {
  if (typeof type === "string") return parsePrimitive(type, path);
  const json: Json = Object(type);
  const child = (name: string, required = json[`${name}-required`]) =>
    parseColumn({ id: json[`${name}-id`], name, required, type: json[name] }, path);
  if (json.type === "list") return { kind: "list", element: child("element") };
  if (json.type === "map") return { kind: "map", key: child("key", true), value: child("value") };
  return { kind: "struct", fields: parseTableSchema(json, path) };
}

function parseColumn({ id, name, required, type, doc }: Json, parent: string): Column {
  const hasId = Number.isInteger(id) || typeof id === "bigint";
  if (!hasId || typeof name !== "string" || typeof required !== "boolean") {
    throw unsupported(parent, 'a field without a valid "id", "name" or "required"');
  }
  const column = { id: Number(id), name, required, type: parseType(type, childPath(parent, name)) };
  return typeof doc === "string" ? { ...column, doc } : column;
}

/** Parses a table's schema, or the struct at `path`. Throws `SchemaRejectedError`. */
export function parseTableSchema(json: unknown, path = ""): readonly Column[] {
  const { fields }: Json = Object(json);
  if (!Array.isArray(fields) || fields.length === 0) throw unsupported(path, "no fields");
  return fields.map((field) => parseColumn(Object(field), path));
}

function childJson({ id, name, required, type }: Column): Json {
  const json = { [`${name}-id`]: id, [name]: typeJson(type) };
  return name === "key" ? json : { ...json, [`${name}-required`]: required };
}

function typeJson(type: ColumnType): unknown {
  if (type.kind === "struct") return tableSchemaJson(type.fields);
  if (type.kind === "list") return { type: "list", ...childJson(type.element) };
  if (type.kind === "map") return { type: "map", ...childJson(type.key), ...childJson(type.value) };
  return typeName(type);
}

export function tableSchemaJson(columns: readonly Column[]): TableSchema {
  const fields = columns.map((column) => ({ ...column, type: typeJson(column.type) }));
  return { type: "struct", fields };
}
