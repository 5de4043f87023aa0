/** Expands the JSON payload of an outbox event into a struct with an inferred schema. */
import { LRUCache } from "lru-cache";
import { type JsonNode, JsonNumber } from "../../../lib/text/json_tree.ts";
import { nodeType, parseJson } from "../../converters/json/json_parser.ts";
import { typeName } from "../../data/check_value.ts";
import { DataError } from "../../data/errors.ts";
import {
  type Field,
  OPTIONAL_BYTES,
  OPTIONAL_STRING,
  type PrimitiveType,
  type Schema,
  type StructSchema,
} from "../../data/schema.ts";
import type { Struct, Value } from "../../data/value.ts";
import { checkedStruct, structSchema } from "../structs.ts";
import { adjustFieldName } from "./avro_names.ts";
import type { OutboxSettings } from "./outbox_config.ts";

const CACHED_SCHEMAS_MAX = 1024;
const CACHED_SCHEMA_CHARACTERS_MAX = 4 * 1024 * 1024;

type JsonMembers = ReadonlyMap<string, JsonNode>;

function numberType({ text, isInteger }: JsonNumber): PrimitiveType {
  if (!isInteger) return "float64";
  const integer = BigInt(text);
  if (BigInt.asIntN(32, integer) === integer) return "int32";
  if (BigInt.asIntN(64, integer) === integer) return "int64";
  throw new DataError("an integer is too large for int64");
}

/** Returns the Connect type of a node other than null. */
function typeOf(node: JsonNode): Schema["type"] {
  if (node instanceof JsonNumber) return numberType(node);
  return node instanceof Map ? "struct" : nodeType(node) as "array" | "boolean" | "string";
}

/** Debezium merges only the outermost objects of an array, and loses the fields of nested ones. */
function merge(left: Schema, right: Schema): Schema {
  if (left.type === "bytes") return right;
  if (left.type === "array" && right.type === "array") {
    return { ...left, items: merge(left.items, right.items) };
  }
  if (left.type !== "struct" || right.type !== "struct") return left;
  const fields = new Map(left.fields.map(({ name, schema }) => [name, schema]));
  for (const { name, schema } of right.fields) {
    const existing = fields.get(name);
    fields.set(name, existing === undefined ? schema : merge(existing, schema));
  }
  return {
    ...left,
    optional: left.optional && right.optional,
    fields: [...fields].map(([name, schema]) => ({ name, schema })),
  };
}

export class JsonExpander {
  /** Converters cache by the identity of a schema, so equal payloads must share one. */
  readonly #schemas = new LRUCache<string, StructSchema>({
    max: CACHED_SCHEMAS_MAX,
    maxSize: CACHED_SCHEMA_CHARACTERS_MAX,
    sizeCalculation: (_, text) => text.length,
  });

  constructor(private readonly settings: OutboxSettings) {}

  /** Throws `DataError` unless the payload is a JSON object that a schema can describe. */
  expand(payload: Value): Struct {
    if (typeof payload !== "string") {
      throw new DataError(`it is ${typeName(payload)}, not a string`);
    }
    if (!payload.startsWith("{")) throw new DataError("it does not start with '{'");
    const members = parseJson(payload) as JsonMembers;
    const inferred = this.#objectSchema(this.settings["table.field.event.payload"], members);
    const text = JSON.stringify(inferred);
    const schema = this.#schemas.get(text) ?? inferred;
    if (schema === inferred) this.#schemas.set(text, schema);
    return this.#struct(members, schema);
  }

  #adjusted(members: JsonMembers): JsonMembers {
    const mode = this.settings["field.name.adjustment.mode"];
    if (mode === "none") return members;
    const adjusted = new Map(
      [...members].map(([name, node]) => [adjustFieldName(name, mode), node]),
    );
    if (adjusted.size < members.size) throw new DataError("two fields have the same adjusted name");
    return adjusted;
  }

  /** Returns null if the node is omitted. A struct is named after its path. */
  #schema(path: string | null, node: JsonNode): Schema | null {
    if (node === null) {
      return this.settings["table.json.payload.null.behavior"] === "ignore" ? null : OPTIONAL_BYTES;
    }
    if (node instanceof Map) return this.#objectSchema(path, node);
    if (!Array.isArray(node)) return { type: typeOf(node) as PrimitiveType, optional: true };
    if (node.length > 0) {
      return { type: "array", optional: true, items: this.#itemSchema(path, node) };
    }
    if (this.settings["table.json.payload.empty.array.behavior"] === "ignore") return null;
    return { type: "array", optional: true, items: OPTIONAL_STRING };
  }

  #objectSchema(path: string | null, members: JsonMembers): StructSchema {
    const fields: Field[] = [];
    for (const [name, node] of this.#adjusted(members)) {
      const schema = this.#schema(path ? `${path}.${name}` : name, node);
      if (schema !== null) fields.push({ name, schema });
    }
    return structSchema(fields, { optional: true, ...(path !== null && { name: path }) });
  }

  #itemSchema(path: string | null, items: readonly JsonNode[]): Schema {
    const present = items.filter((item) => item !== null);
    if (new Set(present.map(typeOf)).size > 1) throw new DataError("an array has mixed types");
    const areObjects = present[0] instanceof Map;
    const schemas = (present.length > 0 ? present : [null])
      .map((item) => this.#schema(areObjects ? path : null, item));
    if (schemas[0] === null) throw new DataError("the element type of an array is unknown");
    const distinct = new Map(schemas.map((schema) => [JSON.stringify(schema), schema]));
    const merged = [...distinct.values()].filter((schema) => schema !== null).reduce(merge);
    // In Debezium, objects of different shapes merge into a required struct.
    return areObjects && distinct.size > 1 ? { ...merged, optional: false } : merged;
  }

  #struct(members: JsonMembers, schema: StructSchema): Struct {
    const adjusted = this.#adjusted(members);
    const values = schema.fields.map((field) =>
      this.#value(adjusted.get(field.name) ?? null, field.schema)
    );
    return checkedStruct(schema, values);
  }

  #value(node: JsonNode, schema: Schema): Value {
    if (node === null && schema.optional) return null;
    if (node === null || typeOf(node) !== schema.type) {
      throw new DataError("the elements of an array have conflicting types");
    }
    if (schema.type === "struct") return this.#struct(node as JsonMembers, schema);
    if (schema.type === "array") {
      return (node as JsonNode[]).map((item) => this.#value(item, schema.items));
    }
    if (!(node instanceof JsonNumber)) return node as boolean | string;
    if (schema.type === "int32") return Number(node.text) | 0;
    return schema.type === "int64" ? BigInt(node.text) : Number(node.text);
  }
}
