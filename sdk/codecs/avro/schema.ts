/** Maps Avro types and their defaults to JavaScript. The values of logical types have the underlying type. */
import { AvroParser, excerpt, textOf } from "../../../lib/avro/parse.ts";
import { type AvroType, type Field, fullName, type UnionType } from "../../../lib/avro/types.ts";
import {
  integerOf,
  isArray,
  isObject,
  type JsonNode,
  JsonNumber,
} from "../../../lib/text/json_tree.ts";

/** The maximum nesting of records. It is the same in both directions, so that whatever is read can be stored. */
export const DEPTH_MAX = 500;

const LONG_MAX = 2n ** 63n - 1n;
const TEMPORAL_TYPE = /^(?:date|(?:time|timestamp|local-timestamp)-(?:millis|micros|nanos))$/;

const JAVASCRIPT_TYPES: Readonly<Record<AvroType["kind"], string>> = {
  null: "null",
  boolean: "boolean",
  int: "number",
  long: "number",
  float: "number",
  double: "number",
  bytes: "bytes",
  fixed: "bytes",
  string: "string",
  enum: "string",
  array: "array",
  map: "object",
  record: "object",
  union: "union",
};

export const javaScriptTypeOf = (type: AvroType): string => JAVASCRIPT_TYPES[type.kind];

const invalid = (reason: string) => new TypeError(`Invalid Avro schema: ${reason}`);

/** `references` define the named types that the schema uses, dependencies first. Throws `TypeError`. */
export function parseAvroSchema(text: string, references: readonly string[] = []): AvroType {
  return new AvroParser(invalid).parse(text, references);
}

/** Whether two branches have the same JavaScript type. A value other than null is then `{ [fullName]: value }`. */
export function isWrappedUnion({ branches }: UnionType): boolean {
  const seen = new Set<string>();
  return branches.some((branch) => seen.size === seen.add(javaScriptTypeOf(branch)).size);
}

/** Returns the logical type that gives a number its meaning, such as `timestamp-millis` or `decimal with scale 2`. */
export function unitOf({ attributes }: AvroType): string | undefined {
  const name = textOf(attributes, "logicalType") ?? "";
  if (name !== "decimal") return TEMPORAL_TYPE.exec(name)?.[0];
  const scale = attributes.get("scale") ?? 0;
  return `decimal with scale ${scale instanceof JsonNumber ? scale.value : scale}`;
}

function longOf(json: JsonNode | undefined, number: number): number | bigint | undefined {
  if (Number.isSafeInteger(number)) return number;
  const exact = Math.abs(number) <= 2 ** 63 ? integerOf(json) : undefined;
  if (exact === undefined || BigInt.asIntN(64, exact) === exact) return exact;
  // The two limits are common defaults, and JavaScript has rounded them if the schema is an object.
  return exact > 0 ? LONG_MAX : -LONG_MAX - 1n;
}

/** Returns undefined if the JSON is not a value of the type. With `anyString`, every string is an enum or a fixed. */
function valueOf(type: AvroType, json: JsonNode | undefined, anyString: boolean): unknown {
  const inner = (type: AvroType, json: JsonNode | undefined) => valueOf(type, json, anyString);
  const when = (isValid: boolean, value: unknown = json) => isValid ? value : undefined;
  const number = json instanceof JsonNumber ? json.value : NaN;
  const isString = typeof json === "string";
  switch (type.kind) {
    case "null":
      return when(json === null);
    case "boolean":
      return when(typeof json === "boolean");
    case "string":
      return when(isString);
    case "int":
      return when((number | 0) === number, number);
    case "long":
      return longOf(json, number);
    case "float":
    case "double":
      if (isString) return when(/^(?:NaN|[+-]?Infinity)$/.test(json), Number(json));
      return when(json instanceof JsonNumber, number);
    case "enum":
      return when(isString && (anyString || type.symbols.includes(json)));
    case "bytes":
    case "fixed":
      if (!isString || type.kind === "fixed" && !anyString && json.length !== type.size) return;
      return Uint8Array.from(json, (character) => character.charCodeAt(0));
    case "array": {
      const items = isArray(json) ? json.map((item) => inner(type.items, item)) : undefined;
      return items?.includes(undefined) ? undefined : items;
    }
    case "map":
      if (!isObject(json)) return;
      return objectOf([...json].map(([key, item]) => [key, inner(type.values, item)]));
    case "record":
      if (!isObject(json)) return;
      return objectOf(type.fields.map(({ name, type, default: fallback }) => [
        name,
        inner(type, json.has(name) ? json.get(name) : fallback),
      ]));
    case "union":
      for (const branch of type.branches) {
        const value = inner(branch, json);
        if (value === undefined) continue;
        return isWrappedUnion(type) && value !== null ? { [fullName(branch)]: value } : value;
      }
  }
}

function objectOf(entries: readonly [string, unknown][]): object | undefined {
  return entries.some(([, value]) => value === undefined) ? undefined : Object.fromEntries(entries);
}

/** Returns undefined if the field has no usable default. Throws `TypeError` if it has an invalid one. */
export function defaultOf({ name, type, default: json }: Field): unknown {
  if (json === undefined) return undefined;
  const value = valueOf(type, json, false);
  // Java and the registry accept any string as the default of an enum or a fixed.
  if (value !== undefined || valueOf(type, json, true) !== undefined) return value;
  throw invalid(`${excerpt(json)} is not a valid default of the field "${name}"`);
}
