/**
 * Formats JSON like Avro for Java, because the text determines schema identity: integers keep their
 * digits, and `1.0` does not become `1`.
 */
import { parseExactJson } from "../../../../lib/text/exact_json.ts";

/** A number that a JavaScript number cannot represent without loss (`lib/text/exact_json.ts`). */
export interface ExactNumber {
  readonly rawJSON: string;
}

export type Json =
  | null
  | boolean
  | number
  | string
  | ExactNumber
  | readonly Json[]
  | { readonly [name: string]: Json };

export type JsonObject = { readonly [name: string]: Json };

/** Throws `SyntaxError`. Comments are allowed, as they are in Java. */
export function parseJson(text: string): Json {
  try {
    return parseExactJson(text) as Json;
  } catch (error) {
    const bare = withoutComments(text);
    if (bare === text) throw error;
    return parseExactJson(bare) as Json;
  }
}

export function withoutComments(text: string): string {
  return text.replace(
    // Match unterminated strings and comments to the end of the input, to avoid quadratic
    // rescanning.
    /"(?:[^"\\]|\\[\s\S]?)*(?:"|$)|\/\*[\s\S]*?(\*\/|$)|\/\/[^\n]*/g,
    (found, end) => found.startsWith('"') || end === "" ? found : " ",
  );
}

export function isObject(json: Json | undefined): json is JsonObject {
  return typeof json === "object" && json !== null && !Array.isArray(json) && !isExact(json);
}

function isExact(json: object): json is ExactNumber {
  return Object.getPrototypeOf(json) === null && "rawJSON" in json;
}

/** Returns the text of a number, or undefined for any other value. */
export function numberText(json: Json | undefined): string | undefined {
  if (typeof json === "number") return String(json);
  return typeof json === "object" && json !== null && isExact(json) ? json.rawJSON : undefined;
}

/**
 * Returns the value of an integer without a fraction or exponent, or undefined for any other value.
 */
export function integerOf(json: Json | undefined): bigint | undefined {
  const text = numberText(json);
  return text !== undefined && /^-?\d+$/.test(text) ? BigInt(text) : undefined;
}

/** Whether a number has a fraction or an exponent. */
function isDecimal(text: string): boolean {
  return /[.eE]/.test(text);
}

/**
 * Like Java's `Double.toString`: at least one fractional digit, and an exponent for very large or
 * small values.
 */
export function doubleText(value: number): string {
  if (!Number.isFinite(value)) return `"${value}"`;
  if (value === 0) return Object.is(value, -0) ? "-0.0" : "0.0";
  const [mantissa, exponent] = value.toExponential().split("e");
  const size = Math.abs(value);
  if (size >= 1e-3 && size < 1e7) {
    const text = String(value);
    return text.includes(".") ? text : `${text}.0`;
  }
  return `${mantissa.includes(".") ? mantissa : `${mantissa}.0`}E${Number(exponent)}`;
}

/** Returns the shortest decimal that rounds to the same 32-bit float. */
export function shortestFloat(value: number): number {
  if (!Number.isFinite(value)) return value;
  for (let digits = 1; digits < 9; digits++) {
    const short = Number(value.toPrecision(digits));
    if (Math.fround(short) === value) return short;
  }
  return Number(value.toPrecision(9));
}

/**
 * Writes compact JSON with Java's number formatting. Object keys keep their order unless `sorted`
 * is set.
 */
export function writeJson(json: Json, sorted = false): string {
  const number = numberText(json);
  if (number !== undefined) return isDecimal(number) ? doubleText(Number(number)) : number;
  if (Array.isArray(json)) return `[${json.map((each) => writeJson(each, sorted)).join(",")}]`;
  if (!isObject(json)) return JSON.stringify(json);
  const names = Object.keys(json);
  if (sorted) names.sort();
  const entries = names.map((name) => `${JSON.stringify(name)}:${writeJson(json[name], sorted)}`);
  return `{${entries.join(",")}}`;
}
