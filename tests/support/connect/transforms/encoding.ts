/** Encodes records as JSON that keeps every type, for comparison with the output of `ApplyTransforms.java`. */
import { Decimal } from "../../../../connect/data/decimal.ts";
import type { ConnectRecord } from "../../../../connect/data/record.ts";
import type { Schema } from "../../../../connect/data/schema.ts";
import { Struct, type Value } from "../../../../connect/data/value.ts";

const NAN_BITS = 0x7ff8n << 48n;

function encodeSchema(schema: Schema | null): unknown {
  if (schema === null) return null;
  const { type, optional, name, version, doc, parameters, defaultValue } = schema;
  return {
    type,
    optional,
    name,
    version,
    doc,
    parameters: parameters && [...parameters],
    default: defaultValue === undefined ? undefined : encodeValue(schema, defaultValue),
    ...(type === "array" && { items: encodeSchema(schema.items) }),
    ...(type === "map" && { keys: encodeSchema(schema.keys), values: encodeSchema(schema.values) }),
    ...(type === "struct" &&
      { fields: schema.fields.map((field) => [field.name, encodeSchema(field.schema)]) }),
  };
}

/** A scalar is a string with a type tag, and a map's entries are sorted. */
function encodeValue(schema: Schema | null, value: Value): unknown {
  if (value === null || typeof value === "boolean") return value;
  if (typeof value === "string") return `s:${value}`;
  if (typeof value === "bigint" || schema?.type.startsWith("int")) return `i:${value}`;
  if (typeof value === "number") {
    return `f:${
      Number.isNaN(value) ? NAN_BITS : new BigInt64Array(Float64Array.of(value).buffer)[0]
    }`;
  }
  if (value instanceof Uint8Array) return `b:${value.toHex()}`;
  if (value instanceof Decimal) return `d:${value.unscaled}:${value.scale}`;
  if (value instanceof Date) return `t:${value.getTime()}`;
  if (value instanceof Struct) {
    return {
      struct: value.values.map((item, at) => encodeValue(value.schema.fields[at].schema, item)),
    };
  }
  if (Array.isArray(value)) {
    return value.map((item) => encodeValue(schema?.type === "array" ? schema.items : null, item));
  }
  const values = schema?.type === "map" ? schema.values : null;
  const entries = [...value as ReadonlyMap<string, Value>].sort(([a], [b]) => a < b ? -1 : 1);
  return { map: entries.map(([key, item]) => [encodeValue(null, key), encodeValue(values, item)]) };
}

function encodePart(schema: Schema | null, value: Value): unknown[] {
  return [encodeSchema(schema), encodeValue(schema, value)];
}

export function encodeRecord(record: ConnectRecord): unknown[] {
  return [
    record.topic,
    record.partition,
    record.timestamp,
    encodePart(record.keySchema, record.key),
    encodePart(record.valueSchema, record.value),
    record.headers.map(({ key, schema, value }) => [key, encodePart(schema, value)]),
    record.origin?.offset ?? null,
  ];
}
