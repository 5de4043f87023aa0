/** Conversions between records as users see them and as bytes. */
import type { Codec, Header } from "../api.d.ts";
import { pooledCopy } from "../../runtime/bytes.ts";
import type { Codecs, RawHeaders } from "../model/plan.ts";
import { pooledEncoder } from "../../codecs/pooled_encoders.ts";

export const NO_HEADERS: readonly never[] = Object.freeze([]);

/** The limit of `Date`. The sum of a timestamp and a few durations is then still a safe integer. */
const TIMESTAMP_MS_MAX = 8.64e15;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function encodeNullable<T>(
  codec: Codec<T>,
  value: T | null | undefined,
): Uint8Array | null {
  return value === null || value === undefined ? null : encode(codec, value);
}

/**
 * The codecs that operators use. A codec may overwrite its result in its next call. Operators hold an encoded key
 * during such calls, so it is copied. They pass an encoded value on at once, to a store or a host that copies it.
 */
export function checkedCodecs({ key, value }: Codecs): Codecs {
  return {
    key: {
      format: key.format,
      encode: pooledEncoder(key.encode) ?? ((input) => pooledCopy(encode(key, input))),
      decode: (bytes) => decode(key, bytes),
    },
    value: {
      format: value.format,
      encode: pooledEncoder(value.encode) ?? ((input) => encode(value, input)),
      decode: (bytes) => decode(value, bytes),
    },
  };
}

function decode<T>(codec: Codec<T>, bytes: Uint8Array): T {
  const value = codec.decode(bytes);
  if (!(value instanceof Promise)) return value;
  // An unhandled rejection would end the process before the mistake is reported.
  value.catch(() => {});
  throw new TypeError(
    `The codec "${codec.format}" returned a promise: decode must be synchronous, ` +
      "so do asynchronous work in the codec's load function",
  );
}

function encode<T>(codec: Codec<T>, value: T): Uint8Array {
  const bytes = codec.encode(value);
  if (isBytes(bytes)) return bytes;
  throw new TypeError(
    `The codec "${codec.format}" returned ${show(bytes)}: encode must return a Uint8Array`,
  );
}

/** `instanceof` alone would reject the arrays of another realm, such as those in a Jest test. */
function isBytes(value: Uint8Array | undefined): boolean {
  return value instanceof Uint8Array || value?.[Symbol.toStringTag] === "Uint8Array";
}

/** Throws `TypeError` for a null key, which no store has. */
export function encodeKey<T>(codec: Codec<T>, key: T, store: string): Uint8Array {
  if (key !== null && key !== undefined) return encode(codec, key);
  throw new TypeError(`Invalid key ${key} for store "${store}": a store has no null keys`);
}

export function decodeNullable<T>(codec: Codec<T>, bytes: Uint8Array | null): T | null {
  return bytes === null ? null : decode(codec, bytes) ?? null;
}

/** `Buffer.slice` would return a view. */
export function copyOf(bytes: Uint8Array | null): Uint8Array | null {
  return bytes === null ? null : new Uint8Array(bytes);
}

/** The result shares no memory with `headers`. */
export function encodeHeaders(headers: readonly Header[]): RawHeaders {
  if (!Array.isArray(headers) || !headers.every(isHeader)) {
    throw new TypeError(
      "Invalid headers: use an array of { key: string, value: Uint8Array | null }",
    );
  }
  return headers.map(({ key, value }) => [encoder.encode(key), copyOf(value)]);
}

function isHeader(header: Header | undefined): boolean {
  return typeof header?.key === "string" &&
    (header.value === null || isBytes(header.value));
}

/** The result shares no memory with `headers`. */
export function decodeHeaders(headers: RawHeaders): readonly Header[] {
  if (headers.length === 0) return NO_HEADERS;
  return headers.map(([key, value]) => ({ key: decoder.decode(key), value: copyOf(value) }));
}

export function isTimestamp(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= TIMESTAMP_MS_MAX;
}

export function invalidTimestamp(value: unknown): RangeError {
  return new RangeError(
    `Invalid timestamp ${
      show(value)
    }: use Unix time in milliseconds, as an integer from 0 to 8.64e15`,
  );
}

/** Describes a value of an unexpected type in an error message. */
export function show(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 100));
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "function") return "[object Function]";
  return typeof value === "object" && value !== null
    ? Object.prototype.toString.call(value)
    : String(value);
}
