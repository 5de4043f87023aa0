/** Avro's `decimal` and `big-decimal` as exact JSON numbers. */
import { concatenate } from "../../../../lib/bytes.ts";
import { type Json, numberText } from "./json.ts";
import type { LogicalCodec, Reject } from "./logical_codec.ts";

/** Longer numbers keep their raw form, because converting them to decimal digits takes superlinear time. */
const DIGITS_MAX = 1000;
const BYTES_MAX = Math.ceil(DIGITS_MAX / Math.log10(256)) + 1;

/** A varint of 32 bits. */
const VARINT_BYTES_MAX = 5;

/** The value is `digits` divided by 10 to the power of `scale`. */
interface Decimal {
  readonly sign: string;
  /** Without leading zeros, so empty for zero. */
  readonly digits: string;
  readonly scale: number;
}

/** `size` is the size of a `fixed`, or null for `bytes`. */
export function decimalCodec(
  precision: number,
  scale: number,
  size: number | null,
): LogicalCodec<Uint8Array> | null {
  if (scale > DIGITS_MAX || (size ?? 0) > BYTES_MAX) return null;
  const digitsMax = Math.min(precision, DIGITS_MAX);
  return {
    format(raw) {
      const decimal = readDecimal(raw, scale);
      return decimal !== null && decimal.digits.length <= digitsMax ? decimalText(decimal) : null;
    },
    parse(json, reject) {
      const decimal = parseDecimal(json, reject, this.format);
      if (decimal === null) return null;
      const { sign, digits } = decimal;
      if (digits === "") return twosComplement(0n, size);
      const length = digits.length + scale - decimal.scale;
      if (length <= 0 || length > digitsMax || /[^0]/.test(digits.slice(length))) {
        reject(
          `a number with at most ${digitsMax - scale} digits before the decimal point ` +
            `and ${scale} after it`,
        );
      }
      return twosComplement(BigInt(sign + digits.slice(0, length).padEnd(length, "0")), size);
    },
  };
}

/** The bytes contain the unscaled value as Avro `bytes`, followed by the scale as an Avro `int`. */
export const BIG_DECIMAL: LogicalCodec<Uint8Array> = {
  format(raw) {
    const length = readVarint(raw, 0);
    if (length === null || length.value < 0) return null;
    const end = length.end + length.value;
    const scale = readVarint(raw, end);
    if (scale?.end !== raw.length) return null;
    const decimal = readDecimal(raw.subarray(length.end, end), scale.value);
    return decimal !== null && decimal.digits.length <= DIGITS_MAX ? decimalText(decimal) : null;
  },
  parse(json, reject) {
    const decimal = parseDecimal(json, reject, this.format);
    if (decimal === null) return null;
    const { sign, digits, scale } = decimal;
    if (digits.length > DIGITS_MAX || (scale | 0) !== scale) {
      reject(`a number with at most ${DIGITS_MAX} digits and a 32-bit scale`);
    }
    const unscaled = twosComplement(BigInt(sign + (digits || "0")), null);
    return concatenate([varint(unscaled.length), unscaled, varint(scale)]);
  },
};

function readDecimal(raw: Uint8Array, scale: number): Decimal | null {
  if (raw.length === 0 || raw.length > BYTES_MAX) return null;
  const value = BigInt.asIntN(8 * raw.length, BigInt(`0x${raw.toHex()}`));
  const digits = value === 0n ? "" : String(value < 0n ? -value : value);
  return { sign: value < 0n ? "-" : "", digits, scale };
}

/** Keeps the scale, as Java's `BigDecimal` does: 1.50 is not written as 1.5. */
function decimalText({ sign, digits, scale }: Decimal): string {
  if (scale < 0 || scale > DIGITS_MAX) return `${sign}${digits || "0"}e${-scale}`;
  const padded = digits.padStart(scale + 1, "0");
  return sign + (scale === 0 ? padded : `${padded.slice(0, -scale)}.${padded.slice(-scale)}`);
}

/** Returns null for a string, which is the raw form. `format` renders a raw value for the error message. */
function parseDecimal(
  json: Json | undefined,
  reject: Reject,
  format: LogicalCodec<Uint8Array>["format"],
): Decimal | null {
  if (typeof json === "string") {
    // Taken as raw bytes, "12" would silently become 12594. Text such as "30,99" or "$12" is as likely.
    const isAmbiguous = json === "" || (/^[ -~]*$/.test(json) && /\d/.test(json));
    if (!isAmbiguous) return null;
    const asRaw = format(new TextEncoder().encode(json));
    return reject(
      `a number without quotes${asRaw ? ` (as raw bytes, this string is ${asRaw})` : ""}`,
    );
  }
  const parts = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i.exec(numberText(json) ?? "");
  if (parts === null) return reject("a number");
  const [, sign, integer, fraction = "", exponent = "0"] = parts;
  const digits = (integer + fraction).replace(/^0+/, "");
  return { sign, digits, scale: fraction.length - Number(exponent) };
}

/** Big-endian, in `size` bytes or as few as possible. */
function twosComplement(value: bigint, size: number | null): Uint8Array {
  const length = size ?? ((value < 0n ? ~value : value).toString(2).length >> 3) + 1;
  const hex = BigInt.asUintN(8 * length, value).toString(16);
  return Uint8Array.fromHex(hex.padStart(2 * length, "0"));
}

function readVarint(bytes: Uint8Array, start: number): { value: number; end: number } | null {
  let zigzag = 0;
  for (let i = 0; i < VARINT_BYTES_MAX && start + i < bytes.length; i++) {
    zigzag += (bytes[start + i] & 0x7f) * 0x80 ** i;
    if (bytes[start + i] >= 0x80) continue;
    return zigzag >= 2 ** 32 ? null : { value: (zigzag >>> 1) ^ -(zigzag & 1), end: start + i + 1 };
  }
  return null;
}

function varint(value: number): Uint8Array {
  const bytes: number[] = [];
  let rest = ((value << 1) ^ (value >> 31)) >>> 0;
  for (; rest >= 0x80; rest >>>= 7) bytes.push(rest & 0x7f | 0x80);
  return Uint8Array.of(...bytes, rest);
}
