/** Reads JSON that may have any shape. The caller reports the fields that it misses. */
import { parsePlainJson } from "../../text/plain_json.ts";

export type JsonObject = Readonly<Record<string, unknown>>;

export function asObject(value: unknown): JsonObject {
  return typeof value === "object" && value !== null ? value as JsonObject : {};
}

/** Returns an empty object for invalid JSON, because the parser's error may quote a secret. */
export function parseObject(text: string): JsonObject {
  try {
    return asObject(parsePlainJson(text));
  } catch {
    return {};
  }
}

export function objectAt(object: JsonObject, name: string): JsonObject {
  return asObject(object[name]);
}

export function listAt(object: JsonObject, name: string): readonly unknown[] {
  const value = object[name];
  return Array.isArray(value) ? value : [];
}

/** Returns an empty string if the field is not a string. */
export function textAt(object: JsonObject, name: string): string {
  const value = object[name];
  return typeof value === "string" ? value : "";
}
