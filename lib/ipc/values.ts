/**
 * Serializes plain values as JSON. A value that JSON lacks becomes `{"$": type, "v": contents}`.
 *
 * `node:v8` would support these types, but it creates native objects for each message, and collecting
 * thousands of them pauses the event loop for tens of milliseconds.
 */
import { parsePlainJson } from "../text/plain_json.ts";

const TAG = "$";

const REVIVERS = {
  undefined: () => undefined,
  number: Number,
  bigint: BigInt,
  bytes: (text: string) => Uint8Array.fromBase64(text),
  map: (entries: [unknown, unknown][]) => new Map(entries),
  set: (items: unknown[]) => new Set(items),
  object: Object.fromEntries,
};

type Type = keyof typeof REVIVERS;

const tagged = (type: Type, contents: unknown) => ({ [TAG]: type, v: contents });

function replace(this: Record<string, unknown>, key: string, converted: unknown): unknown {
  // A `Buffer` has already been converted by its `toJSON`.
  const value = this[key];
  if (value === undefined) return tagged("undefined", null);
  if (typeof value === "number" && !Number.isFinite(value)) return tagged("number", String(value));
  if (typeof value === "bigint") return tagged("bigint", String(value));
  if (typeof value !== "object" || value === null || Array.isArray(value)) return converted;
  if (value instanceof Uint8Array) return tagged("bytes", value.toBase64());
  if (value instanceof Map) return tagged("map", [...value]);
  if (value instanceof Set) return tagged("set", [...value]);
  // Clients choose some keys, such as the names of their metrics.
  return Object.hasOwn(value, TAG) ? tagged("object", Object.entries(value)) : converted;
}

function revive(_: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, TAG)) return value;
  const { [TAG]: type, v } = value as { [TAG]: Type; v: never };
  return REVIVERS[type](v);
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Throws if the value is circular. */
export function serialize(value: unknown): Uint8Array {
  return encoder.encode(JSON.stringify(value, replace));
}

export function deserialize(bytes: Uint8Array): unknown {
  const text = decoder.decode(bytes);
  return parsePlainJson(text, text.includes(`"${TAG}":`) ? revive : undefined);
}
