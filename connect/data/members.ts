/** Reads the parts of a value in the same way whether or not it has a schema. */
import { DataError } from "./errors.ts";
import { fieldIndex } from "./schema.ts";
import { Struct, type Value } from "./value.ts";

/** Returns a field of a struct or of a JSON object, or undefined if it has no such field. */
export function memberOf(value: Value | undefined, name: string): Value | undefined {
  if (value instanceof Struct) return value.values[fieldIndex(value.schema, name)];
  return value instanceof Map ? value.get(name) : undefined;
}

/** JSON without a schema has bytes in base64. Throws `DataError`. */
export function bytesOf(value: Value | undefined): Uint8Array {
  if (value instanceof Uint8Array) return value;
  try {
    return Uint8Array.fromBase64(value as string);
  } catch {
    throw new DataError("expected bytes or base64 text");
  }
}
