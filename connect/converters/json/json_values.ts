/** Converts parsed JSON to values. A value of the wrong type is an error, although Java reads it as 0, false or null. */
import { compareDecimals } from "../../../lib/text/decimals.ts";
import { type JsonNode, JsonNumber } from "../../../lib/text/json_tree.ts";
import {
  isDecimalSchema,
  locationOf,
  mismatch,
  scaleOf,
  typeTest,
} from "../../data/check_value.ts";
import { Decimal } from "../../data/decimal.ts";
import { DataError } from "../../data/errors.ts";
import type { MapSchema, Schema } from "../../data/schema.ts";
import { Struct, type Value } from "../../data/value.ts";
import { nodeType } from "./json_parser.ts";

export type NodeReader = (node: JsonNode) => Value;
/** Returns undefined if the node has the wrong type. */
type TypeReader = (node: NonNullable<JsonNode>) => Value | undefined;

const NOT_FINITE: readonly JsonNode[] = ["NaN", "Infinity", "-Infinity"];
/** A number with a larger exponent is not expanded to its digits. */
const SCALE_DIFFERENCE_MAX = 20_000;
/** It avoids an allocation outside V8's heap for each decimal. */
const DECIMAL_SCRATCH = new Uint8Array(64);

export function readSchemaless(node: JsonNode): Value {
  if (node === null || typeof node !== "object") return node;
  if (Array.isArray(node)) return node.map(readSchemaless);
  if (node instanceof JsonNumber) {
    const { text } = node;
    if (node.isInteger) return BigInt(text);
    const double = Number(text);
    const isExact = String(double) === text ||
      Number.isFinite(double) && compareDecimals(String(double), text) === 0;
    return isExact ? double : Decimal.parse(text);
  }
  const map = new Map<Value, Value>();
  for (const [name, member] of node) map.set(name, readSchemaless(member));
  return map;
}

/** Returns null if the number would have to be rounded. */
function atScale({ text }: JsonNumber, scale: number): Decimal | null {
  const decimal = Decimal.parse(text);
  const excess = decimal.scale - scale;
  if (Math.abs(excess) > SCALE_DIFFERENCE_MAX) return null;
  if (excess > 0 && decimal.unscaled % 10n ** BigInt(excess) !== 0n) return null;
  return decimal.withScale(scale);
}

/** A fraction is returned as NaN, which fails the range check. */
function integerReader(convert: (integer: string | bigint) => Value): TypeReader {
  return (node) => {
    if (!(node instanceof JsonNumber)) return undefined;
    const integer = node.isInteger ? node.text : atScale(node, 0)?.unscaled;
    return integer === undefined ? NaN : convert(integer);
  };
}

function readDouble(node: JsonNode): number | undefined {
  if (node instanceof JsonNumber) return Number(node.text);
  return NOT_FINITE.includes(node) ? Number(node) : undefined;
}

/** The result is a view of `scratch` if it fits. */
function readBytes(
  node: JsonNode,
  field: string | null,
  scratch?: Uint8Array,
): Uint8Array | undefined {
  if (typeof node !== "string") return undefined;
  try {
    if (scratch === undefined || node.length > scratch.length) return Uint8Array.fromBase64(node);
    return scratch.subarray(0, scratch.setFromBase64(node).written);
  } catch {
    throw new DataError(`Invalid bytes in ${locationOf(field)}: the string is not Base64`);
  }
}

function decimalReader(scale: number, field: string | null): TypeReader {
  return (node) => {
    if (node instanceof JsonNumber) return atScale(node, scale) ?? Decimal.parse(node.text);
    const bytes = readBytes(node, field, DECIMAL_SCRATCH);
    return bytes && Decimal.fromBytes(bytes, scale);
  };
}

function mapReader(schema: MapSchema, usesDefaults: boolean, field: string | null): TypeReader {
  const readKey = compileReader(schema.keys, usesDefaults, field);
  const readValue = compileReader(schema.values, usesDefaults, field);
  const isObject = schema.keys.type === "string";
  return (node) => {
    if (!(isObject ? node instanceof Map : Array.isArray(node))) return undefined;
    const map = new Map<Value, Value>();
    for (const entry of node as Iterable<JsonNode>) {
      if (!Array.isArray(entry) || entry.length !== 2) {
        throw new DataError(`Invalid map entry in ${locationOf(field)}: expected [key, value]`);
      }
      map.set(readKey(entry[0]), readValue(entry[1]));
    }
    return map;
  };
}

function typeReader(schema: Schema, usesDefaults: boolean, field: string | null): TypeReader {
  switch (schema.type) {
    case "boolean":
    case "string":
      return (node) => typeof node === "object" ? undefined : node;
    case "int64":
      return integerReader(BigInt);
    case "float32":
      return (node) => {
        const double = readDouble(node);
        return double === undefined ? undefined : Math.fround(double);
      };
    case "float64":
      return readDouble;
    case "bytes":
      if (isDecimalSchema(schema)) return decimalReader(scaleOf(schema), field);
      return (node) => readBytes(node, field);
    case "array": {
      const readItem = compileReader(schema.items, usesDefaults, field);
      return (node) => Array.isArray(node) ? node.map(readItem) : undefined;
    }
    case "map":
      return mapReader(schema, usesDefaults, field);
    case "struct": {
      const { fields } = schema;
      const readers = fields.map(({ name, schema }) => compileReader(schema, usesDefaults, name));
      return (node) =>
        node instanceof Map
          ? new Struct(schema, readers.map((read, i) => read(node.get(fields[i].name) ?? null)))
          : undefined;
    }
    default:
      // Adding 0 turns -0 into 0.
      return integerReader((integer) => Number(integer) + 0);
  }
}

/** The reader throws `DataError`. */
export function compileReader(
  schema: Schema,
  usesDefaults: boolean,
  field: string | null = null,
): NodeReader {
  const read = typeReader(schema, usesDefaults, field);
  const isValid = typeTest(schema);
  const fallback = usesDefaults ? schema.defaultValue ?? null : null;
  return (node) => {
    if (node === null) {
      if (fallback !== null || schema.optional) return fallback;
      throw mismatch(schema, null, field);
    }
    const value = read(node);
    if (value === undefined) {
      const type = schema.type.toUpperCase();
      throw new DataError(
        `Invalid ${locationOf(field)} for schema with type ${type}: found JSON ${nodeType(node)}`,
      );
    }
    if (!isValid(value)) throw mismatch(schema, value, field);
    return value;
  };
}
