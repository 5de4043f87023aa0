/** Exact JSON as plain objects, which the runtime parses faster than a tree. Records use this form. */
import { parseExactJson } from "../../../../lib/text/exact_json.ts";
import { withoutComments } from "../../../../lib/text/json_tree.ts";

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
