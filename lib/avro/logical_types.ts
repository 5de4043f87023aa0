/**
 * The logical types that Avro for Java recognizes, and their underlying types. It writes their
 * attributes first.
 */
import { integerOf } from "../text/json_tree.ts";
import type { AvroType } from "./types.ts";

const UNDERLYING_PRIMITIVES: Readonly<Record<string, AvroType["kind"]>> = {
  date: "int",
  "time-millis": "int",
  "time-micros": "long",
  "timestamp-millis": "long",
  "timestamp-micros": "long",
  "timestamp-nanos": "long",
  "local-timestamp-millis": "long",
  "local-timestamp-micros": "long",
  "local-timestamp-nanos": "long",
  "big-decimal": "bytes",
};

const UUID_BYTES = 16;
const DURATION_BYTES = 12;

/** Returns the attribute names of a valid logical type, or an empty list if the type has none. */
export function logicalAttributes(type: AvroType): readonly string[] {
  const { attributes } = type;
  const name = attributes.get("logicalType");
  if (typeof name !== "string") return [];
  if (Object.hasOwn(UNDERLYING_PRIMITIVES, name)) {
    return UNDERLYING_PRIMITIVES[name] === type.kind ? ["logicalType"] : [];
  }
  const size = type.kind === "fixed" ? type.size : null;
  if (name === "uuid") return type.kind === "string" || size === UUID_BYTES ? ["logicalType"] : [];
  if (name === "duration") return size === DURATION_BYTES ? ["logicalType"] : [];
  if (name !== "decimal" || (type.kind !== "bytes" && size === null)) return [];
  const precision = integerOf(attributes.get("precision"));
  const scale = attributes.has("scale") ? integerOf(attributes.get("scale")) : 0n;
  if (precision === undefined || scale === undefined) return [];
  const isValid = precision > 0n && scale >= 0n && scale <= precision &&
    (size === null || precision <= maxPrecision(size));
  if (!isValid) return [];
  return scale === 0n ? ["logicalType", "precision"] : ["logicalType", "precision", "scale"];
}

/** Returns the number of decimal digits that always fit in a signed integer of this size. */
function maxPrecision(bytes: number): bigint {
  return BigInt(Math.floor(Math.log10(2) * (8 * bytes - 1)));
}
