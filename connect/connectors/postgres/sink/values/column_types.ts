/** Selects the type and default of a new column from the schema of its field. */
import { LogicalType, type Schema } from "../../../../data/schema.ts";
import type { Value } from "../../../../data/value.ts";
import { quoteLiteral } from "../../connection.ts";
import { BIT_LENGTH_MAX, type ColumnType, toLiteral } from "./literals.ts";
import { memberOf } from "./members.ts";
import { TEMPORAL_TYPES } from "./temporal.ts";

const BY_TYPE: Readonly<Record<Exclude<Schema["type"], "array">, string>> = {
  int8: "int2",
  int16: "int2",
  int32: "int4",
  int64: "int8",
  float32: "float4",
  float64: "float8",
  boolean: "bool",
  string: "text",
  bytes: "bytea",
  map: "jsonb",
  struct: "jsonb",
};

const BY_NAME: ReadonlyMap<string, string> = new Map([
  [LogicalType.decimal, "numeric"],
  ["io.debezium.data.VariableScaleDecimal", "numeric"],
  ["io.debezium.data.Uuid", "uuid"],
  ["io.debezium.data.Json", "json"],
  ["io.debezium.data.Xml", "xml"],
  ["io.debezium.data.Tsvector", "tsvector"],
  ["io.debezium.data.Bits", "varbit"],
  ["io.debezium.data.geometry.Point", "point"],
  ["io.debezium.data.geometry.Circle", "circle"],
  ["io.debezium.data.geometry.Line", "line"],
  ["io.debezium.time.ZonedTimestamp", "timestamptz"],
  ["io.debezium.time.ZonedTime", "timetz"],
  ["io.debezium.time.Interval", "interval"],
  ["io.debezium.time.IsoDate", "date"],
  ["io.debezium.time.IsoTime", "time"],
  ["io.debezium.time.IsoTimestamp", "timestamp"],
]);

/** The built-in types that `column.propagate.source.type` may name, if the schema alone is ambiguous. */
const PROPAGATED_TYPES: readonly string[] = `varchar jsonb money numeric inet cidr macaddr macaddr8
  bit varbit int4range int8range numrange tsrange tstzrange daterange box lseg path polygon`
  .split(/\s+/);

const NUMERIC_PRECISION_MAX = 1000;

function integerParameter(schema: Schema, name: string): number {
  const text = schema.parameters?.get(name) ?? "";
  return /^\d{1,10}$/.test(text) ? Number(text) : NaN;
}

/** Boxes, segments, paths and polygons share a schema, but their values name their type. */
function sourceTypeOf(schema: Schema, sample: Value): string {
  const isGeometry = schema.name === "io.debezium.data.geometry.Geometry";
  const name = schema.parameters?.get("__debezium.source.column.type") ??
    (isGeometry ? memberOf(memberOf(sample, "extensions"), "type") : null);
  return typeof name === "string" ? name.toLowerCase() : "";
}

function typeOf(schema: Schema, sample: Value, isKey: boolean): ColumnType {
  if (schema.type === "array") return { ...typeOf(schema.items, null, isKey), isArray: true };
  const propagated = sourceTypeOf(schema, sample);
  let name = PROPAGATED_TYPES.includes(propagated)
    ? propagated
    : TEMPORAL_TYPES.get(schema.name ?? "")?.kind ?? BY_NAME.get(schema.name ?? "") ??
      BY_TYPE[schema.type];
  // `json` has no equality operator.
  if (name === "json" && isKey) name = "jsonb";
  const length = integerParameter(schema, "length");
  if (name === "varbit" && propagated !== name && length >= 1 && length <= BIT_LENGTH_MAX) {
    name = "bit";
  }
  return { name, isArray: false, modifier: name === "bit" ? length || 1 : -1 };
}

function modifierText(schema: Schema, type: ColumnType): string {
  if (schema.type === "array") return modifierText(schema.items, type);
  if (type.modifier >= 0) return `(${type.modifier})`;
  const precision = integerParameter(schema, "connect.decimal.precision");
  const scale = integerParameter(schema, "scale");
  const isValid = precision >= 1 && precision <= NUMERIC_PRECISION_MAX && scale <= precision;
  return type.name === "numeric" && isValid ? `(${precision},${scale})` : "";
}

/** Returns the part of a column definition that has its type and default. Throws `DataError`. */
export function columnDefinition(schema: Schema, sample: Value, isKey: boolean): string {
  const type = typeOf(schema, sample, isKey);
  const sql = `${type.name}${modifierText(schema, type)}${type.isArray ? "[]" : ""}`;
  const value = isKey ? null : schema.defaultValue ?? null;
  const literal = toLiteral({ schema, value, isFromEvent: false }, type);
  return literal === null ? sql : `${sql} DEFAULT ${quoteLiteral(literal)}`;
}
