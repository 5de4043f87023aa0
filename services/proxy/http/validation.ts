/**
 * Zod types for request bodies, as lenient as Confluent's proxy: strings and numbers convert to
 * each other, and null means absent. Objects are strict, because Confluent rejects unknown fields.
 *
 * Each type's error message is the noun phrase that completes "FIELD must be ...".
 */
import { z } from "zod";
import { isExactNumber, numberOf } from "../../../lib/text/exact_json.ts";
import { badBody, HttpError, unknownField } from "./errors.ts";

const ISO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d(:?\d\d)?)$/i;

const INT32_MAX = 2 ** 31 - 1;

/** The maximum length of a value that an error message quotes. */
const QUOTED_CHARS_MAX = 100;

const OBJECT = "a JSON object";

type Path = readonly PropertyKey[];

/** A conversion, followed by a check of its result. */
type Lenient<T extends z.ZodType> = z.ZodPipe<z.core.$ZodTransform, T>;

function lenient<T extends z.ZodType>(convert: (value: unknown) => unknown, type: T): Lenient<T> {
  return z.preprocess(
    (value) => value === null || value === undefined ? undefined : convert(value),
    type,
  );
}

function toText(value: unknown): unknown {
  const isScalar = typeof value === "boolean" || numberOf(value) !== null;
  return isScalar ? JSON.stringify(value) : value;
}

function integer(max: number): Lenient<z.ZodNumber> {
  const convert = (value: unknown): number | undefined => {
    if (value === "") return undefined;
    const isDigits = typeof value === "string" && /^\s*[+-]?\d+\s*$/.test(value);
    const number = isDigits ? Number(value) : numberOf(value);
    return number === null || Math.abs(number) > max ? NaN : Math.trunc(number);
  };
  return lenient(convert, z.number("an integer").meta({ type: "integer" }));
}

function toMilliseconds(value: unknown): number {
  const isNumeric = typeof value === "string" && /^-?\d+(\.\d+)?$/.test(value);
  const seconds = isNumeric ? Number(value) : numberOf(value);
  if (seconds === null) {
    return typeof value === "string" && ISO_TIME.test(value) ? Date.parse(value) : NaN;
  }
  const milliseconds = Math.round(seconds * 1000);
  return Number.isSafeInteger(milliseconds) ? milliseconds : NaN;
}

export const STRING = lenient(toText, z.string("a string"));
export const INT32 = integer(INT32_MAX);
export const INT64 = integer(Number.MAX_SAFE_INTEGER);
export const BOOLEAN = lenient(
  (value) => value === "true" || value === "false" ? value === "true" : value,
  z.boolean("true or false"),
);

/** Parses ISO 8601 with a time zone, or Unix time in seconds, to Unix time in milliseconds. */
export const TIMESTAMP = lenient(
  toMilliseconds,
  z.number("a time such as 2026-02-05T19:14:42Z").meta({ type: "string" }),
);

export function enumOf<const T extends readonly string[]>(names: T) {
  const error = ({ input }: { readonly input?: unknown }): string =>
    typeof input === "string" ? `one of ${names.join(", ")}` : "a string";
  return lenient(toText, z.enum(names, { error }));
}

export function arrayOf<T extends z.ZodType>(item: T): Lenient<z.ZodArray<T>> {
  return lenient((value) => value, z.array(item, "an array"));
}

export function mapOf<T extends z.ZodType>(values: T): z.ZodRecord<z.ZodString, T> {
  return z.record(z.string(), values, OBJECT);
}

export function objectOf<T extends z.ZodRawShape>(shape: T): z.ZodObject<T, z.core.$strict> {
  return z.strictObject(shape, OBJECT);
}

/** Unlike zod's `.optional()`, this also accepts values that convert to absent, such as null. */
export function optional<T extends z.ZodType>(
  type: Lenient<T>,
): z.ZodOptional<Lenient<z.ZodOptional<T>>> {
  return z.pipe(type.in, type.out.optional()).optional();
}

/** An optional field that is documented as `jsonSchema`, but that its handler checks or ignores. */
export function unchecked(jsonSchema: z.GlobalMeta): z.ZodOptional<z.ZodUnknown> {
  return z.unknown().meta(jsonSchema).optional();
}

/** A callback for `superRefine()`, for a constraint that has its own status or error code. */
export function constraint<T>(
  check: (value: T) => HttpError | null,
): (value: T, context: z.RefinementCtx<T>) => void {
  return (value, context) => {
    const error = check(value);
    if (error !== null) context.addIssue({ code: "custom", params: { error } });
  };
}

/** Formats a value for an error message. */
export function formatValue(value: unknown): string {
  const text = JSON.stringify(value) ?? "nothing";
  return text.length > QUOTED_CHARS_MAX ? `${text.slice(0, QUOTED_CHARS_MAX)}…` : text;
}

/** Formats a path such as `records[0].key`. */
function fieldName(path: Path): string {
  const parts = path.map((key) => typeof key === "number" ? `[${key}]` : `.${String(key)}`);
  return parts.join("").slice(1) || "The body";
}

/** Zod lists an object's unknown fields last, but they take precedence over errors inside it. */
function firstIssue(issues: readonly z.core.$ZodIssue[]): z.core.$ZodIssue {
  const [first] = issues;
  return issues.findLast(({ code, path }) =>
    code === "unrecognized_keys" && path.every((key, i) => key === first.path[i])
  ) ?? first;
}

function toHttpError(issue: z.core.$ZodIssue, input: unknown, base: Path): HttpError {
  if (issue.code === "custom" && issue.params?.error instanceof HttpError) {
    return issue.params.error;
  }
  const path = [...base];
  let value = input;
  for (const key of issue.path) {
    if (isExactNumber(value)) break;
    value = (value as Record<PropertyKey, unknown>)[key];
    path.push(key);
  }
  const mustBe = (expected: string): HttpError =>
    badBody(`${fieldName(path)} must be ${expected}, not ${formatValue(value)}`);
  // `parseExactJson` represents some numbers as objects, so zod has looked for fields in them.
  if (path.length < base.length + issue.path.length) return mustBe(OBJECT);
  if (issue.code === "unrecognized_keys") {
    return isExactNumber(value) ? mustBe(OBJECT) : unknownField(issue.keys[0]);
  }
  const isMissing = issue.input === undefined && typeof path.at(-1) === "string";
  return isMissing ? badBody(`${fieldName(path)} is missing`) : mustBe(issue.message);
}

/**
 * Validates a body, or the part of a body at `path`. Throws an `HttpError` for the first problem.
 */
export function validate<T extends z.ZodType>(
  schema: T,
  input: unknown,
  path: Path = [],
): z.output<T> {
  const result = schema.safeParse(input);
  if (result.success) return result.data;
  // Parsing options slow down every call, so only invalid input pays for `reportInput`.
  const { issues } = schema.safeParse(input, { reportInput: true }).error!;
  throw toHttpError(firstIssue(issues), input, path);
}
