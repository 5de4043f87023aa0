/** Field defaults. Unlike in the JSON encoding, a union value is not wrapped in its branch name. */
import { integerOf, isObject, type JsonNode, JsonNumber } from "../text/json_tree.ts";
import type { AvroType, Field } from "./types.ts";

const INT_MAX = 2n ** 31n;
const LONG_MAX = 2n ** 63n;

const NOT_FINITE = /^(NaN|[+-]?Infinity)$/;

function isWithin(value: bigint | undefined, max: bigint): boolean {
  return value !== undefined && value >= -max && value < max;
}

export function isValidDefault(type: AvroType, value: JsonNode | undefined): boolean {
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
      return value instanceof JsonNumber ||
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
        [...value.values()].every((each) => isValidDefault(type.values, each));
    case "union":
      return type.branches.some((branch) => isValidDefault(branch, value));
    case "record":
      return isObject(value) &&
        type.fields.every((field) =>
          isValidDefault(
            field.type,
            value.has(field.name) ? value.get(field.name) : field.default,
          )
        );
  }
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

/** Formats a number as a double: 1 becomes `1.0`. */
function decimal(value: number): JsonNode {
  return Number.isFinite(value) ? new JsonNumber(doubleText(value)) : String(value);
}

/**
 * Converts a default to the representation of its type. Returns undefined if it does not match the
 * type.
 */
export function typedDefault(type: AvroType, value: JsonNode): JsonNode | undefined {
  if (value === null) return null;
  if (type.kind === "union") {
    for (const branch of type.branches) {
      const typed = branch.kind === "null" ? undefined : typedDefault(branch, value);
      if (typed !== undefined) return typed;
    }
    return undefined;
  }
  if (value instanceof JsonNumber) {
    if (type.kind === "double") return decimal(value.value);
    if (type.kind === "float") return decimal(shortestFloat(Math.fround(value.value)));
    return (type.kind === "int" || type.kind === "long") && value.isInteger ? value : undefined;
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
    return new Map(
      [...value].map(([name, each]) => {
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
