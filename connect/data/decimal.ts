/** Exact decimal numbers, like Java's `BigDecimal`. */
import { DataError } from "./errors.ts";

/** Bounds the digits that a short text such as `1e999999999` can expand to. PostgreSQL allows 131,072. */
const SCALE_MAX = 200_000;
/** An integer of this many bytes is exact as a double. */
const SAFE_INTEGER_BYTES = 6;
const DECIMAL = /^([+-]?(?=\.?\d)\d*)(?:\.(\d*))?(?:[eE]([+-]?\d+))?$/;

/** This is several times faster than `fromHex`, which allocates outside V8's heap. */
function safeIntegerBytes(integer: number): Uint8Array {
  let length = 1;
  for (let limit = 128; integer >= limit || integer < -limit; limit *= 256) length++;
  const bytes = new Uint8Array(length);
  // The array stores each value modulo 256.
  for (let rest = integer; length > 0; rest = Math.floor(rest / 256)) bytes[--length] = rest;
  return bytes;
}

/** The number `unscaled` * 10^-`scale`. */
export class Decimal {
  constructor(readonly unscaled: bigint, readonly scale: number) {
    if (!(Math.abs(scale) <= SCALE_MAX)) {
      throw new DataError(`the decimal scale ${scale} is beyond the limit of ${SCALE_MAX}`);
    }
  }

  /** Keeps trailing zeros. Throws `DataError`. */
  static parse(text: string): Decimal {
    const match = DECIMAL.exec(text);
    if (match === null) throw new DataError("the text is not a decimal number");
    const [, integer, fraction = "", exponent = "0"] = match;
    return new Decimal(BigInt(integer + fraction), fraction.length - Number(exponent));
  }

  /** Reads the unscaled value as big-endian two's complement. Throws `DataError`. */
  static fromBytes(bytes: Uint8Array, scale: number): Decimal {
    if (bytes.length === 0) throw new DataError("a decimal needs at least one byte");
    if (bytes.length <= SAFE_INTEGER_BYTES) {
      let integer = bytes[0] < 128 ? 0 : -1;
      for (let i = 0; i < bytes.length; i++) integer = integer * 256 + bytes[i];
      return new Decimal(BigInt(integer), scale);
    }
    return new Decimal(BigInt.asIntN(bytes.length * 8, BigInt(`0x${bytes.toHex()}`)), scale);
  }

  /** Returns the unscaled value as the shortest big-endian two's complement. */
  toBytes(): Uint8Array {
    const { unscaled } = this;
    const approximate = Number(unscaled);
    if (Number.isSafeInteger(approximate)) return safeIntegerBytes(approximate);
    const magnitude = (unscaled < 0n ? ~unscaled : unscaled).toString(16);
    const needsSignByte = magnitude.length % 2 === 0 && magnitude >= "8";
    const length = Math.ceil(magnitude.length / 2) + (needsSignByte ? 1 : 0);
    const hex = BigInt.asUintN(length * 8, unscaled).toString(16);
    return Uint8Array.fromHex(hex.padStart(length * 2, "0"));
  }

  /** Throws `DataError` if the number would have to be rounded. */
  withScale(scale: number): Decimal {
    if (scale === this.scale) return this;
    const factor = 10n ** BigInt(Math.abs(new Decimal(0n, scale).scale - this.scale));
    if (scale > this.scale) return new Decimal(this.unscaled * factor, scale);
    if (this.unscaled % factor !== 0n) {
      throw new DataError(`a decimal of scale ${this.scale} does not fit scale ${scale}`);
    }
    return new Decimal(this.unscaled / factor, scale);
  }

  /** Returns the number without an exponent. */
  toString(): string {
    if (this.scale <= 0) return String(this.withScale(0).unscaled);
    const isNegative = this.unscaled < 0n;
    const digits = String(isNegative ? -this.unscaled : this.unscaled)
      .padStart(this.scale + 1, "0");
    return `${isNegative ? "-" : ""}${digits.slice(0, -this.scale)}.${digits.slice(-this.scale)}`;
  }
}
