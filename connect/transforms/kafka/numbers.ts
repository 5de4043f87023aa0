/** Java's conversions between numbers, and from strings to numbers. */
import { Decimal } from "../../data/decimal.ts";
import { floatToString } from "../../data/java_numbers.ts";

export const INTEGER_BITS = { int8: 8, int16: 16, int32: 32, int64: 64 } as const;

export type IntegerType = keyof typeof INTEGER_BITS;
export type NumberType = IntegerType | "float32" | "float64";
export type JavaNumber = number | bigint | Decimal;

const INTEGER = /^([+-]?)0*(\d{1,19})$/;
const FLOAT =
  /^[\0- ]*(?:([+-]?(?:NaN|Infinity))|([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)[fFdD]?)[\0- ]*$/;

/** A double saturates at the range of an int, or of a long, before it is narrowed further. */
function truncate(value: JavaNumber, bits: number): bigint {
  if (typeof value === "bigint") return value;
  if (value instanceof Decimal) {
    if (value.scale <= 0) return value.withScale(0).unscaled;
    return value.unscaled / 10n ** BigInt(value.scale);
  }
  const limit = 2 ** (Math.max(bits, 32) - 1);
  if (value >= limit) return BigInt(limit) - 1n;
  return Number.isNaN(value) ? 0n : BigInt(Math.trunc(Math.max(value, -limit)));
}

/** Rounds once: if the nearest double is halfway between two floats, the exact digits decide. */
function toFloat32(text: string): number {
  const double = Number(text);
  const float = Math.fround(double);
  const other = 2 * double - float;
  if (float === double || !Number.isFinite(float) || Math.fround(other) !== other) return float;
  const { unscaled, scale } = Decimal.parse(text);
  // A halfway point is a multiple of 2^-150, so the scaled comparison is exact.
  const excess = (unscaled << 150n) * 10n ** BigInt(Math.max(-scale, 0)) -
    BigInt(double * 2 ** 150) * 10n ** BigInt(Math.max(scale, 0));
  return excess === 0n ? float : (excess > 0n ? Math.max : Math.min)(float, other);
}

/** Like `Number.intValue` and its siblings: excess bits are dropped. Only an int64 is a `bigint`. */
export function convertNumber(value: JavaNumber, type: NumberType): number | bigint {
  if (type === "float64") return Number(value instanceof Decimal ? String(value) : value);
  if (type === "float32") {
    return typeof value === "number" ? Math.fround(value) : toFloat32(String(value));
  }
  const bits = INTEGER_BITS[type];
  const integer = BigInt.asIntN(bits, truncate(value, bits));
  return type === "int64" ? integer : Number(integer);
}

/** Like `Integer.parseInt` and its siblings. Returns null if the text is invalid or out of range. */
export function parseNumber(text: string, type: NumberType): number | bigint | null {
  if (type === "float32" || type === "float64") {
    const [, special, digits] = FLOAT.exec(text) ?? [];
    if (digits === undefined) return special === undefined ? null : Number(special);
    return type === "float32" ? toFloat32(digits) : Number(digits);
  }
  const match = INTEGER.exec(text);
  if (match === null) return null;
  const integer = BigInt(match[1] + match[2]);
  if (BigInt.asIntN(INTEGER_BITS[type], integer) !== integer) return null;
  return type === "int64" ? integer : Number(integer);
}

/** Without a schema, every integer is a `bigint`, and a float must print the same as a double. */
export function toSchemaless(value: number | bigint, type: NumberType): number | bigint {
  if (type === "float32") return Number(floatToString(value as number));
  return type === "float64" ? value : BigInt(value);
}
