/** Converts default values between Connect's representation and Avro's JSON. */
import { Buffer } from "node:buffer";
import { asBuffer, plainBytes } from "../../../lib/bytes.ts";
import { type JsonNode, JsonNumber } from "../../../lib/text/json_tree.ts";
import { isDecimalSchema, scaleOf, typeTest } from "../../data/check_value.ts";
import { Decimal } from "../../data/decimal.ts";
import { doubleToString, floatToString } from "../../data/java_numbers.ts";
import type { MapSchema, Schema } from "../../data/schema.ts";
import { Struct, type Value } from "../../data/value.ts";
import { isUnionStruct, scrubbedName } from "./avro_names.ts";
import type { AvroOptions } from "./avro_options.ts";

const NOT_FINITE: readonly JsonNode[] = ["NaN", "Infinity", "-Infinity"];

export const integerNode = (value: number | bigint) => new JsonNumber(String(value), true);

/** Any other map is an array of records with `key` and `value`. */
export function isAvroMap({ keys }: MapSchema, options: AvroOptions): boolean {
  return keys.type === "string" && (!keys.optional || options["allow.optional.map.keys"]);
}

export function defaultToJson(
  schema: Schema,
  value: Value,
  options: AvroOptions,
): JsonNode {
  const convert = (schema: Schema, value: Value) => defaultToJson(schema, value, options);
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (schema.type === "array") return (value as Value[]).map((item) => convert(schema.items, item));
  if (schema.type === "map") {
    const entries = [...value as Map<Value, Value>]
      .map(([key, item]) => [convert(schema.keys, key), convert(schema.values, item)]);
    return isAvroMap(schema, options) ? new Map(entries as [string, JsonNode][]) : entries;
  }
  if (schema.type === "struct") {
    const entries = schema.fields.map(({ name, schema }, index): [string, JsonNode] => [
      scrubbedName(name, options),
      convert(schema, (value as Struct).values[index] ?? schema.defaultValue ?? null),
    ]);
    return isUnionStruct(schema) ? entries[0][1] : new Map(entries);
  }
  if (schema.type === "bytes") {
    const bytes = value instanceof Decimal ? value.toBytes() : value as Uint8Array;
    return asBuffer(bytes).toString("latin1");
  }
  if (!schema.type.startsWith("float")) return integerNode(value as number | bigint);
  const number = value as number;
  if (!Number.isFinite(number)) return String(number);
  const text = schema.type === "float32" ? floatToString(number) : doubleToString(number);
  return new JsonNumber(text, false);
}

function scalarFromJson(schema: Schema, node: JsonNode): Value | undefined {
  if (schema.type.startsWith("float")) {
    if (!(node instanceof JsonNumber || NOT_FINITE.includes(node))) return undefined;
    const double = Number(node instanceof JsonNumber ? node.text : node);
    return schema.type === "float32" ? Math.fround(double) : double;
  }
  if (node instanceof JsonNumber && node.isInteger) {
    return schema.type === "int64" ? BigInt(node.text) : Number(node.text);
  }
  if (typeof node === "object") return undefined;
  if (schema.type !== "bytes" || typeof node !== "string") return node;
  const bytes = plainBytes(Buffer.from(node, "latin1"));
  if (!isDecimalSchema(schema)) return bytes;
  return bytes.length === 0 ? undefined : Decimal.fromBytes(bytes, scaleOf(schema));
}

/** Returns undefined if the default does not match the schema. */
export function defaultFromJson(schema: Schema, node: JsonNode): Value | undefined {
  if (node === null) return schema.optional ? null : undefined;
  const all = (items: (Value | undefined)[]) =>
    items.includes(undefined) ? undefined : items as Value[];
  if (schema.type === "array") {
    return Array.isArray(node)
      ? all(node.map((item) => defaultFromJson(schema.items, item)))
      : undefined;
  }
  if (schema.type === "map") {
    const entries = node instanceof Map || Array.isArray(node) ? [...node] : [null];
    const pairs = all(
      entries.map((entry) =>
        Array.isArray(entry) && entry.length === 2
          ? all([defaultFromJson(schema.keys, entry[0]), defaultFromJson(schema.values, entry[1])])
          : undefined
      ),
    );
    return pairs && new Map(pairs as [Value, Value][]);
  }
  if (schema.type === "struct") {
    const isUnion = isUnionStruct(schema);
    const values = all(schema.fields.map(({ name, schema }, index) => {
      if (isUnion) return index === 0 ? defaultFromJson(schema, node) : null;
      if (!(node instanceof Map)) return undefined;
      return node.has(name)
        ? defaultFromJson(schema, node.get(name)!)
        : schema.defaultValue ?? null;
    }));
    return values && new Struct(schema, values);
  }
  const value = scalarFromJson(schema, node);
  return value !== undefined && typeTest(schema)(value) ? value : undefined;
}
