/**
 * Reads JSON bodies as Confluent's proxy does: a text may be written as a number and the reverse, null is as
 * good as nothing, and a field that there is not is refused.
 */
import { numberOf } from "../../../lib/text/exact_json.ts";
import { badBody, unknownField } from "./errors.ts";

export type Json = Readonly<Record<string, unknown>>;

const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d(:?\d\d)?)$/i;

const INT32_MAX = 2 ** 31 - 1;

function isObject(value: unknown): value is Json {
  return typeof value === "object" && value !== null && !Array.isArray(value) &&
    numberOf(value) === null;
}

/** How a value is shown in a message, at most. */
const SHOWN_CHARS = 100;

export function shown(value: unknown): string {
  const text = JSON.stringify(value) ?? "nothing";
  return text.length > SHOWN_CHARS ? `${text.slice(0, SHOWN_CHARS)}…` : text;
}

/** The fields of an object. `where` says which one it is, for messages. */
export class Fields {
  private constructor(private readonly values: Json, private readonly where: string) {}

  /** Throws where the value is no object or has a field with another name. */
  static of(value: unknown, known: readonly string[], where = ""): Fields {
    if (!isObject(value)) {
      throw badBody(`${where || "The body"} must be a JSON object, not ${shown(value)}`);
    }
    for (const name of Object.keys(value)) {
      if (!known.includes(name)) throw unknownField(name);
    }
    return new Fields(value, where);
  }

  private path(name: string): string {
    return this.where === "" ? name : `${this.where}.${name}`;
  }

  private bad(name: string, wanted: string): Error {
    return badBody(`${this.path(name)} must be ${wanted}, not ${shown(this.values[name])}`);
  }

  /** The value as it came; undefined for null. */
  any(name: string): unknown {
    return this.values[name] ?? undefined;
  }

  /** Whether the field is there at all, if only as null. */
  has(name: string): boolean {
    return Object.hasOwn(this.values, name);
  }

  text(name: string): string | undefined {
    const value = this.any(name);
    if (value === undefined || typeof value === "string") return value;
    if (typeof value === "boolean") return String(value);
    if (numberOf(value) !== null) return JSON.stringify(value);
    throw this.bad(name, "a string");
  }

  /** A whole number of 32 bits. */
  integer(name: string): number | undefined {
    return this.whole(name, INT32_MAX);
  }

  /** An offset. */
  long(name: string): number | undefined {
    return this.whole(name, Number.MAX_SAFE_INTEGER);
  }

  private whole(name: string, max: number): number | undefined {
    const value = this.any(name);
    if (value === undefined || value === "") return undefined;
    const isText = typeof value === "string" && /^\s*[+-]?\d+\s*$/.test(value);
    const number = isText ? Number(value) : numberOf(value);
    if (number === null || Math.abs(number) > max) throw this.bad(name, "a whole number");
    return Math.trunc(number);
  }

  flag(name: string): boolean | undefined {
    const value = this.any(name);
    if (value === undefined || typeof value === "boolean") return value;
    if (value === "true" || value === "false") return value === "true";
    throw this.bad(name, "true or false");
  }

  /** ISO 8601 with a zone; a number is in seconds since 1970. Returns milliseconds. */
  time(name: string): number | undefined {
    const value = this.any(name);
    if (value === undefined) return undefined;
    const isNumber = typeof value === "string" && /^-?\d+(\.\d+)?$/.test(value);
    const seconds = isNumber ? Number(value) : numberOf(value);
    const isTime = typeof value === "string" && TIME.test(value);
    const milliseconds = seconds === null
      ? isTime ? Date.parse(value) : NaN
      : Math.round(seconds * 1000);
    if (Number.isSafeInteger(milliseconds)) return milliseconds;
    throw this.bad(name, "a time such as 2026-02-05T19:14:42Z");
  }

  /** One of some names, in capital letters. */
  oneOf<T extends string>(name: string, names: readonly T[]): T | undefined {
    const text = this.text(name);
    if (text === undefined) return undefined;
    const found = names.find((each) => each === text);
    if (found === undefined) throw this.bad(name, `one of ${names.join(", ")}`);
    return found;
  }

  list(name: string): readonly unknown[] | undefined {
    const value = this.any(name);
    if (value === undefined || Array.isArray(value)) return value;
    throw this.bad(name, "a list");
  }

  /** The objects of a list. */
  objects(name: string, known: readonly string[]): readonly Fields[] | undefined {
    return this.list(name)?.map((each, i) => Fields.of(each, known, `${this.path(name)}[${i}]`));
  }

  /** Throws where the field is missing or null. */
  required<T>(name: string, value: T | undefined): T {
    if (value === undefined) throw badBody(`${this.path(name)} is missing`);
    return value;
  }
}
