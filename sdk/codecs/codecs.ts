/** The built-in codecs. The binary ones are big-endian, like Java's. */
import type { Codec, Codecs } from "../codecs.d.ts";
import { poolable } from "./pooled_encoders.ts";
import { describe } from "./describe.ts";
import { json } from "./json.ts";
import { isInexact } from "./json_text.ts";
import { decodeUtf8, encodeUtf8 } from "./utf8.ts";

const TWO_TO_THE_32 = 2 ** 32;
const JSON_NUMBER = /^\s*-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?\s*$/;

// A view for each value would cost more than the conversion.
const scratch = new Uint8Array(8);
const scratchView = new DataView(scratch.buffer);

function mismatch(format: string, expected: string, value: unknown): TypeError {
  return new TypeError(`codec.${format} requires ${expected}, but got ${describe(value)}`);
}

function viewOf(format: string, bytes: Uint8Array, length: number): DataView {
  if (bytes.length !== length) {
    throw new RangeError(`codec.${format} requires ${length} bytes, but got ${bytes.length}`);
  }
  for (let i = 0; i < length; i++) scratch[i] = bytes[i];
  return scratchView;
}

function copyScratch(bytes: Uint8Array): Uint8Array {
  for (let i = 0; i < bytes.length; i++) bytes[i] = scratch[i];
  return bytes;
}

const string: Codec<string> = {
  format: "string",
  encode: poolable((value, allocate) => {
    if (typeof value !== "string") throw mismatch("string", "a string", value);
    return encodeUtf8(value, allocate);
  }),
  decode: decodeUtf8,
};

const number: Codec<number> = {
  format: "number",
  encode: poolable((value, allocate) => {
    if (!Number.isFinite(value)) throw mismatch("number", "a finite number", value);
    return encodeUtf8(String(value), allocate);
  }),
  decode(bytes) {
    const text = decodeUtf8(bytes);
    if (!JSON_NUMBER.test(text)) {
      throw new SyntaxError(
        `codec.number requires a number as text, but the ${bytes.length}-byte value is not one`,
      );
    }
    const value = Number(text);
    if (Math.abs(value) <= Number.MAX_SAFE_INTEGER || !isInexact(text.trim())) return value;
    throw new RangeError(
      `The number is too large for codec.number (about ${value}): use codec.string`,
    );
  },
};

const int32: Codec<number> = {
  format: "int32",
  encode: poolable((value, allocate) => {
    if (typeof value !== "number" || (value | 0) !== value) {
      throw mismatch("int32", "a 32-bit integer", value);
    }
    scratchView.setInt32(0, value);
    return copyScratch(allocate(4));
  }),
  decode: (bytes) => viewOf("int32", bytes, 4).getInt32(0),
};

const int64: Codec<number> = {
  format: "int64",
  encode: poolable((value, allocate) => {
    if (!Number.isSafeInteger(value)) throw mismatch("int64", "a safe integer", value);
    scratchView.setInt32(0, Math.floor(value / TWO_TO_THE_32));
    scratchView.setUint32(4, value >>> 0);
    return copyScratch(allocate(8));
  }),
  decode(bytes) {
    const view = viewOf("int64", bytes, 8);
    const value = view.getInt32(0) * TWO_TO_THE_32 + view.getUint32(4);
    if (Number.isSafeInteger(value)) return value;
    throw new RangeError(
      `codec.int64 requires a safe integer, but got ${view.getBigInt64(0)}: use codec.bytes`,
    );
  },
};

const double: Codec<number> = {
  format: "double",
  encode: poolable((value, allocate) => {
    if (typeof value !== "number") throw mismatch("double", "a number", value);
    scratchView.setFloat64(0, value);
    return copyScratch(allocate(8));
  }),
  decode: (bytes) => viewOf("double", bytes, 8).getFloat64(0),
};

/** Both directions copy: output waits for the next commit, and input is a view into a fetch response. */
const bytes: Codec<Uint8Array> = {
  format: "bytes",
  encode(value) {
    // Unlike `instanceof`, the tag also matches an array of another realm.
    if (value?.[Symbol.toStringTag] !== "Uint8Array") {
      throw mismatch("bytes", "a Uint8Array", value);
    }
    return new Uint8Array(value);
  },
  decode: (bytes) => new Uint8Array(bytes),
};

export const codec: Codecs = Object.freeze({ string, number, int32, int64, double, bytes, json });
