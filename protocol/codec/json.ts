/**
 * Converts messages to and from the format of Kafka's JSON converters: camelCase names, base64 for
 * bytes and records, and URL-safe base64 for UUIDs. Fields that the version lacks are omitted, as
 * are tagged fields with default values. An int64 is a decimal string, because JSON numbers would
 * lose precision.
 */
import type { Field, Message, Struct } from "../schema/schema.ts";
import { defaultOf, isDefault, isFlexible, requireVersion, shapeOf } from "./shape.ts";
import { isUuid } from "./uuid.ts";

export type Json = null | boolean | number | string | Json[] | { [key: string]: Json };

type Value = Record<string, unknown>;

const INT64_MAX = "9223372036854775807";
const INT64_MIN = "-9223372036854775808";

/** The JSON does not match the message's schema. The error message names the field. */
export class JsonFormError extends Error {
  override name = "JsonFormError";
}

/** Converts a decoded message to JSON. */
export function toJson(message: Message, version: number, value: Value): Json {
  requireVersion(message, version);
  return structToJson(message, version, isFlexible(message, version), value);
}

function structToJson(struct: Struct, version: number, flexible: boolean, value: Value): Json {
  const json: { [key: string]: Json } = {};
  for (const { name, field, present, tag } of shapeOf(struct, version, flexible).fields) {
    if (!present || (tag >= 0 && isDefault(field, value[name]))) continue;
    const input = value[name] === undefined ? defaultOf(field) : value[name];
    json[name] = fieldToJson(field, version, flexible, input);
  }
  return json;
}

function fieldToJson(field: Field, version: number, flexible: boolean, value: unknown): Json {
  if (value === null) return null;
  switch (field.kind) {
    case "array":
      return (value as unknown[]).map((item) =>
        fieldToJson(field.element!, version, flexible, item)
      );
    case "struct":
      return structToJson(field.struct!, version, flexible, value as Value);
    case "bytes":
    case "records":
      return (value as Uint8Array).toBase64();
    case "int64":
      if (value === Infinity) return INT64_MAX;
      if (value === -Infinity) return INT64_MIN;
      return String(value);
    case "wideInt64":
      return String(value);
    default:
      return value as Json;
  }
}

/**
 * Converts JSON to a message, with defaults for absent fields. Throws `JsonFormError` for a field
 * that the version lacks or a value of the wrong type.
 */
export function fromJson(message: Message, version: number, json: Json): Value {
  requireVersion(message, version);
  return structFromJson(message, version, isFlexible(message, version), json, message.name);
}

function structFromJson(
  struct: Struct,
  version: number,
  flexible: boolean,
  json: Json,
  path: string,
): Value {
  if (json === null || typeof json !== "object" || Array.isArray(json)) {
    throw new JsonFormError(`${path}: expected an object`);
  }
  const value: Value = {};
  const { fields } = shapeOf(struct, version, flexible);
  for (const { name, field, present, nullable } of fields) {
    const input = json[name];
    if (input === undefined) value[name] = defaultOf(field);
    else if (!present) throw new JsonFormError(`${path}.${name} is not in version ${version}`);
    else if (input === null && !nullable) {
      throw new JsonFormError(`${path}.${name} must not be null`);
    } else value[name] = fieldFromJson(field, version, flexible, input, `${path}.${name}`);
  }
  for (const name of Object.keys(json)) {
    if (!Object.hasOwn(struct.fields, name)) {
      throw new JsonFormError(`${path}.${name} is not declared`);
    }
  }
  value.unknownTaggedFields = undefined;
  return value;
}

const INTEGER_RANGES: Record<string, [number, number]> = {
  int8: [-128, 127],
  int16: [-32768, 32767],
  uint16: [0, 65535],
  int32: [-2147483648, 2147483647],
  uint32: [0, 4294967295],
};

function fieldFromJson(
  field: Field,
  version: number,
  flexible: boolean,
  json: Json,
  path: string,
): unknown {
  const fail = (expected: string): never => {
    throw new JsonFormError(`${path}: expected ${expected}, got ${JSON.stringify(json)}`);
  };
  if (json === null) return null;
  switch (field.kind) {
    case "array":
      if (!Array.isArray(json)) return fail("an array");
      return json.map((item, i) =>
        fieldFromJson(field.element!, version, flexible, item, `${path}[${i}]`)
      );
    case "struct":
      return structFromJson(field.struct!, version, flexible, json, path);
    case "bytes":
    case "records":
      if (typeof json !== "string") return fail("base64");
      try {
        return Uint8Array.fromBase64(json);
      } catch {
        return fail("base64");
      }
    case "int64":
    case "wideInt64": {
      const text = String(json);
      if (!/^-?\d+$/.test(text)) return fail("an integer");
      const wide = BigInt(text);
      if (wide !== BigInt.asIntN(64, wide)) return fail("an int64");
      if (field.kind === "wideInt64") return wide;
      const narrow = Number(wide);
      return Number.isSafeInteger(narrow) ? narrow : narrow > 0 ? Infinity : -Infinity;
    }
    case "bool":
      return typeof json === "boolean" ? json : fail("true or false");
    case "float64":
      return typeof json === "number" ? json : nonFinite(json) ?? fail("a number");
    case "string":
      return typeof json === "string" ? json : fail("a string");
    case "uuid":
      return typeof json === "string" && isUuid(json) ? json : fail("a UUID");
    default: {
      const [min, max] = INTEGER_RANGES[field.kind];
      if (typeof json !== "number" || !Number.isInteger(json) || json < min || json > max) {
        return fail(`an integer from ${min} to ${max}`);
      }
      return json;
    }
  }
}

function nonFinite(json: Json): number | undefined {
  if (json === "NaN") return NaN;
  if (json === "Infinity") return Infinity;
  if (json === "-Infinity") return -Infinity;
  return undefined;
}
