/**
 * Limits the size of log fields. Sizes are bytes of escaped JSON, and the work is bounded by the limit
 * instead of the input: a string is shortened before it is escaped.
 */
import { Buffer } from "node:buffer";
import { printable } from "../text/printable.ts";

/** All fields of a line together. Quoting in the text format can double this. */
export const FIELDS_BYTES_MAX = 7_500;

/** One string; enough for a stack trace. */
const STRING_BYTES_MAX = 4_096;

const KEY_BYTES_MAX = 64;
const FIELDS_MAX = 40;
const DEPTH_MAX = 8;

/** Reserved for each later field of a line, so that one large value cannot displace the others. */
const FIELD_BYTES_MIN = 180;

/** Enough for a number, or for a note about what was omitted. */
const NOTE_BYTES = 48;

/** The logger's own keys, which a field must not override. */
const RESERVED_KEYS = new Set(["level", "time", "message"]);

/** The size of a plain value in a JSON log line. */
export function loggedBytes(value: unknown): number {
  return Buffer.byteLength(printable(JSON.stringify(value)));
}

/**
 * Shortens a string to `bytesMax`, which must be at least 48. The middle is omitted, because a reason or a
 * stack trace often follows the long part.
 */
export function truncate(text: string, bytesMax: number): string {
  if (text.length <= bytesMax && loggedBytes(text) <= bytesMax) return text.toWellFormed();
  let retained = Math.min(text.length, bytesMax - NOTE_BYTES) >> 1;
  while (true) {
    const note = `[${text.length - 2 * retained} characters truncated]`;
    const short = (text.slice(0, retained) + note + text.slice(text.length - retained))
      .toWellFormed();
    if (retained === 0 || loggedBytes(short) <= bytesMax) return short;
    retained >>= 1;
  }
}

function limitArray(values: readonly unknown[], bytesMax: number, depth: number): unknown[] {
  const limited: unknown[] = [];
  let free = bytesMax - NOTE_BYTES;
  for (const value of values) {
    if (free < NOTE_BYTES) return [...limited, `[${values.length - limited.length} truncated]`];
    const element = limit(value, free, depth + 1);
    limited.push(element);
    free -= loggedBytes(element) + 1;
  }
  return limited;
}

function limitObject(object: object, bytesMax: number, depth: number): Record<string, unknown> {
  const keys = Object.keys(object);
  const limited: [string, unknown][] = [];
  let free = bytesMax - NOTE_BYTES;
  const count = depth === 0 ? Math.min(keys.length, FIELDS_MAX) : keys.length;
  let i = 0;
  for (; i < count; i++) {
    const value: unknown = Reflect.get(object, keys[i]);
    if (value === undefined) continue;
    const isReserved = depth === 0 && RESERVED_KEYS.has(keys[i]);
    const key = isReserved ? `_${keys[i]}` : truncate(keys[i], KEY_BYTES_MAX);
    free -= loggedBytes(key) + 2;
    const available = free - (depth === 0 ? (count - i - 1) * FIELD_BYTES_MIN : 0);
    if (available < NOTE_BYTES) break;
    const field = limit(value, available, depth + 1);
    limited.push([key, field]);
    free -= loggedBytes(field);
  }
  if (i < keys.length) limited.push(["fieldsTruncated", keys.length - i]);
  return Object.fromEntries(limited);
}

function limit(value: unknown, bytesMax: number, depth: number): unknown {
  if (value === null || value === undefined) return null;
  if (typeof value === "number" || typeof value === "boolean") return value;
  if (typeof value === "bigint" && Number.isSafeInteger(Number(value))) return Number(value);
  const text = (text: string) => truncate(text, Math.min(bytesMax, STRING_BYTES_MAX));
  if (typeof value !== "object" || value instanceof Error) return text(String(value));
  // Binary data can be a key or a record, so only its size is logged.
  if (ArrayBuffer.isView(value)) return `[${value.byteLength} bytes]`;
  if (value instanceof Date) return value.toJSON();
  if (depth >= DEPTH_MAX) return "[truncated]";
  return Array.isArray(value)
    ? limitArray(value, bytesMax, depth)
    : limitObject(value, bytesMax, depth);
}

/** A copy of the fields that takes at most `bytesMax` and shows where it was truncated. */
export function limitFields(fields: object, bytesMax = FIELDS_BYTES_MAX): Record<string, unknown> {
  return limitObject(fields, bytesMax, 0);
}
