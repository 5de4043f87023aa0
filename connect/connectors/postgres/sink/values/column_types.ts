/** Selects the type of a new column from the schema of its field. */
import { memberOf } from "../../../../data/members.ts";
import { LogicalType, type Schema } from "../../../../data/schema.ts";
import { TEMPORAL_TYPES } from "../../../../data/temporal.ts";
import type { Value } from "../../../../data/value.ts";
import { BIT_LENGTH_MAX, type ColumnType, type LiteralInput } from "./literals.ts";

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

export const GEOMETRY = "io.debezium.data.geometry.Geometry";

const NUMERIC_PRECISION_MAX = 1000;

function integerParameter(schema: Schema, name: string): number {
  const text = schema.parameters?.get(name) ?? "";
  return /^\d{1,10}$/.test(text) ? Number(text) : NaN;
}

/** Boxes, segments, paths and polygons share a schema, but their values name their type. */
function sourceTypeOf(schema: Schema, sample: Value): string {
  const isGeometry = schema.name === GEOMETRY;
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
  if (name !== "numeric") {
    return { name, isArray: false, modifier: name === "bit" ? length || 1 : -1 };
  }
  const precision = integerParameter(schema, "connect.decimal.precision");
  const modifier = numericModifier(precision, integerParameter(schema, "scale"));
  return { name, isArray: false, modifier };
}

/** Without a schema, the type is only a suggestion for the operator. */
export function typeOfField({ schema, value }: LiteralInput, isKey: boolean): ColumnType {
  if (schema !== null) return typeOf(schema, value, isKey);
  const names: Readonly<Record<string, string>> = {
    bigint: "int8",
    number: "numeric",
    boolean: "bool",
  };
  return { name: names[typeof value] ?? "text", isArray: false, modifier: -1 };
}

/** Returns -1, which is unconstrained, for limits that some PostgreSQL versions reject. */
export function numericModifier(precision: number, scale: number): number {
  const isValid = precision >= 1 && precision <= NUMERIC_PRECISION_MAX && scale >= 0 &&
    scale <= precision;
  return isValid ? (precision << 16 | scale) + 4 : -1;
}

/** Returns null unless the type is a constrained `numeric`. The scale is an 11-bit signed integer. */
export function numericLimits(
  { name, modifier }: ColumnType,
): { precision: number; scale: number } | null {
  if (name !== "numeric" || modifier < 0) return null;
  return { precision: (modifier - 4) >> 16, scale: ((modifier - 4) << 21) >> 21 };
}

export function typeSql(type: ColumnType): string {
  const { name, modifier, isArray } = type;
  const limits = numericLimits(type);
  const length = name.endsWith("char")
    ? modifier - 4
    : name === "interval"
    ? modifier & 0xffff
    : modifier;
  const size = limits === null ? length : `${limits.precision},${limits.scale}`;
  return `${name}${modifier < 0 ? "" : `(${size})`}${isArray ? "[]" : ""}`;
}
