/** The placeholder for an unchanged TOAST value, which PostgreSQL omits from an update. */
import { createHash } from "node:crypto";
import { isDecimalSchema, scaleOf } from "./check_value.ts";
import { Decimal } from "./decimal.ts";
import type { Schema } from "./schema.ts";
import { Struct, type Value } from "./value.ts";

export const DEFAULT_PLACEHOLDER = "__debezium_unavailable_value";

/** Like Java's `UUID.nameUUIDFromBytes`. */
function nameBasedUuid(name: Uint8Array): string {
  const bytes = createHash("md5").update(name).digest();
  bytes[6] = bytes[6] & 0x0f | 0x30;
  bytes[8] = bytes[8] & 0x3f | 0x80;
  return bytes.toHex().replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** An array of numbers or booleans has an element for each byte of the placeholder. */
function unavailableItems(items: Schema, placeholder: Uint8Array): readonly Value[] {
  const bytes = [...new Int8Array(placeholder)];
  if (items.type === "int64") return bytes.map(BigInt);
  if (items.type === "boolean") return bytes.map((byte) => byte % 2 !== 0);
  if (/^(int|float)/.test(items.type)) return bytes;
  if (items.name === "io.debezium.data.Uuid") return [nameBasedUuid(placeholder)];
  return [unavailableValue(items, placeholder)];
}

/**
 * Returns the placeholder in the form of a schema. It is Debezium's for strings, bytes, maps and
 * arrays of strings, bytes and integers. Debezium has none for other schemas, and writes null.
 */
export function unavailableValue(schema: Schema, placeholder: Uint8Array): Value {
  const text = new TextDecoder().decode(placeholder);
  switch (schema.type) {
    case "string":
      return text;
    case "bytes":
      return isDecimalSchema(schema)
        ? Decimal.fromBytes(placeholder, scaleOf(schema))
        : placeholder;
    case "array":
      return unavailableItems(schema.items, placeholder);
    case "map":
      return new Map([[text, text]]);
    case "struct": {
      const values = schema.fields.map(({ schema }) =>
        schema.optional ? null : unavailableValue(schema, placeholder)
      );
      return new Struct(schema, values);
    }
    case "boolean":
      return false;
    case "int64":
      return 0n;
    default:
      return schema.type.startsWith("float") ? NaN : 0;
  }
}
