/** Formats values as Java does. Dates use UTC and the proleptic Gregorian calendar. */
import { javaHash } from "../../lib/crypto/java_hash.ts";
import { DAY_MS, typeName } from "./check_value.ts";
import { Decimal } from "./decimal.ts";
import { DataError } from "./errors.ts";
import { decimalToString, doubleToString, floatToString } from "./java_numbers.ts";
import { LogicalType, type Schema } from "./schema.ts";
import { Struct, type Value } from "./value.ts";

type Entry = readonly [Value, Value];

/** Returns the point in time of a value that is a `java.util.Date` in Java, and otherwise null. */
function dateOf(schema: Schema | null, value: Value): Date | null {
  let date: Date;
  if (value instanceof Date) date = value;
  else if (typeof value !== "number" && typeof value !== "bigint") return null;
  else if (schema?.name === LogicalType.date) date = new Date(Number(value) * DAY_MS);
  else if (schema?.name === LogicalType.time || schema?.name === LogicalType.timestamp) {
    date = new Date(Number(value));
  } else return null;
  if (!Number.isNaN(date.getTime())) return date;
  throw new DataError("cannot format a date that is more than 100,000,000 days from 1970");
}

function scalarToString(schema: Schema | null, value: Value): string {
  if (typeof value === "number") {
    if (schema?.type === "float32") return floatToString(value);
    return schema?.type.startsWith("int") ? String(value) : doubleToString(value);
  }
  if (value instanceof Decimal) return decimalToString(value);
  if (value instanceof Uint8Array) return value.toBase64();
  if (value === null || typeof value !== "object") return String(value);
  throw new DataError(`cannot format a value of type ${typeName(value)}`);
}

const itemsOf = (schema: Schema | null) => schema?.type === "array" ? schema.items : null;
const keysOf = (schema: Schema | null) => schema?.type === "map" ? schema.keys : null;
const valuesOf = (schema: Schema | null) => schema?.type === "map" ? schema.values : null;

/** Java's converters and transforms build `HashMap`s, which list string keys by bucket. */
export function inHashMapOrder(map: ReadonlyMap<Value, Value>, capacity = 16): Entry[] {
  const entries = [...map];
  if (entries.some(([key]) => typeof key !== "string")) return entries;
  const buckets = Math.max(capacity, 2 ** Math.ceil(Math.log2(map.size / 0.75)));
  return entries.map((entry) => {
    const hash = javaHash(entry[0] as string);
    return { entry, bucket: (hash ^ hash >>> 16) & (buckets - 1) };
  }).sort((a, b) => a.bucket - b.bucket).map(({ entry }) => entry);
}

/**
 * Like `String.valueOf`: `Struct{id=1,tags=[a, b]}`, `{a=1, b=null}`. Bytes become Base64, because
 * Java prints only their identity hash.
 */
export function javaToString(schema: Schema | null, value: Value): string {
  if (typeof value === "string") return value;
  if (value instanceof Struct) {
    const fields = value.schema.fields.flatMap(({ name, schema }, index) =>
      value.values[index] === null ? [] : `${name}=${javaToString(schema, value.values[index])}`
    );
    return `Struct{${fields.join(",")}}`;
  }
  if (Array.isArray(value)) {
    return `[${value.map((item) => javaToString(itemsOf(schema), item)).join(", ")}]`;
  }
  if (value instanceof Map) {
    const entries = inHashMapOrder(value).map(([key, item]) =>
      `${javaToString(keysOf(schema), key)}=${javaToString(valuesOf(schema), item)}`
    );
    return `{${entries.join(", ")}}`;
  }
  const date = dateOf(schema, value);
  if (date === null) return scalarToString(schema, value);
  const [weekday, day, month, , time] = date.toUTCString().split(/,? /);
  return `${weekday} ${month} ${day} ${time} UTC ${date.getUTCFullYear()}`;
}

/** Like `Values.dateFormatFor`, which selects the format by the value, not by the schema. */
function isoText(date: Date): string {
  const [day, time] = date.toISOString().replace(/^\+0*/, "").split("T");
  if (date.getTime() < DAY_MS) return time;
  return date.getTime() % DAY_MS === 0 ? day : `${day}T${time}`;
}

function embeddedText(schema: Schema | null, value: Value): string {
  const text = convertToString(schema, value);
  const isQuoted = typeof value === "string" || value instanceof Uint8Array;
  return isQuoted ? `"${text.replace(/["\\]/g, "\\$&")}"` : text;
}

/** Like `Values.convertToString`, the JSON-like text of headers. Null becomes `null`. */
export function convertToString(schema: Schema | null, value: Value): string {
  if (typeof value === "string") return value;
  if (value instanceof Struct) {
    const fields = value.schema.fields.map(({ name, schema }, index) => {
      const item = value.values[index] ?? schema.defaultValue ?? null;
      return `${embeddedText(null, name)}:${embeddedText(schema, item)}`;
    });
    return `{${fields.join(",")}}`;
  }
  if (Array.isArray(value)) {
    return `[${value.map((item) => embeddedText(itemsOf(schema), item)).join(",")}]`;
  }
  if (value instanceof Map) {
    const entries = [...value].map(([key, item]) =>
      `${embeddedText(keysOf(schema), key)}:${embeddedText(valuesOf(schema), item)}`
    );
    return `{${entries.join(",")}}`;
  }
  const date = dateOf(schema, value);
  return date === null ? scalarToString(schema, value) : isoText(date);
}
