/**
 * Restores a key field from the header of a key change. The default header converter writes text and
 * guesses the types when it reads, so the record's own key supplies the real ones.
 */
import { DAY_MS } from "../../../../data/check_value.ts";
import { Decimal } from "../../../../data/decimal.ts";
import { floatToString } from "../../../../data/java_numbers.ts";
import { bytesOf, memberOf } from "../../../../data/members.ts";
import type { SchemaAndValue } from "../../../../data/record.ts";
import { LogicalType, type Schema } from "../../../../data/schema.ts";
import { Struct, type Value } from "../../../../data/value.ts";

const TEMPORAL_NAMES: readonly unknown[] = [
  LogicalType.date,
  LogicalType.time,
  LogicalType.timestamp,
];

function temporalValue(date: Date, guess: Schema | null, own: SchemaAndValue): Value {
  const ms = date.getTime();
  if (typeof own.value !== "string" && own.schema?.type !== "string") {
    return own.schema?.name === LogicalType.date ? ms / DAY_MS : BigInt(ms);
  }
  const text = date.toISOString();
  // Among fields of different types, the guess has no schema, so the own key suggests the format.
  if (guess === null ? /^\d{4}-\d\d-\d\dT/.test(String(own.value)) : guess.type === "int64") {
    return text;
  }
  if (guess === null ? ms % DAY_MS === 0 : guess.name === LogicalType.date) {
    return text.slice(0, 10);
  }
  return ms >= 0 && ms < DAY_MS ? text.slice(11) : text;
}

function restore(value: Value, guess: Schema | null, own: SchemaAndValue): Value {
  const { schema } = own;
  if (value === null) return null;
  if (Array.isArray(value) && schema?.type === "array") {
    const item = { schema: schema.items, value: (own.value as Value[] | null)?.[0] ?? null };
    return value.map((each) => restore(each, guess?.type === "array" ? guess.items : null, item));
  }
  if (TEMPORAL_NAMES.includes(guess?.name)) {
    value = new Date(Number(value) * (guess!.name === LogicalType.date ? DAY_MS : 1));
  }
  if (value instanceof Date) return temporalValue(value, guess, own);
  if (guess?.type === "float32") value = Number(floatToString(Number(value)));
  if (schema?.name === LogicalType.decimal) {
    const scale = Number(schema.parameters?.get("scale"));
    if (typeof value === "string") return Decimal.fromBytes(bytesOf(value), scale);
    return Decimal.parse(String(value)).withScale(scale);
  }
  if (schema?.type === "bytes") return bytesOf(value);
  if (schema?.type === "float32") return Math.fround(Number(String(value)));
  return schema?.type === "float64" ? Number(String(value)) : value;
}

/** Returns null if the header lacks the field. Throws `DataError`. */
export function headerKeyField(header: SchemaAndValue, name: string, own: SchemaAndValue): Value {
  const value = memberOf(header.value, name) ?? null;
  if (header.value instanceof Struct) return value;
  return restore(value, header.schema?.type === "map" ? header.schema.values : null, own);
}
