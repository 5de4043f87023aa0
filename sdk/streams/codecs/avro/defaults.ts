/** Converts the defaults in an Avro schema to values. */
import { isPlainObject } from "../json_text.ts";
import { type AvroField, type AvroType, branchName } from "./schema.ts";

const LONG_MAX = 2n ** 63n - 1n;

/** Returns undefined if the JSON is not a valid default of the type. */
function valueOf(type: AvroType, json: unknown): unknown {
  const when = (isValid: boolean) => isValid ? json : undefined;
  switch (type.kind) {
    case "null":
      return when(json === null);
    case "boolean":
      return when(typeof json === "boolean");
    case "string":
      return when(typeof json === "string");
    case "int":
      return when(typeof json === "number" && (json | 0) === json);
    case "long":
      // The parser rounds larger integers. Only the two limits, which are common defaults, can be recognized.
      if (json === 2 ** 63) return LONG_MAX;
      return json === -(2 ** 63) ? -LONG_MAX - 1n : when(Number.isSafeInteger(json));
    case "float":
    case "double":
      return /^(?:NaN|-?Infinity)$/.test(String(json))
        ? Number(json)
        : when(typeof json === "number");
    case "enum":
      return when(type.symbols.includes(json as string));
    case "bytes":
    case "fixed":
      if (typeof json !== "string" || type.kind === "fixed" && json.length !== type.size) return;
      return Uint8Array.from(json, (character) => character.charCodeAt(0));
    case "array": {
      const items = Array.isArray(json) ? json.map((item) => valueOf(type.items, item)) : undefined;
      return items?.includes(undefined) ? undefined : items;
    }
    case "map":
      if (!isPlainObject(json)) return;
      return objectOf(Object.entries(json).map(([key, item]) => [key, valueOf(type.items, item)]));
    case "record":
      if (!isPlainObject(json)) return;
      return objectOf(type.fields.map(({ name, type, default: fallback }) => [
        name,
        valueOf(type, Object.hasOwn(json, name) ? json[name] : fallback),
      ]));
    case "union":
      for (const branch of type.branches) {
        const value = valueOf(branch, json);
        if (value === undefined) continue;
        return type.isWrapped && value !== null ? { [branchName(branch)]: value } : value;
      }
  }
}

function objectOf(entries: readonly [string, unknown][]): object | undefined {
  return entries.some(([, value]) => value === undefined) ? undefined : Object.fromEntries(entries);
}

/** Returns undefined if the field has no default. Throws `TypeError` if it has an invalid one. */
export function defaultOf(field: AvroField): unknown {
  if (field.default === undefined) return undefined;
  const value = valueOf(field.type, field.default);
  if (value !== undefined) return value;
  throw new TypeError(
    `Invalid Avro schema: ${JSON.stringify(field.default)} is not a valid default of the field ` +
      `"${field.name}", or not a safe integer`,
  );
}
