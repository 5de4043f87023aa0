/** Checks the values that a plugin returns against their schemas. Messages omit the values themselves. */
import type { Schema } from "./api.d.ts";
import { BadRecordError, Decimal } from "./classes.ts";

/** Also ends the check of a value or a schema that contains itself. */
const NESTING_MAX = 100;
export const DAY_MS = 86_400_000;

type Predicate = (value: unknown) => boolean;

export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  // An object from another realm, as in Jest, has a different `Object.prototype`.
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Returns a field of a struct, ignoring inherited properties such as `constructor`. */
export const fieldOf = (struct: Readonly<Record<string, unknown>>, name: string): unknown =>
  Object.hasOwn(struct, name) ? struct[name] : undefined;

const isIntegerOf = (bits: number): Predicate => (value) =>
  Number.isInteger(value) && Number(value) >= -(2 ** (bits - 1)) && Number(value) < 2 ** (bits - 1);
const isInt32 = isIntegerOf(32);
const isInt64: Predicate = (value) =>
  typeof value === "bigint" ? BigInt.asIntN(64, value) === value : Number.isSafeInteger(value);
const isDate: Predicate = (value) => value instanceof Date && !Number.isNaN(value.getTime());
const isNumber: Predicate = (value) => typeof value === "number";
const isMap: Predicate = (value) => value instanceof Map || isPlainObject(value);

const TYPES: Readonly<Record<Schema["type"], readonly [Predicate, string]>> = {
  int8: [isIntegerOf(8), "an 8-bit integer"],
  int16: [isIntegerOf(16), "a 16-bit integer"],
  int32: [isInt32, "a 32-bit integer"],
  int64: [isInt64, "a 64-bit bigint or a safe integer"],
  float32: [isNumber, "a number"],
  float64: [isNumber, "a number"],
  boolean: [(value) => typeof value === "boolean", "a boolean"],
  string: [(value) => typeof value === "string", "a string"],
  bytes: [(value) => value instanceof Uint8Array, "a Uint8Array"],
  decimal: [(value) => value instanceof Decimal, "a Decimal"],
  date: [
    (value) => isDate(value) ? Number(value) % DAY_MS === 0 : isInt32(value),
    "a Date at midnight UTC",
  ],
  time: [
    (value) => isInt32(value) && Number(value) >= 0 && Number(value) <= DAY_MS,
    "the milliseconds since midnight",
  ],
  timestamp: [(value) => isDate(value) || isInt64(value), "a valid Date"],
  array: [Array.isArray, "an array"],
  map: [isMap, "a plain object or a Map"],
  struct: [isPlainObject, "a plain object"],
};

function isScalar(value: unknown): boolean {
  if (typeof value !== "object") return typeof value !== "function" && typeof value !== "symbol";
  return value === null || value instanceof Uint8Array || value instanceof Decimal || isDate(value);
}

/** Returns the entries of a `Map` or a plain object. Like JSON, it omits undefined properties. */
export function entriesOf(map: unknown): [unknown, unknown][] {
  if (map instanceof Map) return [...map];
  return Object.entries(map as object).filter(([, value]) => value !== undefined);
}

function checkSchemaless(value: unknown, path: string, depth: number): void {
  if (isScalar(value)) return;
  if (!Array.isArray(value) && !isMap(value)) {
    const type = Object.prototype.toString.call(value).slice("[object ".length, -1);
    throw new BadRecordError(
      `${path} contains an unsupported or invalid ${type}; use plain objects, arrays and primitives`,
    );
  }
  const children = Array.isArray(value) ? value : entriesOf(value).flat();
  for (const child of children) check(child, null, path, depth + 1);
}

function checkContents(value: unknown, schema: Schema, path: string, depth: number): void {
  if (schema.type === "array") {
    for (const item of value as unknown[]) check(item, schema.items, `${path}[]`, depth + 1);
  } else if (schema.type === "map") {
    for (const [key, item] of entriesOf(value)) {
      check(key, schema.keys, `a key of ${path}`, depth + 1);
      check(item, schema.values, `${path}[]`, depth + 1);
    }
  } else if (schema.type === "struct") {
    const struct = value as Readonly<Record<string, unknown>>;
    for (const name of Object.keys(struct)) {
      if (Object.hasOwn(schema.fields, name) || struct[name] === undefined) continue;
      throw new BadRecordError(
        `${path}.${name} is not in the schema; add the field to it, or set the schema to null`,
      );
    }
    for (const name of Object.keys(schema.fields)) {
      check(fieldOf(struct, name), schema.fields[name], `${path}.${name}`, depth + 1);
    }
  } else if (schema.type === "decimal") {
    const [integer, fraction = ""] = String(value).split(".");
    const excess = schema.scale >= 0
      ? fraction.slice(schema.scale)
      : integer.slice(schema.scale) + fraction;
    if (/[1-9]/.test(excess)) {
      throw new BadRecordError(`${path} has more digits than its scale of ${schema.scale} allows`);
    }
  }
}

function check(value: unknown, schema: Schema | null, path: string, depth: number): void {
  if (depth > NESTING_MAX) {
    throw new BadRecordError(`${path} is circular, or has more than ${NESTING_MAX} levels`);
  }
  if (schema === null) return checkSchemaless(value, path, depth);
  if (value === null || value === undefined) {
    if (schema.optional === true || (schema.default ?? null) !== null) return;
    throw new BadRecordError(`${path} is null or missing, but its schema is not optional`);
  }
  const [matches, expected] = TYPES[schema.type];
  if (!matches(value)) throw new BadRecordError(`${path} must be ${expected}`);
  checkContents(value, schema, path, depth);
}

const validSchemas = new WeakSet<Schema>();

function checkSchema(schema: Schema, path: string, depth: number): void {
  if (validSchemas.has(schema)) return;
  const invalid = (reason: string) => new TypeError(`The schema of ${path} ${reason}`);
  if (depth > NESTING_MAX) throw invalid(`is circular, or has more than ${NESTING_MAX} levels`);
  if (!Object.hasOwn(TYPES, schema?.type)) {
    throw invalid(`needs one of these types: ${Object.keys(TYPES).join(", ")}`);
  }
  if (schema.type === "decimal" && !Number.isInteger(schema.scale)) throw invalid("needs a scale");
  if (schema.type === "array") checkSchema(schema.items, `${path}[]`, depth + 1);
  if (schema.type === "map") {
    checkSchema(schema.keys, `a key of ${path}`, depth + 1);
    checkSchema(schema.values, `${path}[]`, depth + 1);
  }
  if (schema.type === "struct") {
    if (!isPlainObject(schema.fields)) throw invalid("needs an object of fields");
    for (const [name, field] of Object.entries(schema.fields)) {
      checkSchema(field, `${path}.${name}`, depth + 1);
    }
  }
  try {
    if (schema.default !== undefined) check(schema.default, schema, "it", depth);
  } catch (error) {
    throw invalid(`has an invalid default: ${(error as Error).message}`);
  }
  validSchemas.add(schema);
}

/** Throws `BadRecordError` for an invalid value, and `TypeError` for an invalid schema. */
export function checkValue(value: unknown, schema: Schema | null, path: string): void {
  if (schema !== null) checkSchema(schema, path, 0);
  // A tombstone may keep the schema of the records before it.
  if (value !== null) check(value, schema, path, 0);
}
