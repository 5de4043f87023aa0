/** Keys and values in JSON that need no schema. */
import { badRequest } from "../http/errors.ts";
import { shown } from "../http/validation.ts";
import type { TextBytes } from "./text_bytes.ts";

export const PLAIN_FORMATS = ["BINARY", "JSON", "STRING"] as const;
export type PlainFormat = typeof PLAIN_FORMATS[number];

/** Throws `SyntaxError`. */
export function fromBase64(text: string): Uint8Array {
  // The runtime's own function skips white space, which would hide mistakes.
  if (/\s/.test(text)) throw new SyntaxError("white space is no base64");
  return Uint8Array.fromBase64(text);
}

function fromBinary(data: unknown): Uint8Array {
  if (typeof data !== "string") throw badRequest(`data=${shown(data)} is not a base64 string.`);
  try {
    return fromBase64(data);
  } catch {
    throw badRequest(`data=${shown(data)} is not a valid base64 string.`);
  }
}

/** The bytes of a key or value; null for none. Throws an `HttpError` where the data does not fit. */
export function plainBytes(
  format: PlainFormat,
  data: unknown,
  texts: TextBytes,
): Uint8Array | null {
  if (data === null || data === undefined) return null;
  if (format === "BINARY") return fromBinary(data);
  if (format === "JSON") return texts.of(JSON.stringify(data));
  if (typeof data !== "string") throw badRequest(`data=${shown(data)} is not a string.`);
  if (!data.isWellFormed()) {
    throw badRequest(`data=${shown(data)} has an unpaired surrogate, which UTF-8 cannot encode.`);
  }
  return texts.of(data);
}
