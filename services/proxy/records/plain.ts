/** Converts keys and values that need no schema from JSON to bytes. */
import { badRequest } from "../http/errors.ts";
import { formatValue } from "../http/validation.ts";
import type { TextBytes } from "./text_bytes.ts";

export const PLAIN_FORMATS = ["BINARY", "JSON", "STRING"] as const;
export type PlainFormat = typeof PLAIN_FORMATS[number];

/** Throws `SyntaxError`. */
export function fromBase64(text: string): Uint8Array {
  // `Uint8Array.fromBase64` skips whitespace, which would hide mistakes.
  if (/\s/.test(text)) throw new SyntaxError("whitespace is not valid in base64");
  return Uint8Array.fromBase64(text);
}

function fromBinary(data: unknown): Uint8Array {
  if (typeof data !== "string") {
    throw badRequest(`data=${formatValue(data)} is not a base64 string.`);
  }
  try {
    return fromBase64(data);
  } catch {
    throw badRequest(`data=${formatValue(data)} is not a valid base64 string.`);
  }
}

/**
 * Returns the bytes of a key or value, or null if it is absent. Throws an `HttpError` if the data
 * does not match the format.
 */
export function plainBytes(
  format: PlainFormat,
  data: unknown,
  encoder: TextBytes,
): Uint8Array | null {
  if (data === null || data === undefined) return null;
  if (format === "BINARY") return fromBinary(data);
  if (format === "JSON") return encoder.of(JSON.stringify(data));
  if (typeof data !== "string") throw badRequest(`data=${formatValue(data)} is not a string.`);
  if (!data.isWellFormed()) {
    throw badRequest(
      `data=${formatValue(data)} has an unpaired surrogate, which UTF-8 cannot encode.`,
    );
  }
  return encoder.of(data);
}
