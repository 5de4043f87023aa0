/**
 * JSON whose numbers come out of `JSON.stringify` as they were written: JavaScript's own have 53 bits, so
 * that ids of 64 bits would change. TypeScript does not know yet what V8 has for it.
 */

interface ExactJson {
  parse(
    text: string,
    reviver: (key: string, value: unknown, context: { readonly source: string }) => unknown,
  ): unknown;
  rawJSON(text: string): unknown;
  isRawJSON(value: unknown): value is { readonly rawJSON: string };
}

const { parse, rawJSON, isRawJSON } = JSON as unknown as ExactJson;

/**
 * Numbers that `JSON.parse` may change, among others: long ones, exponents, fractions that end with a zero or
 * begin with many. Up to 15 digits are kept by a double, and written again in the same way.
 */
const INEXACT = /[\d.]{16}|\d[eE]|\.\d*0(?!\d)|\.0{6}|-0(?![\d.])/;

/** Throws `SyntaxError`. */
export function parseExactJson(text: string): unknown {
  if (!INEXACT.test(text)) return JSON.parse(text);
  return parse(text, (_, value, { source }) => {
    return typeof value === "number" && String(value) !== source ? rawJSON(source) : value;
  });
}

/** Whether a value is a number whose text `parseExactJson` has kept. */
export const isExactNumber = isRawJSON;

/** What a value of `parseExactJson` is as a number, however it was written; null for what is none. */
export function numberOf(value: unknown): number | null {
  if (typeof value === "number") return value;
  return isRawJSON(value) ? Number(value.rawJSON) : null;
}
