/** Compares and copies connection options, which an application may change at any time. */
import { randomUUID } from "node:crypto";

const identities = new WeakMap<object, string>();

/** This holds for the object literals of any realm, such as those of Jest's tests. */
function isPlain(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

export const isClassInstance = (value: unknown): boolean =>
  Object(value) === value && !isPlain(value);

export function copyOf<T>(value: T): T {
  if (!isPlain(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, copyOf(each)])) as T;
}

/** Equal options have equal keys. Functions and buffers equal only themselves. */
export function keyOf(value: unknown): string {
  if (isPlain(value)) {
    const fields = Object.entries(value).map(([name, each]) => `${name}:${keyOf(each)}`);
    return `{${fields.sort()}}`;
  }
  if (!isClassInstance(value)) return String(JSON.stringify(value));
  if (!identities.has(value!)) identities.set(value!, randomUUID());
  return identities.get(value!)!;
}
