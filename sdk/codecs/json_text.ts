/** JSON that never changes data silently, as `JSON.stringify` and `JSON.parse` do for some values. */
import { isDeepStrictEqual } from "node:util";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { describe, formatPath } from "./describe.ts";
import { decodeUtf8 } from "./utf8.ts";

/** It applies in both directions, so that whatever is read can be stored. It also ends the search in a circular structure. */
const DEPTH_MAX = 256;
const TOKEN_CHARACTERS_SHOWN_MAX = 40;
const BYTE_ORDER_MARK = 0xfeff;

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

export interface Unsupported {
  readonly path: PropertyKey[];
  readonly value: unknown;
}

/** Also accepts the objects of another realm, such as a Jest test. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null ||
    Object.getPrototypeOf(prototype) === null;
}

/** Returns the first value that JSON would change. An undefined property equals an absent one, so it is supported. */
export function findUnsupported(
  value: unknown,
  allowsToJson: boolean,
  depth = 0,
): Unsupported | undefined {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return;
  if (typeof value === "number" && Number.isFinite(value)) return;
  if (depth > DEPTH_MAX) {
    throw new TypeError(`The value is circular, or nested deeper than ${DEPTH_MAX} levels`);
  }
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) {
      const found = findUnsupported(value[index], allowsToJson, depth + 1);
      if (found !== undefined) return { path: [index, ...found.path], value: found.value };
    }
  } else if (isPlainObject(value)) {
    for (const key in value) {
      if (value[key] === undefined) continue;
      const found = findUnsupported(value[key], allowsToJson, depth + 1);
      if (found !== undefined) return { path: [key, ...found.path], value: found.value };
    }
  } else if (!allowsToJson || !hasToJson(value)) {
    return { path: [], value };
  }
}

function hasToJson(value: unknown): boolean {
  return typeof value === "object" && typeof (value as Date).toJSON === "function";
}

export function unsupportedError({ path, value }: Unsupported): TypeError {
  const remedy = hasToJson(value)
    ? "convert it to a string or a number, or use a schema that restores it, such as z.coerce.date()"
    : "use only plain objects, arrays, strings, finite numbers, booleans and null. For a DTO, use structuredClone(dto)";
  return new TypeError(
    `JSON cannot represent ${describe(value)} at ${formatPath(path)}: ${remedy}`,
  );
}

const isUnsafeInteger = (token: string) =>
  /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));

/** An integer is exact if it is written back with the same digits. */
export function isInexact(token: string): boolean {
  if (token[0] === '"') return false;
  const number = Number(token);
  if (!Number.isFinite(number)) return true;
  return isUnsafeInteger(token) && String(number) !== token;
}

function textOf(input: Uint8Array | string): string {
  if (input[0] === 0 || input[0] === "\0") {
    throw new SyntaxError(
      "The bytes are not JSON: they start with 0, like those of a schema registry codec",
    );
  }
  const text = typeof input === "string" ? input : decodeUtf8(input);
  // RFC 8259, section 8.1, lets a parser ignore it.
  return text.charCodeAt(0) === BYTE_ORDER_MARK ? text.slice(1) : text;
}

/** Counts the numbers that may have lost digits, which is faster than a search of the text. It also limits the depth. */
function countLargeNumbers(parsed: unknown, depth = 0): number {
  if (typeof parsed === "number") return Math.abs(parsed) > Number.MAX_SAFE_INTEGER ? 1 : 0;
  if (typeof parsed !== "object" || parsed === null) return 0;
  if (depth > DEPTH_MAX) throw new RangeError(`The JSON is nested deeper than ${DEPTH_MAX} levels`);
  let count = 0;
  if (Array.isArray(parsed)) {
    for (let i = 0; i < parsed.length; i++) count += countLargeNumbers(parsed[i], depth + 1);
    return count;
  }
  for (const key in parsed) {
    // V8 removes this form of the check from the loop, but not `Object.hasOwn`.
    if (!Object.prototype.hasOwnProperty.call(parsed, key)) continue;
    count += countLargeNumbers(parsed[key as keyof object], depth + 1);
  }
  return count;
}

/** Quotes every unsafe integer, so that a field's type does not depend on its last digits. */
function quoteLarge(token: string): string {
  return isUnsafeInteger(token) || isInexact(token) ? `"${token}"` : token;
}

function resultsIn<T>(expected: T, validate: (value: unknown) => T, text: string): boolean {
  try {
    return isDeepStrictEqual(validate(parsePlainJson(text)), expected);
  } catch {
    return false;
  }
}

/** Returns the result of `validate` for the parsed bytes or text. */
export function parseJson<T>(
  input: Uint8Array | string,
  largeNumbers: "reject" | "string",
  validate: (value: unknown) => T,
): T {
  const text = textOf(input);
  // Parsing comes first, because the pattern takes linear time only on valid JSON.
  const parsed = parsePlainJson(text);
  if (countLargeNumbers(parsed) === 0) return validate(parsed);
  if (largeNumbers === "string") {
    return validate(parsePlainJson(text.replace(STRING_OR_NUMBER, quoteLarge)));
  }

  const value = validate(parsed);
  let inexact: string | undefined;
  const zeroed = text.replace(STRING_OR_NUMBER, (token) => {
    if (!isInexact(token)) return token;
    inexact ??= token;
    return "0";
  });
  // Rounding is harmless in a property that the schema strips, such as Debezium's `ts_ns`.
  if (inexact === undefined || resultsIn(value, validate, zeroed)) return value;
  throw new RangeError(
    `The number ${inexact.slice(0, TOKEN_CHARACTERS_SHOWN_MAX)} is too large for JavaScript: ` +
      'read it as a string with the JSON codec\'s option { largeNumbers: "string" }',
  );
}
