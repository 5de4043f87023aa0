/**
 * The callbacks of a case. `OracleFunctions.java` has the same ones. Each result depends on the
 * step's id and on the order of the arguments, so that a wrong call changes the output.
 */
import type { KeyFunction, Predicate, ValueFunction } from "./case.ts";

/** Counts are numbers, and all other values are strings. */
export type Value = string | number | null;

/** The last key sorts after the first one, but before it once Kafka has appended a window to both. */
export const KEYS: readonly string[] = ["a", "b", "a\0"];

/** A longer value is replaced by its hash, so that aggregates stay short. */
const VALUE_CHARS_MAX = 32;

/** FNV-1a, without the low bits, which are poorly mixed. */
export function hash(text: string): number {
  let state = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) state = Math.imul(state ^ text.charCodeAt(i), 0x01000193);
  return Math.imul(state ^ (state >>> 15), 0x2c1b3c6d) >>> 8;
}

const callText = (id: string, args: readonly Value[]) => `${id}(${args.map(String).join(",")})`;

export function compute(fn: ValueFunction, id: string, ...args: Value[]): Value {
  if (fn === "first") return args[0];
  const text = callText(id, args);
  if (fn === "fewValues") return `f${hash(text) % 2}`;
  if (fn === "sometimesNull" && hash(text) % 4 === 0) return null;
  return text.length > VALUE_CHARS_MAX ? `#${hash(text).toString(36)}` : text;
}

/** Returns up to two values. */
export function expand(fn: ValueFunction, id: string, ...args: Value[]): Value[] {
  const length = hash(callText(id, args)) % 3;
  return Array.from({ length }, (_, i) => compute(fn, id, ...args, i));
}

export function select(
  fn: KeyFunction,
  id: string,
  value: Value,
  key: string | null,
): string | null {
  if (fn === "sameKey") return key;
  if (fn === "oneKey") return KEYS[0];
  const choices = fn === "byValue" ? KEYS.length : KEYS.length + 1;
  return KEYS[hash(callText(id, [value])) % choices] ?? null;
}

export function accepts(fn: Predicate, id: string, value: Value, key: string | null): boolean {
  if (fn === "notNull") return value !== null;
  if (fn === "byKey") return key !== KEYS[hash(id) % KEYS.length];
  return hash(callText(id, [value, key])) % (fn === "half" ? 2 : 4) !== 0;
}

/** The values of a topic with event time end in `@TIME`. */
export function eventTime(value: Value): number {
  return Number(String(value).split("@")[1]);
}
