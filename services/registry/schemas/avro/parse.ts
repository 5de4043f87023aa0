/**
 * Parses an Avro schema, and validates it like the specification and Avro for Java 1.12. Forward
 * references and identical redefinitions are allowed.
 */
import { InvalidSchemaError, type SchemaSource } from "../parsed_schema.ts";
import { isValidDefault } from "./defaults.ts";
import { integerOf, isObject, type Json, type JsonObject, parseJson, writeJson } from "./json.ts";
import { checkName, type Name, splitName } from "./names.ts";
import {
  type Attributes,
  type AvroType,
  type EnumType,
  type Field,
  fullName,
  isNamed,
  isPrimitive,
  type NamedAvroType,
  qualify,
  type RecordType,
} from "./types.ts";
import { writeType } from "./write.ts";

/** The maximum nesting depth of types. */
const DEPTH_MAX = 500;

const FIXED_BYTES_MAX = 0x7fffffffn;

const TYPE_ATTRIBUTES = new Set(
  "doc fields items name namespace size symbols values type aliases".split(" "),
);
const ENUM_ATTRIBUTES = new Set([...TYPE_ATTRIBUTES, "default"]);
const FIELD_ATTRIBUTES = new Set("default doc name order type aliases".split(" "));
const ORDERS = ["ascending", "descending", "ignore"] as const;

export interface AvroTree {
  readonly root: AvroType;
  /** The full names of the referenced types, which the canonical form does not inline. */
  readonly referenced: ReadonlySet<string>;
  readonly hasFieldAliases: boolean;
}

/** Throws `InvalidSchemaError`. */
export function parseAvro({ text, references, isStored = false }: SchemaSource): AvroTree {
  const reader = new SchemaReader(isStored);
  const referenced = new Set<string>();
  for (const reference of references) {
    try {
      referenced.add(fullName(reader.read(reference.text)));
    } catch (error) {
      if (!(error instanceof InvalidSchemaError)) throw error;
      throw new InvalidSchemaError(`In the reference "${reference.name}": ${error.message}`);
    }
  }
  const root = reader.read(text);
  return { root, referenced, hasFieldAliases: reader.hasFieldAliases };
}

function fail(message: string): never {
  throw new InvalidSchemaError(message);
}

function excerpt(json: Json): string {
  const text = writeJson(json);
  return text.length > 200 ? `${text.slice(0, 200)}...` : text;
}

function textOf(json: JsonObject, name: string): string | null {
  const value = json[name];
  return typeof value === "string" ? value : null;
}

function attributesOf(json: JsonObject, known: ReadonlySet<string>): Attributes {
  return Object.entries(json).filter(([name]) => !known.has(name));
}

function aliasesOf(json: JsonObject): string[] {
  const { aliases } = json;
  if (aliases === undefined) return [];
  if (!Array.isArray(aliases)) fail(`aliases not an array: ${excerpt(json)}`);
  for (const alias of aliases) {
    if (typeof alias !== "string") fail(`alias not a string: ${excerpt(alias)}`);
  }
  return [...new Set<string>(aliases)];
}

class SchemaReader {
  hasFieldAliases = false;
  private readonly types = new Map<string, NamedAvroType>();
  /** Placeholders for forward references, with the names that they represent. */
  private readonly placeholders = new Map<AvroType, string>();
  /** The fields and named types of the text that is being read. */
  private fields: Field[] = [];
  private defined: NamedAvroType[] = [];
  /** The types that contain no placeholders, so that each reference is visited only once. */
  private readonly complete = new Set<AvroType>();

  constructor(private readonly isStored: boolean) {}

  read(text: string): AvroType {
    let json: Json;
    try {
      json = parseJson(text);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      fail(`Invalid JSON: ${error.message}`);
    }
    this.fields = [];
    this.defined = [];
    const root = this.type(json, null, 0);
    const resolved = this.resolved(root);
    this.resolvePlaceholders([resolved, ...this.defined]);
    if (!this.isStored) { for (const field of this.fields) this.checkDefault(field); }
    return resolved;
  }

  private type(json: Json, namespace: string | null, depth: number): AvroType {
    if (depth > DEPTH_MAX) fail(`Types are nested more than ${DEPTH_MAX} levels deep`);
    if (typeof json === "string") return this.find(json, namespace);
    if (Array.isArray(json)) return this.union(json, namespace, depth + 1);
    if (!isObject(json)) fail(`A schema must be a string, an array or an object: ${excerpt(json)}`);
    const type = textOf(json, "type");
    if (type === null) fail(`No type: ${excerpt(json)} ("type" must be a string)`);
    if (isPrimitive(type)) return { kind: type, attributes: attributesOf(json, TYPE_ATTRIBUTES) };
    switch (type) {
      case "record":
      case "error":
        return this.define(this.record(json, namespace, depth + 1, type === "error"));
      case "enum":
        return this.define(this.enumeration(json, namespace));
      case "fixed":
        return this.define(this.fixed(json, namespace));
      case "array": {
        if (json.items === undefined) fail(`Array has no items type: ${excerpt(json)}`);
        const items = this.type(json.items, namespace, depth + 1);
        return { kind: "array", items, attributes: attributesOf(json, TYPE_ATTRIBUTES) };
      }
      case "map": {
        if (json.values === undefined) fail(`Map has no values type: ${excerpt(json)}`);
        const values = this.type(json.values, namespace, depth + 1);
        return { kind: "map", values, attributes: attributesOf(json, TYPE_ATTRIBUTES) };
      }
      default:
        return this.find(type, namespace);
    }
  }

  private find(text: string, namespace: string | null): AvroType {
    if (isPrimitive(text)) return { kind: text, attributes: [] };
    const name = text.includes(".") ? text : qualify(text, namespace);
    const known = this.types.get(name) ?? this.types.get(text);
    if (known !== undefined) return known;
    const placeholder: RecordType = {
      kind: "record",
      ...splitName(name, null),
      doc: null,
      aliases: [],
      attributes: [],
      isError: false,
      fields: [],
    };
    this.placeholders.set(placeholder, name);
    return placeholder;
  }

  private union(json: readonly Json[], namespace: string | null, depth: number): AvroType {
    const branches = json.map((branch) => this.type(branch, namespace, depth));
    const names = new Set<string>();
    for (const branch of branches) {
      if (branch.kind === "union") {
        fail(`Nested union: ${excerpt(json)}`);
      }
      const name = fullName(branch);
      if (names.has(name)) fail(`Duplicate in union: ${name} in ${excerpt(json)}`);
      names.add(name);
    }
    return { kind: "union", branches };
  }

  private record(
    json: JsonObject,
    namespace: string | null,
    depth: number,
    isError: boolean,
  ): RecordType {
    const name = this.name(json, namespace);
    if (!Array.isArray(json.fields)) fail(`Record has no fields: ${excerpt(json)}`);
    const fields: Field[] = [];
    const names = new Set<string>();
    for (const each of json.fields) {
      const field = this.field(each, name.namespace, depth);
      if (names.has(field.name)) fail(`Duplicate field ${field.name} in record ${name.name}`);
      names.add(field.name);
      fields.push(field);
    }
    const attributes = attributesOf(json, TYPE_ATTRIBUTES);
    return { kind: "record", ...this.named(json, name), isError, fields, attributes };
  }

  private field(json: Json, namespace: string | null, depth: number): Field {
    if (!isObject(json)) fail(`A field must be an object: ${excerpt(json)}`);
    const name = textOf(json, "name");
    if (name === null) fail(`No field name: ${excerpt(json)}`);
    if (json.type === undefined) fail(`No field type: ${excerpt(json)}`);
    checkName(name, this.isStored);
    const type = this.type(json.type, namespace, depth);
    const field: Field = {
      name,
      type,
      doc: textOf(json, "doc"),
      default: defaultOf(json, type),
      order: orderOf(json),
      aliases: aliasesOf(json),
      attributes: attributesOf(json, FIELD_ATTRIBUTES),
    };
    this.fields.push(field);
    this.hasFieldAliases ||= field.aliases.length > 0;
    return field;
  }

  private enumeration(json: JsonObject, namespace: string | null): EnumType {
    const name = this.name(json, namespace);
    if (!Array.isArray(json.symbols)) fail(`Enum has no symbols: ${excerpt(json)}`);
    const symbols = new Set<string>();
    for (const symbol of json.symbols) {
      if (typeof symbol !== "string") fail(`An enum symbol must be a string: ${excerpt(symbol)}`);
      if (symbols.has(symbol)) fail(`Duplicate enum symbol: ${symbol} in enum ${name.name}`);
      symbols.add(checkName(symbol, this.isStored));
    }
    const defaultSymbol = textOf(json, "default");
    if (defaultSymbol !== null && !symbols.has(defaultSymbol)) {
      fail(`The Enum Default: ${defaultSymbol} is not in the enum symbol set of ${name.name}`);
    }
    return {
      kind: "enum",
      ...this.named(json, name),
      symbols: [...symbols],
      default: defaultSymbol,
      attributes: attributesOf(json, ENUM_ATTRIBUTES),
    };
  }

  private fixed(json: JsonObject, namespace: string | null): NamedAvroType {
    const name = this.name(json, namespace);
    const size = integerOf(json.size);
    if (size === undefined || size < 0n || size > FIXED_BYTES_MAX) {
      fail(`Invalid or no size: ${excerpt(json)} ("size" must be a non-negative 32-bit integer)`);
    }
    const attributes = attributesOf(json, TYPE_ATTRIBUTES);
    return { kind: "fixed", ...this.named(json, name), size: Number(size), attributes };
  }

  private name(json: JsonObject, namespace: string | null): Name {
    const text = textOf(json, "name");
    if (text === null) fail(`No name in schema: ${excerpt(json)}`);
    const name = splitName(text, textOf(json, "namespace") ?? namespace);
    checkName(name.name, this.isStored);
    if (name.namespace === null && isPrimitive(name.name)) {
      fail(`Schemas may not be named after primitives: ${name.name}`);
    }
    // Stored schemas may have namespaces that only older Avro versions accepted.
    if (!this.isStored) name.namespace?.split(".").forEach((part) => checkName(part, false));
    return name;
  }

  private named(json: JsonObject, { name, namespace }: Name) {
    const aliases = aliasesOf(json).map((alias) => {
      const split = splitName(alias, namespace);
      checkName(split.name, this.isStored);
      return qualify(split.name, split.namespace);
    });
    return { name, namespace, doc: textOf(json, "doc"), aliases };
  }

  private define(type: NamedAvroType): NamedAvroType {
    const name = fullName(type);
    const known = this.types.get(name);
    if (known === undefined) {
      this.types.set(name, type);
      this.defined.push(type);
    } else if (this.equalityKey(known) !== this.equalityKey(type)) fail(`Can't redefine: ${name}`);
    return type;
  }

  /** Returns the same string for definitions that Avro considers equal. */
  private equalityKey(type: NamedAvroType): string {
    const known = new Set(this.placeholders.values());
    known.delete(fullName(type));
    return writeType(type, { known, form: "equality" });
  }

  private resolved(type: AvroType): AvroType {
    const name = this.placeholders.get(type);
    if (name === undefined) return type;
    return this.types.get(name) ?? fail(`Undefined schema: ${name}`);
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

  private checkDefault({ name, type, default: value }: Field): void {
    if (value === undefined || isValidDefault(type, value)) return;
    const expected = isNamed(type)
      ? fullName(type)
      : writeType(type, { known: new Set(this.types.keys()) });
    fail(`Invalid default for field ${name}: ${excerpt(value)} not a ${expected}`);
  }
}

function defaultOf(json: JsonObject, type: AvroType): Json | undefined {
  const value = json.default;
  if (typeof value !== "string" || (type.kind !== "float" && type.kind !== "double")) return value;
  if (value === "NaN" || /^[+-]?Infinity$/.test(value)) return value;
  const number = Number(value);
  if (value.trim() === "" || Number.isNaN(number)) fail(`The default "${value}" is not a number`);
  // JSON cannot represent infinity, so a value that overflows a double becomes a string.
  return Number.isFinite(number) ? JSON.parse(String(number)) as number : String(number);
}

function orderOf(json: JsonObject): Field["order"] {
  if (json.order === undefined) return "ascending";
  const order = ORDERS.find((each) => each === textOf(json, "order")?.toLowerCase());
  return order ?? fail(`"order" must be ascending, descending or ignore: ${excerpt(json)}`);
}
