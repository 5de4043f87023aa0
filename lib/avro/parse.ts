/**
 * Parses Avro schemas, with comments and forward references, like Avro for Java 1.12.
 *
 * It rejects only an invalid structure, because a consumer must read every schema that any registry
 * has stored. The registry's subclass also checks names, defaults and redefinitions.
 */
import {
  formatJson,
  integerOf,
  isArray,
  isObject,
  type JsonNode,
  JsonNumber,
  type JsonObject,
  JsonTreeParser,
  withoutComments,
} from "../text/json_tree.ts";
import {
  type Attributes,
  type AvroType,
  type EnumType,
  type Field,
  fullName,
  isPrimitive,
  type Name,
  type NamedAvroType,
  qualify,
  type RecordType,
  splitName,
  unionOf,
} from "./types.ts";

const FIXED_BYTES_MAX = 0x7fffffffn;

const TYPE_ATTRIBUTES = new Set(
  "doc fields items name namespace size symbols values type aliases".split(" "),
);
const ENUM_ATTRIBUTES = new Set([...TYPE_ATTRIBUTES, "default"]);
const FIELD_ATTRIBUTES = new Set("default doc name order type aliases".split(" "));
const ORDERS = ["ascending", "descending", "ignore"] as const;

export function excerpt(json: JsonNode): string {
  const text = formatJson(json);
  return text.length > 200 ? `${text.slice(0, 200)}...` : text;
}

export function textOf(json: JsonObject, name: string): string | null {
  const value = json.get(name);
  return typeof value === "string" ? value : null;
}

function attributesOf(json: JsonObject, known: ReadonlySet<string>): Attributes {
  return new Map([...json].filter(([name]) => !known.has(name)));
}

export class AvroParser {
  protected readonly types = new Map<string, NamedAvroType>();
  /** Placeholders for forward references, with the full names that they represent. */
  protected readonly placeholders = new Map<AvroType, string>();
  /** The types that contain no placeholders, so that each reference is visited only once. */
  private readonly complete = new Set<AvroType>();

  /** `invalid` creates the error to throw for an invalid schema. */
  constructor(private readonly invalid: (reason: string) => Error) {}

  /** `references` define the named types that the schema uses, dependencies first. */
  parse(text: string, references: readonly string[] = []): AvroType {
    for (const reference of references) this.parse(reference);
    try {
      const root = this.resolved(this.type(this.json(text), null, 0));
      this.resolvePlaceholders([root]);
      return root;
    } catch (error) {
      throw error instanceof SyntaxError ? this.invalid(`Invalid JSON: ${error.message}`) : error;
    }
  }

  protected json(text: string): JsonNode {
    return new JsonTreeParser(withoutComments(text)).parse();
  }

  protected fail(reason: string): never {
    throw this.invalid(reason);
  }

  private aliases(json: JsonObject): string[] {
    const aliases = json.get("aliases");
    if (aliases === undefined) return [];
    if (!isArray(aliases)) this.fail(`aliases not an array: ${excerpt(json)}`);
    return [...new Set(aliases)].map((alias) =>
      typeof alias === "string" ? alias : this.fail(`alias not a string: ${excerpt(alias)}`)
    );
  }

  protected type(json: JsonNode, namespace: string | null, depth: number): AvroType {
    if (typeof json === "string") return this.find(json, namespace);
    if (Array.isArray(json)) return this.union(json, namespace, depth + 1);
    if (!isObject(json)) {
      this.fail(`A schema must be a string, an array or an object: ${excerpt(json)}`);
    }
    const member = (name: string, missing: string) =>
      json.has(name)
        ? this.type(json.get(name)!, namespace, depth + 1)
        : this.fail(`${missing}: ${excerpt(json)}`);
    const type = textOf(json, "type");
    // JavaScript's Avro libraries accept a type that is wrapped in another object.
    if (type === null) return member("type", "No type");
    const attributes = attributesOf(json, TYPE_ATTRIBUTES);
    if (isPrimitive(type)) return { kind: type, attributes };
    switch (type) {
      case "record":
      case "error":
        return this.define(this.record(json, namespace, depth + 1, type === "error"));
      case "enum":
        return this.define(this.enumeration(json, namespace));
      case "fixed":
        return this.define(this.fixed(json, namespace));
      case "array":
        return { kind: type, items: member("items", "Array has no items type"), attributes };
      case "map":
        return { kind: type, values: member("values", "Map has no values type"), attributes };
      default:
        return this.find(type, namespace);
    }
  }

  private find(text: string, namespace: string | null): AvroType {
    if (isPrimitive(text)) return { kind: text, attributes: new Map() };
    const name = text.includes(".") ? text : qualify(text, namespace);
    const known = this.types.get(name) ?? this.types.get(text);
    if (known !== undefined) return known;
    // Only the name of a placeholder matters, and its alias, which is the name as it was written.
    const placeholder: AvroType = {
      kind: "fixed",
      ...this.named(new Map(), splitName(name, null)),
      aliases: [text],
      size: 0,
    };
    this.placeholders.set(placeholder, name);
    return placeholder;
  }

  protected union(json: JsonNode[], namespace: string | null, depth: number): AvroType {
    const branches = json.map((branch) => this.type(branch, namespace, depth));
    const names = new Set<string>();
    for (const branch of branches) {
      if (branch.kind === "union") {
        this.fail(`Nested union: ${excerpt(json)}`);
      }
      const name = fullName(branch);
      if (names.has(name)) this.fail(`Duplicate in union: ${name} in ${excerpt(json)}`);
      names.add(name);
    }
    return unionOf(branches);
  }

  private record(
    json: JsonObject,
    namespace: string | null,
    depth: number,
    isError: boolean,
  ): RecordType {
    const name = this.name(json, namespace);
    const listed = json.get("fields");
    if (!isArray(listed)) this.fail(`Record has no fields: ${excerpt(json)}`);
    const fields: Field[] = [];
    const names = new Set<string>();
    for (const each of listed) {
      const field = this.field(each, name.namespace, depth);
      if (names.has(field.name)) this.fail(`Duplicate field ${field.name} in record ${name.name}`);
      names.add(field.name);
      fields.push(field);
    }
    return { kind: "record", ...this.named(json, name), isError, fields };
  }

  protected field(json: JsonNode, namespace: string | null, depth: number): Field {
    if (!isObject(json)) this.fail(`A field must be an object: ${excerpt(json)}`);
    const name = textOf(json, "name");
    if (name === null) this.fail(`No field name: ${excerpt(json)}`);
    if (!json.has("type")) this.fail(`No field type: ${excerpt(json)}`);
    const type = this.type(json.get("type")!, namespace, depth);
    return {
      name,
      type,
      doc: textOf(json, "doc"),
      default: defaultOf(json, type),
      order: ORDERS.find((order) => order === textOf(json, "order")?.toLowerCase()) ?? "ascending",
      aliases: this.aliases(json),
      attributes: attributesOf(json, FIELD_ATTRIBUTES),
    };
  }

  protected enumeration(json: JsonObject, namespace: string | null): EnumType {
    const name = this.name(json, namespace);
    const listed = json.get("symbols");
    if (!isArray(listed)) this.fail(`Enum has no symbols: ${excerpt(json)}`);
    const symbols = new Set<string>();
    for (const symbol of listed) {
      if (typeof symbol !== "string") {
        this.fail(`An enum symbol must be a string: ${excerpt(symbol)}`);
      }
      if (symbols.has(symbol)) this.fail(`Duplicate enum symbol: ${symbol} in enum ${name.name}`);
      symbols.add(symbol);
    }
    const fallback = textOf(json, "default");
    return {
      kind: "enum",
      ...this.named(json, name),
      symbols: [...symbols],
      default: symbols.has(fallback!) ? fallback : null,
      attributes: attributesOf(json, ENUM_ATTRIBUTES),
    };
  }

  private fixed(json: JsonObject, namespace: string | null): NamedAvroType {
    const name = this.name(json, namespace);
    const size = integerOf(json.get("size"));
    if (size === undefined || size < 0n || size > FIXED_BYTES_MAX) {
      this.fail(
        `Invalid or no size: ${excerpt(json)} ("size" must be a non-negative 32-bit integer)`,
      );
    }
    return { kind: "fixed", ...this.named(json, name), size: Number(size) };
  }

  protected name(json: JsonObject, namespace: string | null): Name {
    const text = textOf(json, "name");
    if (text === null) this.fail(`No name in schema: ${excerpt(json)}`);
    return splitName(text, textOf(json, "namespace") ?? namespace);
  }

  private named(json: JsonObject, { name, namespace }: Name) {
    const aliases = this.aliases(json).map((alias) => {
      const split = splitName(alias, namespace);
      return qualify(split.name, split.namespace);
    });
    return {
      name,
      namespace,
      doc: textOf(json, "doc"),
      aliases,
      attributes: attributesOf(json, TYPE_ATTRIBUTES),
    };
  }

  protected define(type: NamedAvroType): NamedAvroType {
    this.types.set(fullName(type), type);
    return type;
  }

  protected resolved(type: AvroType): AvroType {
    const name = this.placeholders.get(type);
    if (name === undefined) return type;
    // Before Avro 1.12, a type in a namespace could refer to an enclosing record that has none.
    return this.types.get(name) ?? this.types.get((type as NamedAvroType).aliases[0]) ??
      this.fail(`Undefined schema: ${name}`);
  }

  /** Replaces the placeholders with the types that they represent. */
  private resolvePlaceholders(stack: AvroType[]): void {
    for (let type = stack.pop(); type !== undefined; type = stack.pop()) {
      if (this.complete.has(type)) continue;
      this.complete.add(type);
      if (type.kind === "array") stack.push(type.items = this.resolved(type.items));
      else if (type.kind === "map") stack.push(type.values = this.resolved(type.values));
      else if (type.kind === "union") {
        const { branches } = type;
        branches.forEach((branch, i) => stack.push(branches[i] = this.resolved(branch)));
      } else if (type.kind === "record") {
        for (const field of type.fields) stack.push(field.type = this.resolved(field.type));
      }
    }
  }
}

/** Like Java, this accepts the default of a float or a double as a string. */
function defaultOf(json: JsonObject, { kind }: AvroType): JsonNode | undefined {
  const value = json.get("default");
  if (typeof value !== "string" || (kind !== "float" && kind !== "double")) return value;
  const number = Number(value);
  if (value.trim() === "" || value === "+Infinity" || Number.isNaN(number)) return value;
  // JSON cannot represent infinity, so a value that overflows a double becomes a string.
  return Number.isFinite(number) ? new JsonNumber(String(number)) : String(number);
}
