/** Converts the text of a produce request to bytes, for the encodings that need no schema. */
import { encodeNumber } from "../../../lib/text/binary_numbers.ts";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import type { Encoding } from "../api/records.ts";

/** The text is not valid in its encoding. */
export class ContentError extends Error {
  override name = "ContentError";
}

const encoder = new TextEncoder();

/** Throws `ContentError` for a string that UTF-8 cannot represent; `TextEncoder` would write U+FFFD. */
export function requireWellFormed(text: string): void {
  if (text.isWellFormed()) return;
  const at = text.search(/\p{Surrogate}/u);
  const code = text.charCodeAt(at).toString(16).toUpperCase();
  throw new ContentError(
    `Invalid text: lone surrogate U+${code} at position ${at}. Remove it, or use hex or base64`,
  );
}

/** Throws `ContentError`. */
export function contentBytes(data: string, encoding: Exclude<Encoding, "schema">): Uint8Array {
  requireWellFormed(data);
  switch (encoding) {
    case "text":
      return encoder.encode(data);
    case "json":
      requireJson(data);
      return encoder.encode(data);
    case "hex":
      if (data.length % 2 !== 0 || /[^\da-f]/i.test(data)) {
        throw new ContentError("Invalid hex: expected two digits (0-9, a-f) for each byte");
      }
      return Uint8Array.fromHex(data);
    case "base64":
      return fromBase64(data);
    default: {
      const bytes = encodeNumber(data, encoding);
      if (bytes !== null) return bytes;
      throw new ContentError(`Invalid ${encoding}: expected a decimal number in its range`);
    }
  }
}

function requireJson(text: string): void {
  try {
    parsePlainJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new ContentError(`Invalid JSON: ${error.message}`);
  }
}

function fromBase64(text: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new ContentError("Invalid base64");
  }
}
