/** The encoding of values in the config and status topics: a JSON object with a `version` field. */
import { parsePlainJson } from "../../lib/text/plain_json.ts";

/** A new optional field needs no new version, because readers ignore unknown fields. */
const VERSION = 1;

/** A stored record is malformed, or was written by a later release. The message omits its contents. */
export class UnreadableRecordError extends Error {
  override name = "UnreadableRecordError";
}

export function encodeVersioned(value: object): string {
  return JSON.stringify({ version: VERSION, ...value });
}

/** Throws `UnreadableRecordError`. */
export function parseStored(
  text: string,
  parse: (text: string) => unknown = parsePlainJson,
): unknown {
  try {
    return parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new UnreadableRecordError("the record is not valid JSON");
  }
}

/** Throws `UnreadableRecordError`. */
export function decodeVersioned<T>(text: string, isValid: (value: Fields) => boolean): T {
  const stored = parseStored(text);
  if (!isObject(stored)) throw new UnreadableRecordError("the record is not a JSON object");
  const { version, ...value } = stored;
  if (version !== VERSION) {
    throw new UnreadableRecordError(
      `the record has format version ${
        Number(version)
      }, but this node reads ${VERSION}; upgrade it`,
    );
  }
  if (!isValid(value)) throw new UnreadableRecordError("the record lacks a required field");
  return value as T;
}

export type Fields = Readonly<Record<string, unknown>>;

export function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export const areStrings = (...values: unknown[]) =>
  values.every((each) => typeof each === "string");

export const areIntegers = (...values: unknown[]) => values.every(Number.isSafeInteger);
