/** Formats numbers as Java 19 and later do. */
import type { Decimal } from "./decimal.ts";

/** A normal float keeps any 6 digits, and 9 digits identify every float. */
const FLOAT_DIGITS_MIN = 6;
const FLOAT_DIGITS_MAX = 9;
const FLOAT_NORMAL_MIN = 2 ** -126;
const DOUBLE_NORMAL_MIN = 2 ** -1022;

/** Like `Double.toString`: `1.0`, `1.0E7`, `NaN`. */
export function doubleToString(value: number): string {
  const magnitude = Math.abs(value);
  if (magnitude >= 1e-3 && magnitude < 1e7) {
    return Number.isInteger(value) ? `${value}.0` : String(value);
  }
  if (value === 0) return Object.is(value, -0) ? "-0.0" : "0.0";
  if (!Number.isFinite(value)) return String(value);
  let [digits, exponent] = value.toExponential().split("e");
  // Java prints at least two digits, and the second one is not always 0 in a subnormal number.
  if (!digits.includes(".")) {
    if (magnitude < DOUBLE_NORMAL_MIN) [digits, exponent] = value.toExponential(1).split("e");
    else digits += ".0";
  }
  return `${digits}E${Number(exponent)}`;
}

/** Returns the decimal of `count` digits that is closest to a positive float and identifies it, or null. */
function identifyingDecimal(float: number, count: number): number | null {
  const [digits, exponent] = float.toExponential(count - 1).split("e");
  const significand = Number(digits.replace(".", ""));
  const scaled = (integer: number) => Number(`${integer}e${Number(exponent) - count + 1}`);
  // JavaScript rounds a tie up, and Java to even. Above a power of two, the interval is twice as wide.
  const isOddTie = significand % 2 === 1 && scaled(significand - 0.5) === float;
  const candidates = [isOddTie ? significand - 1 : significand, significand, significand + 1];
  return candidates.map(scaled).find((decimal) => Math.fround(decimal) === float) ?? null;
}

/** Like `Float.toString`. The value is rounded to 32 bits first. */
export function floatToString(value: number): string {
  const float = Math.fround(value);
  if (float === 0 || !Number.isFinite(float)) return doubleToString(float);
  const magnitude = Math.abs(float);
  const countMin = magnitude < FLOAT_NORMAL_MIN ? 2 : FLOAT_DIGITS_MIN;
  for (let count = countMin; count <= FLOAT_DIGITS_MAX; count++) {
    const decimal = identifyingDecimal(magnitude, count);
    if (decimal !== null) return doubleToString(Math.sign(float) * decimal);
  }
  throw new Error(`no decimal of ${FLOAT_DIGITS_MAX} digits identifies a float`);
}

/** Like `BigDecimal.toString`, which uses an exponent for a negative scale and below 10^-6. */
export function decimalToString(decimal: Decimal): string {
  const { unscaled, scale } = decimal;
  const digits = String(unscaled < 0n ? -unscaled : unscaled);
  const exponent = digits.length - 1 - scale;
  if (scale >= 0 && exponent >= -6) return decimal.toString();
  const significand = digits.length === 1 ? digits : `${digits[0]}.${digits.slice(1)}`;
  return `${unscaled < 0n ? "-" : ""}${significand}E${exponent < 0 ? "" : "+"}${exponent}`;
}
