/**
 * Parses JSON so that `JSON.stringify` reproduces its numbers exactly. Otherwise 64-bit IDs would
 * be rounded to 53 bits. TypeScript has no declarations yet for the V8 API that this uses.
 */
import { parsePlainJson } from "./plain_json.ts";

interface ExactJson {
  rawJSON(text: string): unknown;
  isRawJSON(value: unknown): value is { readonly rawJSON: string };
}

const { rawJSON, isRawJSON } = JSON as unknown as ExactJson;

/**
 * Matches at least every number that may not round-trip: long numbers, exponents, and fractions
 * with trailing zeros or many leading zeros. A double preserves up to 15 digits.
 */
const INEXACT = /[\d.]{16}|\d[eE]|\.\d*0(?!\d)|\.0{6}|-0(?![\d.])/;

/** Throws `SyntaxError`. */
export function parseExactJson(text: string): unknown {
  if (!INEXACT.test(text)) return parsePlainJson(text);
  try {
    return parsePlainJson(text, (_, value, context) => {
      const { source } = context!;
      return typeof value === "number" && String(value) !== source ? rawJSON(source) : value;
    });
  } catch (error) {
    // With a reviver, the runtime's parser recurses.
    throw error instanceof RangeError ? new SyntaxError("The JSON is nested too deeply") : error;
  }
}

/** Whether a value is a number whose source text `parseExactJson` preserved. */
export const isExactNumber = isRawJSON;

/**
 * Converts a plain or preserved number to a JavaScript number. Returns null for any other value.
 */
export function numberOf(value: unknown): number | null {
  if (typeof value === "number") return value;
  return isRawJSON(value) ? Number(value.rawJSON) : null;
}
