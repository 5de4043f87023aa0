/** Reads and type-checks JSON Schema keywords. */
import {
  isArray,
  isObject,
  type JsonNode,
  JsonNumber,
  type JsonObject,
} from "../../../../lib/text/json_tree.ts";
import { InvalidSchemaError } from "../parsed_schema.ts";
import type { Limit } from "./model.ts";
import type { Patterns, TextPattern } from "./patterns.ts";

/** Longer numbers are not realistic limits, and would make the arithmetic slow. */
const LIMIT_CHARACTERS_MAX = 100;
const LIMIT_EXPONENT_MAX = 400;

function describe(value: JsonNode): string {
  if (value === null) return "null";
  if (isArray(value)) return "an array";
  if (isObject(value)) return "an object";
  if (value instanceof JsonNumber) return `the number ${value.text}`;
  return `the ${typeof value} ${JSON.stringify(value).slice(0, 100)}`;
}

export function throwInvalidKeyword(
  path: string,
  keyword: string,
  expected: string,
  found: JsonNode,
): never {
  throw new InvalidSchemaError(
    `${path}: ${JSON.stringify(keyword)} must be ${expected}, got ${describe(found)}`,
  );
}

/** Reads the schema object at `path`. */
export class KeywordReader {
  constructor(readonly raw: JsonObject, readonly path: string, readonly patterns: Patterns) {}

  has(...keywords: readonly string[]): boolean {
    return keywords.some((keyword) => this.raw.has(keyword));
  }

  get(keyword: string): JsonNode | undefined {
    return this.raw.get(keyword);
  }

  count(keyword: string): number | undefined {
    const value = this.get(keyword);
    if (value === undefined) return undefined;
    const number = value instanceof JsonNumber ? value.value : NaN;
    if (Number.isSafeInteger(number)) return number;
    return throwInvalidKeyword(this.path, keyword, "an integer", value);
  }

  limit(keyword: string): Limit | undefined {
    const value = this.get(keyword);
    if (value === undefined) return undefined;
    if (!(value instanceof JsonNumber)) {
      return throwInvalidKeyword(this.path, keyword, "a number", value);
    }
    const exponent = Number(value.text.split("E")[1] ?? 0);
    if (value.text.length > LIMIT_CHARACTERS_MAX || Math.abs(exponent) > LIMIT_EXPONENT_MAX) {
      throw new InvalidSchemaError(`${this.path}: ${keyword} has too many digits`);
    }
    return value;
  }

  boolean(keyword: string): boolean | undefined {
    const value = this.get(keyword);
    if (value === undefined || typeof value === "boolean") return value;
    return throwInvalidKeyword(this.path, keyword, "true or false", value);
  }

  string(keyword: string): string | undefined {
    const value = this.get(keyword);
    if (value === undefined || typeof value === "string") return value;
    return throwInvalidKeyword(this.path, keyword, "a string", value);
  }

  object(keyword: string): JsonObject {
    const value = this.get(keyword);
    if (value === undefined) return new Map();
    return isObject(value) ? value : throwInvalidKeyword(this.path, keyword, "an object", value);
  }

  array(keyword: string): readonly JsonNode[] {
    const value = this.get(keyword);
    if (value === undefined) return [];
    return isArray(value) ? value : throwInvalidKeyword(this.path, keyword, "an array", value);
  }

  compile(pattern: string): TextPattern {
    try {
      return this.patterns.get(pattern);
    } catch (error) {
      if (!(error instanceof InvalidSchemaError)) throw error;
      throw new InvalidSchemaError(`${this.path}: ${error.message}`);
    }
  }

  strings(keyword: string): ReadonlySet<string> {
    return stringSet(this.array(keyword), this.path, keyword);
  }
}

export function stringSet(
  values: readonly JsonNode[],
  path: string,
  keyword: string,
): ReadonlySet<string> {
  const strings = new Set<string>();
  for (const value of values) {
    if (typeof value !== "string") throwInvalidKeyword(path, keyword, "an array of strings", value);
    else strings.add(value);
  }
  return strings;
}
