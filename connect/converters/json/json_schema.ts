/** Reads the `schema` member of JsonConverter's envelope. */
import { type JsonNode, JsonNumber } from "../../../lib/text/json_tree.ts";
import { DataError } from "../../data/errors.ts";
import type { Field, PrimitiveType, Schema, SchemaMetadata } from "../../data/schema.ts";
import { compileReader } from "./json_values.ts";

type JsonMembers = ReadonlyMap<string, JsonNode>;

/** Bounds the recursion of everything that walks a schema. */
const SCHEMA_DEPTH_MAX = 100;

const PRIMITIVES = new Map<JsonNode, PrimitiveType>([
  ...(["boolean", "int8", "int16", "int32", "int64", "bytes", "string"] as const)
    .map((type) => [type, type] as const),
  ["float", "float32"],
  ["double", "float64"],
]);

function readMetadata(node: JsonMembers): SchemaMetadata {
  const [name, version, doc, parameters] = ["name", "version", "doc", "parameters"]
    .map((member) => node.get(member));
  const hasParameters = parameters instanceof Map && parameters.size > 0;
  if (hasParameters && parameters.values().some((value) => typeof value !== "string")) {
    throw new DataError("Schema parameters must have string values.");
  }
  return {
    optional: node.get("optional") === true,
    ...typeof name === "string" && { name },
    ...version instanceof JsonNumber && version.isInteger && { version: Number(version.text) | 0 },
    ...typeof doc === "string" && { doc },
    ...hasParameters && { parameters: parameters as Map<string, string> },
  };
}

function readFields(nodes: JsonNode | undefined, read: (node: JsonNode) => Schema): Field[] {
  if (!Array.isArray(nodes)) {
    throw new DataError('Struct schema\'s "fields" argument is not an array.');
  }
  const names = new Set<string>();
  return nodes.map((node) => {
    const name = node instanceof Map ? node.get("field") : null;
    if (typeof name !== "string") {
      throw new DataError("Struct schema's field name not specified properly");
    }
    if (names.has(name)) throw new DataError(`Struct schema has the field "${name}" twice`);
    names.add(name);
    return { name, schema: read(node) };
  });
}

function readType(node: JsonMembers, read: (node: JsonNode) => Schema): Schema {
  const type = node.get("type")!;
  const metadata = readMetadata(node);
  const child = (member: string) => {
    const found = node.get(member) ?? null;
    if (found === null) throw new DataError(`Schema of type ${type} must contain '${member}'`);
    return read(found);
  };
  if (type === "array") return { type, ...metadata, items: child("items") };
  if (type === "map") return { type, ...metadata, keys: child("keys"), values: child("values") };
  if (type === "struct") return { type, ...metadata, fields: readFields(node.get("fields"), read) };
  const primitive = PRIMITIVES.get(type);
  if (primitive === undefined) throw new DataError(`Unknown schema type: ${type}`);
  return { type: primitive, ...metadata };
}

/** Throws `DataError`. */
export function readSchema(node: JsonNode, usesDefaults: boolean, depth = 0): Schema {
  if (!(node instanceof Map) || typeof node.get("type") !== "string") {
    throw new DataError("Schema must contain 'type' field");
  }
  if (depth > SCHEMA_DEPTH_MAX) {
    throw new DataError(`the schema is nested more than ${SCHEMA_DEPTH_MAX} deep`);
  }
  const schema = readType(node, (child) => readSchema(child, usesDefaults, depth + 1));
  const defaultNode = node.get("default") ?? null;
  if (defaultNode === null) return schema;
  // A struct's default refers to its own schema, so the schema is completed in place.
  return Object.assign(schema, { defaultValue: compileReader(schema, usesDefaults)(defaultNode) });
}
