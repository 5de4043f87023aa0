/** Parses Avro schemas, and formats them as Java's `Schema.toString` does. */
import { DataError } from "../../data/errors.ts";
import { type JsonNode, JsonNumber, parseJson } from "../json/json_parser.ts";
import {
  type AvroField,
  type AvroRecord,
  type AvroType,
  isNamed,
  type NamedType,
  namespaceOf,
  PRIMITIVES,
  simpleName,
  unionOf,
} from "./avro_type.ts";

type Members = ReadonlyMap<string, JsonNode>;

const TYPE_ATTRIBUTES = "type name namespace doc aliases fields symbols default size items values"
  .split(" ");
const FIELD_ATTRIBUTES = ["name", "type", "doc", "default", "order", "aliases"];

const invalid = (reason: string) => new DataError(`invalid Avro schema: ${reason}`);
const primitiveOf = (name: JsonNode | undefined) => PRIMITIVES.find((kind) => kind === name);

function textOf(node: Members, name: string): string | undefined {
  const value = node.get(name);
  return typeof value === "string" ? value : undefined;
}

function listOf(node: Members, name: string): JsonNode[] {
  const value = node.get(name);
  if (!Array.isArray(value)) throw invalid(`"${name}" must be an array`);
  return value;
}

function propertiesOf(node: Members, attributes: readonly string[]): Map<string, JsonNode> {
  return new Map(node.entries().filter(([name]) => !attributes.includes(name)));
}

class SchemaParser {
  private readonly named = new Map<string, NamedType>();

  type(node: JsonNode | undefined, namespace: string): AvroType {
    if (Array.isArray(node)) return unionOf(node.map((member) => this.type(member, namespace)));
    const members: Members = node instanceof Map ? node : new Map([["type", node ?? null]]);
    const kind = members.get("type");
    if (typeof kind !== "string") throw invalid("a type is missing");
    const properties = propertiesOf(members, TYPE_ATTRIBUTES);
    const primitive = primitiveOf(kind);
    if (primitive !== undefined) return { kind: primitive, properties };
    if (node instanceof Map && (kind === "array" || kind === "map")) {
      const items = this.type(node.get(kind === "array" ? "items" : "values"), namespace);
      return { kind, items, properties };
    }
    if (node instanceof Map && ["record", "error", "enum", "fixed"].includes(kind)) {
      return this.define(kind, node, namespace);
    }
    const found = this.named.get(`${namespace}.${kind}`) ?? this.named.get(kind);
    if (found === undefined) throw invalid(`the type ${kind} is not defined`);
    return found;
  }

  private define(kind: string, node: Members, enclosing: string): NamedType {
    const given = textOf(node, "name");
    if (given === undefined) throw invalid(`a type of kind ${kind} has no name`);
    const namespace = textOf(node, "namespace") ?? enclosing;
    const name = given.includes(".") || namespace === "" ? given : `${namespace}.${given}`;
    const common = {
      name,
      doc: textOf(node, "doc"),
      properties: propertiesOf(node, TYPE_ATTRIBUTES),
    };
    let type: NamedType;
    if (kind === "enum") {
      const symbols = listOf(node, "symbols").map(String);
      type = { kind, ...common, symbols, default: textOf(node, "default") };
    } else if (kind === "fixed") {
      const size = node.get("size");
      if (!(size instanceof JsonNumber) || !/^\d{1,7}$/.test(size.text)) {
        throw invalid(`${name} has no valid size`);
      }
      type = { kind, ...common, size: Number(size.text) };
    } else type = { kind: "record", ...common, fields: [] };
    this.named.set(name, type);
    if (type.kind !== "record") return type;
    for (const field of listOf(node, "fields")) type.fields.push(this.field(field, type));
    return type;
  }

  private field(node: JsonNode, record: AvroRecord): AvroField {
    const name = node instanceof Map ? textOf(node, "name") : undefined;
    if (!(node instanceof Map) || name === undefined) {
      throw invalid(`a field of ${record.name} has no name`);
    }
    return {
      name,
      type: this.type(node.get("type"), namespaceOf(record.name)),
      doc: textOf(node, "doc"),
      default: node.get("default"),
      aliases: node.has("aliases") ? listOf(node, "aliases") : [],
      properties: propertiesOf(node, FIELD_ATTRIBUTES),
    };
  }
}

/** `references` are the schemas that define the names that it uses, dependencies first. Throws `DataError`. */
export function parseAvroSchema(text: string, references: readonly string[] = []): AvroType {
  const parser = new SchemaParser();
  for (const reference of references) parser.type(parseJson(reference), "");
  return parser.type(parseJson(text), "");
}

function formatJson(node: JsonNode): string {
  if (node instanceof JsonNumber) return node.text;
  if (Array.isArray(node)) return `[${node.map(formatJson).join(",")}]`;
  if (node instanceof Map) {
    const members = [...node].map(([name, value]) => `${formatJson(name)}:${formatJson(value)}`);
    return `{${members.join(",")}}`;
  }
  // Jackson writes hexadecimal digits in uppercase.
  return JSON.stringify(node).replace(
    /\\(?:u(....)|.)/g,
    (escape, hex) => hex === undefined ? escape : `\\u${hex.toUpperCase()}`,
  );
}

function objectOf(attributes: Record<string, JsonNode | undefined>, properties: Members): JsonNode {
  const defined = Object.entries(attributes).filter(([, value]) => value !== undefined);
  return new Map([...defined as [string, JsonNode][], ...properties]);
}

/** Only the first use of a name defines it. */
function toJson(type: AvroType, enclosing: string, defined: Set<string>): JsonNode {
  const { kind, properties } = type;
  if (type.kind === "union") {
    return type.members.map((member) => toJson(member, enclosing, defined));
  }
  if (type.kind === "array" || type.kind === "map") {
    const items = toJson(type.items, enclosing, defined);
    return objectOf({ type: kind, [kind === "array" ? "items" : "values"]: items }, properties);
  }
  if (!isNamed(type)) return properties.size === 0 ? kind : objectOf({ type: kind }, properties);
  const [namespace, name] = [namespaceOf(type.name), simpleName(type.name)];
  if (defined.has(type.name)) {
    const isKeyword = primitiveOf(name) || /^(record|enum|array|map|union|fixed)$/.test(name);
    return namespace === enclosing && !isKeyword ? name : type.name;
  }
  defined.add(type.name);
  const fieldToJson = (field: AvroField) =>
    objectOf({
      name: field.name,
      type: toJson(field.type, namespace, defined),
      doc: field.doc,
      default: field.default,
    }, field.properties);
  return objectOf({
    type: kind,
    name,
    namespace: namespace === enclosing ? undefined : namespace,
    doc: type.doc,
    ...type.kind === "record" && { fields: type.fields.map(fieldToJson) },
    ...type.kind === "enum" && { symbols: [...type.symbols], default: type.default },
    ...type.kind === "fixed" && { size: new JsonNumber(String(type.size), true) },
  }, properties);
}

export function formatAvroSchema(type: AvroType): string {
  return formatJson(toJson(type, "", new Set()));
}
