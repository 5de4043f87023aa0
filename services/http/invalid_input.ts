/** Explains why input does not match a zod schema. Zod's own messages never reach users. */
import type { z } from "zod";

export interface InvalidInput {
  /** The path of the invalid field, or an empty string for the input as a whole. */
  readonly field: string;
  /** Names the field and what it accepts. It has no final period. */
  readonly message: string;
}

type Issue = z.core.$ZodIssue;

/** A message quotes at most this many characters of a value. */
const QUOTED_LENGTH_MAX = 60;

const EXPECTED = "Expected ";

const TYPES: Readonly<Record<string, string>> = {
  string: "a string",
  number: "a number",
  int: "an integer",
  boolean: "true or false",
  array: "an array",
  tuple: "an array",
  object: "an object",
  record: "an object",
  null: "null",
};

const FORMATS: Readonly<Record<string, string>> = {
  datetime: "an ISO 8601 time with a time zone, such as 2026-01-31T09:00:00Z",
  base64: "base64",
  url: "a URL",
};

function oneOf(values: readonly unknown[]): string {
  return values.length === 1 ? String(values[0]) : `one of ${values.join(", ")}`;
}

function describeBound(origin: string, relation: string, bound: number | bigint): string {
  if (origin !== "string" && origin !== "array") return `a number that is ${relation} ${bound}`;
  return `${relation} ${bound} ${origin === "string" ? "character" : "item"}${
    bound === 1 ? "" : "s"
  }`;
}

/** Applies only if the schema has no message for the issue. */
function expectation(issue: z.core.$ZodRawIssue): string {
  switch (issue.code) {
    case "invalid_type":
      return TYPES[issue.expected] ?? "another type";
    case "invalid_value":
      return oneOf(issue.values);
    case "too_small":
      return describeBound(issue.origin, issue.inclusive ? "at least" : "above", issue.minimum);
    case "too_big":
      return describeBound(issue.origin, issue.inclusive ? "at most" : "below", issue.maximum);
    case "not_multiple_of":
      return `a multiple of ${issue.divisor}`;
    case "invalid_format":
      return FORMATS[issue.format] ?? "the format that the API documentation shows";
    default:
      // A discriminated union lists its options.
      return Array.isArray(issue.options)
        ? oneOf(issue.options)
        : "a value that the API documentation lists";
  }
}

const depthOf = (issues: readonly Issue[]) => Math.max(...issues.map(({ path }) => path.length));

/** Resolves a union to the alternative that matched most closely, and a record to its invalid key. */
function innermost(issue: Issue): Issue {
  const nested = (inner: Issue) => innermost({ ...inner, path: [...issue.path, ...inner.path] });
  if (issue.code === "invalid_key") return nested(issue.issues[0]);
  if (issue.code !== "invalid_union" || issue.errors.length === 0) return issue;
  const [nearest] = issue.errors.toSorted((a, b) => depthOf(b) - depthOf(a) || a.length - b.length);
  if (depthOf(nearest) > 0) return nested(nearest[0]);
  const expected = new Set(issue.errors.map(([first]) => innermost(first).message));
  const options = [...expected].map((message) => message.replace(EXPECTED, ""));
  return { ...issue, message: EXPECTED + options.join(", or ") };
}

/** Omits a value whose length is invalid or that should be a string, because it may be a password. */
function describeValue(issue: Issue): string {
  const { input } = issue;
  if (input === undefined || !issue.message.startsWith(EXPECTED)) return "";
  // The input of a discriminated union is the object, not its discriminator.
  if (issue.code === "invalid_union" && issue.errors.length === 0) return "";
  if (issue.code === "too_big" || issue.code === "too_small") {
    return typeof input === "number" ? `; got ${input}` : "";
  }
  const wantsString = issue.code === "invalid_type" && issue.expected === "string";
  if (typeof input === "object" || wantsString) {
    const type = input === null ? "null" : Array.isArray(input) ? "array" : typeof input;
    return `; got ${type === "boolean" ? "a boolean" : TYPES[type]}`;
  }
  const isLong = typeof input === "string" && input.length > QUOTED_LENGTH_MAX;
  return `; got ${JSON.stringify(isLong ? `${input.slice(0, QUOTED_LENGTH_MAX)}…` : input)}`;
}

function describeUnknownField(schema: z.ZodType, { path }: Issue): string {
  if (path.length > 0 || !("shape" in schema)) {
    return "Unknown field; see /api/v1/docs for the valid fields";
  }
  const valid = Object.keys(schema.shape as object);
  return valid.length === 0
    ? "Unknown field; this operation accepts no fields"
    : `Unknown field; expected one of ${valid.join(", ")}`;
}

/**
 * Describes the first problem of input that `schema` has rejected. It parses again, because parsing
 * options would slow down valid requests.
 */
export function explainInvalid(schema: z.ZodType, input: unknown): InvalidInput {
  const { error } = schema.safeParse(input, {
    reportInput: true,
    error: (issue) => EXPECTED + expectation(issue),
  });
  const issue = innermost(error!.issues[0]);
  const isUnknown = issue.code === "unrecognized_keys";
  const field = (isUnknown ? [...issue.path, issue.keys[0]] : issue.path).map(String).join(".");
  const isMissing = issue.input === undefined && issue.message.startsWith(EXPECTED);
  const problem = isUnknown
    ? describeUnknownField(schema, issue)
    : isMissing
    ? "Required"
    : issue.message + describeValue(issue);
  return { field, message: field === "" ? problem : `${field}: ${problem}` };
}
