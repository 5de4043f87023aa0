/**
 * Parses Avro schemas. The values of logical types have the underlying type.
 *
 * `avsc` does not fit this codec: it misreads large negative longs, and trusts the item counts of corrupt data.
 * The registry and Connect have their own value models, JSON text and structs.
 */
import { isPlainObject } from "../json_text.ts";

const PRIMITIVES = [
  "null",
  "boolean",
  "int",
  "long",
  "float",
  "double",
  "bytes",
  "string",
] as const;
/** The same limit as in Java's JSON parser. */
const DEPTH_MAX = 1000;
const NAME = /^[A-Za-z_]\w*$/;
const TEMPORAL_TYPE = /^(?:date|(?:time|timestamp|local-timestamp)-(?:millis|micros|nanos))$/;

interface Scaled {
  /** The logical type that gives a number its meaning, such as `timestamp-millis` or `decimal with scale 2`. */
  readonly unit?: string;
}

interface Named {
  /** For a type, this is the full name. */
  readonly name: string;
  readonly aliases: readonly string[];
}

export interface AvroField extends Named {
  readonly type: AvroType;
  /** As in the schema's JSON; undefined if there is none. */
  readonly default: unknown;
}

export interface AvroRecord extends Named {
  readonly kind: "record";
  readonly fields: AvroField[];
}

export interface AvroEnum extends Named {
  readonly kind: "enum";
  readonly symbols: readonly string[];
  readonly default: string | undefined;
}

export interface AvroUnion {
  readonly kind: "union";
  readonly branches: readonly AvroType[];
  /** Whether two branches have the same JavaScript type. A value other than null is then `{ [branchName]: value }`. */
  readonly isWrapped: boolean;
}

export type AvroType =
  | Scaled & { readonly kind: typeof PRIMITIVES[number] }
  | { readonly kind: "array" | "map"; readonly items: AvroType }
  | Named & Scaled & { readonly kind: "fixed"; readonly size: number }
  | AvroRecord
  | AvroEnum
  | AvroUnion;

type Names = Map<string, AvroType>;
type Json = Record<string, unknown>;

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
export const branchName = (type: AvroType): string => "name" in type ? type.name : type.kind;
export const simpleName = (name: string): string => name.slice(name.lastIndexOf(".") + 1);

const invalid = (reason: string) => new TypeError(`Invalid Avro schema: ${reason}`);

const qualify = (name: string, namespace: string) =>
  name.includes(".") || namespace === "" ? name : `${namespace}.${name}`;

function listOf(json: Json, attribute: string): unknown[] {
  if (Array.isArray(json[attribute])) return json[attribute];
  throw invalid(`"${json.name}" requires the array "${attribute}"`);
}

function requireDistinct(what: string, names: readonly string[]): void {
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name)) throw invalid(`duplicate ${what} "${name}"`);
    seen.add(name);
  }
}

/** `String` would throw for an object with a member named `toString`. */
const textOf = (json: unknown): string =>
  typeof json === "object" ? JSON.stringify(json) : String(json);

function requireShallow(json: unknown, depth = 0): void {
  if (typeof json !== "object" || json === null) return;
  if (depth >= DEPTH_MAX) throw invalid(`it is nested more than ${DEPTH_MAX} levels deep`);
  for (const member of Object.values(json)) requireShallow(member, depth + 1);
}

const aliasesOf = (json: Json) =>
  json.aliases === undefined ? [] : listOf(json, "aliases").map(textOf);

function unitOf({ logicalType, scale = 0 }: Json): string | undefined {
  if (logicalType === "decimal") return `decimal with scale ${textOf(scale)}`;
  return TEMPORAL_TYPE.exec(textOf(logicalType))?.[0];
}

function parseField(json: unknown, namespace: string, names: Names): AvroField {
  if (!isPlainObject(json) || typeof json.name !== "string") throw invalid("a field has no name");
  const type = parseType(json.type, namespace, names);
  return { name: json.name, aliases: aliasesOf(json), type, default: json.default };
}

function parseNamed(json: Json, enclosing: string, names: Names): AvroType {
  if (typeof json.name !== "string" || !NAME.test(simpleName(json.name))) {
    throw invalid(`${JSON.stringify(json.name)} is not a valid name for a ${json.type}`);
  }
  const name = qualify(json.name, textOf(json.namespace ?? enclosing));
  const namespace = name.slice(0, Math.max(0, name.lastIndexOf(".")));
  const named = { name, aliases: aliasesOf(json) };
  const define = <T extends AvroType>(type: T): T => {
    names.set(name, type);
    return type;
  };
  if (json.type === "fixed") {
    const size = json.size as number;
    if (!Number.isInteger(size) || size < 0) throw invalid(`"${name}" requires a size`);
    return define({ kind: "fixed", ...named, size, unit: unitOf(json) });
  }
  if (json.type === "enum") {
    const symbols = listOf(json, "symbols").map(textOf);
    requireDistinct("symbol", symbols);
    const fallback = symbols.find((symbol) => symbol === json.default);
    return define({ kind: "enum", ...named, symbols, default: fallback });
  }
  // The fields may refer to the record itself.
  const record = define<AvroRecord>({ kind: "record", ...named, fields: [] });
  for (const field of listOf(json, "fields")) {
    record.fields.push(parseField(field, namespace, names));
  }
  requireDistinct("field", record.fields.map((field) => field.name));
  return record;
}

function parseUnion(json: unknown[], namespace: string, names: Names): AvroUnion {
  const branches = json.map((branch) => parseType(branch, namespace, names));
  if (branches.some(({ kind }) => kind === "union")) throw invalid("a union contains a union");
  requireDistinct("union branch", branches.map(branchName));
  const isWrapped = new Set(branches.map(javaScriptTypeOf)).size < branches.length;
  return { kind: "union", branches, isWrapped };
}

function parseType(json: unknown, namespace: string, names: Names): AvroType {
  if (Array.isArray(json)) return parseUnion(json, namespace, names);
  if (typeof json === "string") {
    const kind = PRIMITIVES.find((primitive) => primitive === json);
    const type = kind ? { kind } : names.get(qualify(json, namespace)) ?? names.get(json);
    if (type === undefined) throw invalid(`unknown type "${json}"`);
    return type;
  }
  if (!isPlainObject(json)) throw invalid(`expected a type, but got ${JSON.stringify(json)}`);
  switch (json.type) {
    case "array":
      return { kind: "array", items: parseType(json.items, namespace, names) };
    case "map":
      return { kind: "map", items: parseType(json.values, namespace, names) };
    case "record":
    case "error":
    case "enum":
    case "fixed":
      return parseNamed(json, namespace, names);
    default: {
      const kind = PRIMITIVES.find((primitive) => primitive === json.type);
      return kind ? { kind, unit: unitOf(json) } : parseType(json.type, namespace, names);
    }
  }
}

/** `references` define the named types that the schema uses, dependencies first. Throws `TypeError`. */
export function parseAvroSchema(text: string, references: readonly string[] = []): AvroType {
  const names: Names = new Map();
  const parse = (source: string) => {
    try {
      const json = JSON.parse(source);
      requireShallow(json);
      return parseType(json, "", names);
    } catch (error) {
      throw error instanceof SyntaxError ? invalid(error.message) : error;
    }
  };
  references.forEach(parse);
  return parse(text);
}
