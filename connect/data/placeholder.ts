/** Recognizes the values that the PostgreSQL source sends instead of an unchanged TOAST value. */
import { isDeepStrictEqual } from "node:util";
import { Decimal } from "./decimal.ts";
import { memberOf } from "./members.ts";
import { type Schema, STRING } from "./schema.ts";
import { unavailableValue } from "./unavailable_value.ts";
import type { Value } from "./value.ts";

/** The element types of arrays whose placeholder is not an array of one string. */
const ITEM_SCHEMAS: readonly Schema[] = [
  { type: "int64", optional: false },
  { type: "boolean", optional: false },
  { ...STRING, name: "io.debezium.data.Uuid" },
];

/** Any other struct, such as one with only nulls, could equal its placeholder by chance. */
function canBeUnavailable(schema: Schema): boolean {
  if (schema.type === "array") return canBeUnavailable(schema.items);
  return schema.type !== "struct" || schema.name?.startsWith("io.debezium.data.") === true;
}

/** A deep comparison takes microseconds, so most values are ruled out by one of their parts. */
function isEqual(value: Value, form: Value): boolean {
  return sampleOf(value) === sampleOf(form) && isDeepStrictEqual(value, form);
}

function sampleOf(value: Value): unknown {
  if (value instanceof Decimal) return value.unscaled;
  if (value instanceof Map) return value.keys().next().value;
  return Array.isArray(value) || value instanceof Uint8Array ? value.length : null;
}

export class Placeholder {
  private readonly bytes: Uint8Array;
  /** The placeholder as a string, as an hstore in JSON, and in the text encodings of bytes. */
  private readonly strings: readonly string[];
  /** Its other forms in JSON without a schema. */
  private readonly schemaless: readonly Value[];
  private readonly bySchema = new WeakMap<Schema, Value>();

  /** `setting` is text, or `hex:` followed by bytes. */
  constructor(setting: string) {
    const hex = /^hex:((?:[\da-f]{2})+)$/i.exec(setting)?.[1];
    const bytes = hex === undefined ? new TextEncoder().encode(setting) : Uint8Array.fromHex(hex);
    const text = new TextDecoder().decode(bytes);
    const base64 = [bytes.toBase64(), bytes.toBase64({ alphabet: "base64url" })];
    const arrays = ITEM_SCHEMAS
      .map((items) => unavailableValue({ type: "array", optional: false, items }, bytes));
    this.bytes = bytes;
    this.strings = [text, JSON.stringify({ [text]: text }), bytes.toHex(), ...base64];
    this.schemaless = [...arrays, [...new Int8Array(bytes)], new Map([[text, text]])];
  }

  matches(schema: Schema | null, value: Value | undefined): boolean {
    if (typeof value === "string") return this.strings.includes(value);
    if (typeof value !== "object" || value === null) return false;
    if (Array.isArray(value) && value.length === 1 && this.matches(null, value[0])) return true;
    if (schema !== null) return isEqual(value, this.formOf(schema));
    // Geometries and decimals of variable scale wrap their bytes in an object.
    const wrapped = memberOf(value, memberOf(value, "scale") === undefined ? "wkb" : "value");
    return (typeof wrapped === "string" && this.strings.includes(wrapped)) ||
      this.schemaless.some((form) => isEqual(value, form));
  }

  private formOf(schema: Schema): Value {
    let form = this.bySchema.get(schema);
    if (form === undefined) {
      form = canBeUnavailable(schema) ? unavailableValue(schema, this.bytes) : null;
      this.bySchema.set(schema, form);
    }
    return form;
  }
}
