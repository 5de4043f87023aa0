/** Field defaults. Unlike in the JSON encoding, a union value is not wrapped in its branch name. */
import {
  doubleText,
  type ExactNumber,
  integerOf,
  isObject,
  type Json,
  numberText,
  shortestFloat,
} from "./json.ts";
import type { AvroType, Field } from "./types.ts";

const INT_MAX = 2n ** 31n;
const LONG_MAX = 2n ** 63n;

const NOT_FINITE = /^(NaN|[+-]?Infinity)$/;

function isWithin(value: bigint | undefined, max: bigint): boolean {
  return value !== undefined && value >= -max && value < max;
}

export function isValidDefault(type: AvroType, value: Json | undefined): boolean {
  if (value === undefined) return false;
  switch (type.kind) {
    case "null":
      return value === null;
    case "boolean":
      return typeof value === "boolean";
    case "int":
      return isWithin(integerOf(value), INT_MAX);
    case "long":
      return isWithin(integerOf(value), LONG_MAX);
    case "float":
    case "double":
      return numberText(value) !== undefined ||
        (typeof value === "string" && NOT_FINITE.test(value));
    case "string":
    case "bytes":
    case "enum":
    case "fixed":
      return typeof value === "string";
    case "array":
      return Array.isArray(value) && value.every((each) => isValidDefault(type.items, each));
    case "map":
      return isObject(value) &&
        Object.values(value).every((each) => isValidDefault(type.values, each));
    case "union":
      return type.branches.some((branch) => isValidDefault(branch, value));
    case "record":
      return isObject(value) &&
        type.fields.every((field) =>
          isValidDefault(
            field.type,
            Object.hasOwn(value, field.name) ? value[field.name] : field.default,
          )
        );
  }
}

/** Formats a number as a double: 1 becomes `1.0`. */
function decimal(value: number): ExactNumber | string {
  if (!Number.isFinite(value)) return String(value);
  return (JSON as unknown as { rawJSON(text: string): ExactNumber }).rawJSON(doubleText(value));
}

/**
 * Converts a default to the representation of its type. Returns undefined if it does not match the
 * type.
 */
export function typedDefault(type: AvroType, value: Json): Json | undefined {
  if (value === null) return null;
  if (type.kind === "union") {
    for (const branch of type.branches) {
      const typed = branch.kind === "null" ? undefined : typedDefault(branch, value);
      if (typed !== undefined) return typed;
    }
    return undefined;
  }
  const number = numberText(value);
  if (number !== undefined) {
    if (type.kind === "double") return decimal(Number(number));
    if (type.kind === "float") return decimal(shortestFloat(Math.fround(Number(number))));
    return (type.kind === "int" || type.kind === "long") && integerOf(value) !== undefined
      ? value
      : undefined;
  }
  if (Array.isArray(value)) {
    return type.kind === "array"
      ? value.map((each) => typedDefault(type.items, each) ?? null)
      : undefined;
  }
  if (isObject(value)) {
    const typeOf = (name: string) =>
      type.kind === "map"
        ? type.values
        : type.kind === "record"
        ? fieldOf(type.fields, name)?.type
        : undefined;
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => {
        const inner = typeOf(name);
        return [name, (inner === undefined ? each : typedDefault(inner, each)) ?? null];
      }),
    );
  }
  if (typeof value === "boolean") return value;
  return ["string", "bytes", "enum", "fixed", "float", "double"].includes(type.kind)
    ? value
    : undefined;
}

function fieldOf(fields: readonly Field[], name: string): Field | undefined {
  return fields.find((field) => field.name === name);
}
