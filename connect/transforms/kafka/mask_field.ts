/** MaskField, which replaces fields with the zero value of their type or with a constant. */
import { customKey } from "../../config/config_def.ts";
import { scaleOf, typeName } from "../../data/check_value.ts";
import { Decimal } from "../../data/decimal.ts";
import { DataError } from "../../data/errors.ts";
import { fieldIndex, LogicalType, type Schema } from "../../data/schema.ts";
import type { Value } from "../../data/value.ts";
import { namesKey, nonEmpty, NULL_DEFAULT_CONFIG, partTransformation } from "../definition.ts";
import { checkedStruct, fieldValues, requireMap, requireStruct } from "../structs.ts";
import { convertNumber, type NumberType } from "./numbers.ts";

const PURPOSE = "mask fields";
const ZERO = new Decimal(0n, 0);
const TIME_TYPES: ReadonlySet<string | undefined> = new Set([
  LogicalType.date,
  LogicalType.time,
  LogicalType.timestamp,
]);

function parseReplacement(field: string, replacement: string): Decimal {
  try {
    return Decimal.parse(replacement);
  } catch (cause) {
    throw new DataError(`Cannot mask field ${field}: the replacement is not a number`, { cause });
  }
}

function maskNumber(schema: Schema | null, value: Value, replacement: Decimal): Value {
  // Java ignores the scale of the schema, so its converters then reject the value.
  if (value instanceof Decimal) {
    return replacement.withScale(schema ? scaleOf(schema) : replacement.scale);
  }
  const type = schema?.type ?? (typeof value === "bigint" ? "int64" : "float64");
  return convertNumber(replacement, type as NumberType);
}

function mask(
  field: string,
  schema: Schema | null,
  value: Value,
  replacement: string | null,
): Value {
  if (value === null) return null;
  if (typeof value === "string") return replacement ?? "";
  const isNumber = typeof value === "number" || typeof value === "bigint" ||
    value instanceof Decimal;
  if (replacement !== null) {
    if (isNumber && !TIME_TYPES.has(schema?.name)) {
      return maskNumber(schema, value, parseReplacement(field, replacement));
    }
    const type = schema?.name ?? typeName(value);
    throw new DataError(`Cannot mask field ${field} of type ${type} with custom replacement.`);
  }
  if (isNumber) return maskNumber(schema, value, ZERO);
  if (typeof value === "boolean") return false;
  if (value instanceof Date) return new Date(0);
  if (value instanceof Map) return new Map();
  if (Array.isArray(value)) return [];
  throw new DataError(`Cannot mask field ${field} of type ${typeName(value)}`);
}

export const maskField = partTransformation({
  fields: namesKey("Fields to mask."),
  replacement: customKey("STRING", {
    doc: "Value for the fields, which must be strings or numbers (default: empty, 0 or false).",
    default: null,
    importance: "LOW",
  }, nonEmpty),
  ...NULL_DEFAULT_CONFIG,
}, ({ fields, replacement, "replace.null.with.default": usesDefault }) => (schema, value) => {
  if (schema === null) {
    const map = new Map(requireMap(value, PURPOSE));
    for (const field of fields) {
      map.set(field, mask(field, null, map.get(field) ?? null, replacement));
    }
    return { schema, value: map };
  }
  const struct = requireStruct(value, PURPOSE);
  const values = fieldValues(struct, usesDefault);
  for (const field of fields) {
    const index = fieldIndex(struct.schema, field);
    if (index < 0) continue;
    values[index] = mask(field, struct.schema.fields[index].schema, values[index], replacement);
  }
  return { schema, value: checkedStruct(struct.schema, values) };
});
