/** Checks that values match their schemas. */
import { Decimal } from "./decimal.ts";
import { DataError } from "./errors.ts";
import { LogicalType, type Schema, type StructSchema } from "./schema.ts";
import { Struct, type Value } from "./value.ts";

export const DAY_MS = 86_400_000;

type Test = (value: Value) => boolean;

const isIntegerIn = (min: number, max: number): Test => (value) =>
  typeof value === "number" && Number.isInteger(value) && value >= min && value <= max;
const isNumber: Test = (value) => typeof value === "number";
const isDecimal: Test = (value) => value instanceof Decimal;
const isTime = isIntegerIn(0, DAY_MS);

const TESTS: Readonly<Record<Exclude<Schema["type"], "struct">, Test>> = {
  int8: isIntegerIn(-(2 ** 7), 2 ** 7 - 1),
  int16: isIntegerIn(-(2 ** 15), 2 ** 15 - 1),
  int32: isIntegerIn(-(2 ** 31), 2 ** 31 - 1),
  int64: (value) => typeof value === "bigint" && BigInt.asIntN(64, value) === value,
  float32: isNumber,
  float64: isNumber,
  boolean: (value) => typeof value === "boolean",
  string: (value) => typeof value === "string",
  bytes: (value) => value instanceof Uint8Array,
  array: Array.isArray,
  map: (value) => value instanceof Map,
};

export function isDecimalSchema(schema: Schema): boolean {
  return schema.type === "bytes" && schema.name === LogicalType.decimal;
}

/** Throws `DataError` if a Decimal's schema has no valid scale. */
export function scaleOf(schema: Schema): number {
  const text = schema.parameters?.get("scale") ?? "";
  if (/^[+-]?\d{1,9}$/.test(text)) return Number(text);
  throw new DataError("Invalid Decimal schema: the scale parameter must be an integer");
}

function haveSameFields(a: StructSchema, b: StructSchema): boolean {
  return a === b || a.fields.length === b.fields.length &&
      a.fields.every((field, index) => field.name === b.fields[index].name);
}

/** Returns a test of a value's type and range. It rejects null, and does not inspect elements or fields. */
export function typeTest(schema: Schema): Test {
  if (schema.type === "struct") {
    return (value) =>
      value instanceof Struct && haveSameFields(value.schema, schema) &&
      value.values.length === schema.fields.length;
  }
  if (isDecimalSchema(schema)) return isDecimal;
  return schema.type === "int32" && schema.name === LogicalType.time ? isTime : TESTS[schema.type];
}

/** Names a value's type for an error message, which must not contain the value. */
export function typeName(value: Value): string {
  if (value === null) return "null";
  if (typeof value !== "object") return typeof value;
  if (value instanceof Uint8Array) return "bytes";
  if (value instanceof Decimal) return "decimal";
  if (value instanceof Struct) return "struct";
  if (value instanceof Date) return "date";
  if (value instanceof Map) return "map";
  return Array.isArray(value) ? "array" : "object";
}

/** Describes a field, or the whole value if `field` is null. */
export function locationOf(field: string | null): string {
  return field === null ? "value" : `field: "${field}"`;
}

/** Returns the error for a value that is null although it is required, or that fails its `typeTest`. */
export function mismatch(schema: Schema, value: Value, field: string | null): DataError {
  const type = schema.type.toUpperCase();
  const location = locationOf(field);
  if (value === null) {
    return new DataError(`Invalid value: null used for required ${location}, schema type: ${type}`);
  }
  const name = schema.name === undefined ? "" : ` "${schema.name}"`;
  const found = typeName(value);
  const isOutOfRange = schema.type.startsWith("int") &&
    found === (schema.type === "int64" ? "bigint" : "number");
  const problem = isOutOfRange
    ? "the number is out of range or not an integer"
    : found === "struct" && schema.type === "struct"
    ? "the struct has other fields"
    : `found ${found}`;
  return new DataError(`Invalid ${location} for schema${name} with type ${type}: ${problem}`);
}

/** Like `ConnectSchema.validateValue`: a struct's field may be null if it has a default. Throws `DataError`. */
export function checkValue(schema: Schema, value: Value, field: string | null = null): void {
  if (value === null && schema.optional) return;
  if (!typeTest(schema)(value)) throw mismatch(schema, value, field);
  if (schema.type === "array") {
    for (const item of value as readonly Value[]) checkValue(schema.items, item, field);
  } else if (schema.type === "map") {
    for (const [key, item] of value as ReadonlyMap<Value, Value>) {
      checkValue(schema.keys, key, field);
      checkValue(schema.values, item, field);
    }
  } else if (schema.type === "struct") {
    schema.fields.forEach(({ name, schema }, index) => {
      checkValue(schema, (value as Struct).values[index] ?? schema.defaultValue ?? null, name);
    });
  }
}
