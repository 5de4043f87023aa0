/** Validates an Avro schema like the specification and Avro for Java 1.12. Identical redefinitions are allowed. */
import { isValidDefault } from "../../../../lib/avro/defaults.ts";
import { AvroParser, excerpt, textOf } from "../../../../lib/avro/parse.ts";
import {
  type AvroType,
  type EnumType,
  type Field,
  fullName,
  isNamed,
  isPrimitive,
  type Name,
  type NamedAvroType,
  simpleName,
} from "../../../../lib/avro/types.ts";
import { writeType } from "../../../../lib/avro/write.ts";
import { type JsonNode, JsonNumber, type JsonObject } from "../../../../lib/text/json_tree.ts";
import { InvalidSchemaError, type SchemaSource } from "../parsed_schema.ts";
import { type Json, numberText, parseJson } from "./json.ts";

/** The maximum nesting depth of types. */
const DEPTH_MAX = 500;

const VALID_NAME = /^[A-Za-z_][A-Za-z0-9_]*$/;

export interface AvroTree {
  readonly root: AvroType;
  /** The full names of the referenced types, which the canonical form does not inline. */
  readonly referenced: ReadonlySet<string>;
  readonly hasFieldAliases: boolean;
}

/** Throws `InvalidSchemaError`. */
export function parseAvro({ text, references, isStored = false }: SchemaSource): AvroTree {
  const parser = new ValidatingParser(isStored);
  const referenced = new Set<string>();
  for (const reference of references) {
    try {
      referenced.add(fullName(parser.parse(reference.text)));
    } catch (error) {
      if (!(error instanceof InvalidSchemaError)) throw error;
      throw new InvalidSchemaError(`In the reference "${reference.name}": ${error.message}`);
    }
  }
  const root = parser.parse(text);
  return { root, referenced, hasFieldAliases: parser.hasFieldAliases };
}

/**
 * Like Confluent Schema Registry, this accepts any name in a stored or imported schema. Throws
 * `InvalidSchemaError`.
 */
function checkName(name: string, isStored: boolean): string {
  if (isStored || VALID_NAME.test(name)) return name;
  const problem = /^[A-Za-z_]/.test(name) ? "Illegal character in" : "Illegal initial character";
  throw new InvalidSchemaError(
    name === ""
      ? "Empty name"
      : `${problem}: ${name} (a name may contain only letters, digits and underscores, and ` +
        "must not start with a digit)",
  );
}

function treeOf(json: Json): JsonNode {
  const number = numberText(json);
  if (number !== undefined) return new JsonNumber(number);
  if (typeof json !== "object" || json === null) return json as JsonNode;
  if (Array.isArray(json)) return json.map(treeOf);
  return new Map(Object.entries(json).map(([name, member]) => [name, treeOf(member)]));
}

class ValidatingParser extends AvroParser {
  hasFieldAliases = false;
  /** The fields of the text that is being parsed. */
  private fields: Field[] = [];

  constructor(private readonly isStored: boolean) {
    super((reason) => new InvalidSchemaError(reason));
  }

  override parse(text: string): AvroType {
    this.fields = [];
    const root = super.parse(text);
    if (!this.isStored) { for (const field of this.fields) this.checkDefault(field); }
    return root;
  }

  /** Plain objects put integer keys first. Stored canonical text has that order, so IDs depend on it. */
  protected override json(text: string): JsonNode {
    return treeOf(parseJson(text));
  }

  protected override type(json: JsonNode, namespace: string | null, depth: number): AvroType {
    if (depth > DEPTH_MAX) this.fail(`Types are nested more than ${DEPTH_MAX} levels deep`);
    if (json instanceof Map && textOf(json, "type") === null) {
      this.fail(`No type: ${excerpt(json)} ("type" must be a string)`);
    }
    return super.type(json, namespace, depth);
  }

  protected override field(json: JsonObject, namespace: string | null, depth: number): Field {
    const field = super.field(json, namespace, depth);
    const { name, type, default: value } = field;
    checkName(name, this.isStored);
    const isFloating = type.kind === "float" || type.kind === "double";
    if (isFloating && typeof value === "string" && !isValidDefault(type, value)) {
      this.fail(`The default "${value}" is not a number`);
    }
    if (json.has("order") && textOf(json, "order")?.toLowerCase() !== field.order) {
      this.fail(`"order" must be ascending, descending or ignore: ${excerpt(json)}`);
    }
    this.fields.push(field);
    this.hasFieldAliases ||= field.aliases.length > 0;
    return field;
  }

  protected override enumeration(json: JsonObject, namespace: string | null): EnumType {
    const type = super.enumeration(json, namespace);
    for (const symbol of type.symbols) checkName(symbol, this.isStored);
    const given = textOf(json, "default");
    if (given === type.default) return type;
    this.fail(`The Enum Default: ${given} is not in the enum symbol set of ${type.name}`);
  }

  protected override name(json: JsonObject, namespace: string | null): Name {
    const name = super.name(json, namespace);
    checkName(name.name, this.isStored);
    if (name.namespace === null && isPrimitive(name.name)) {
      this.fail(`Schemas may not be named after primitives: ${name.name}`);
    }
    // Stored schemas may have namespaces that only older Avro versions accepted.
    if (!this.isStored) name.namespace?.split(".").forEach((part) => checkName(part, false));
    return name;
  }

  protected override define(type: NamedAvroType): NamedAvroType {
    for (const alias of type.aliases) checkName(simpleName(alias), this.isStored);
    const known = this.types.get(fullName(type));
    if (known === undefined) return super.define(type);
    if (this.equalityKey(known) === this.equalityKey(type)) return type;
    this.fail(`Can't redefine: ${fullName(type)}`);
  }

  /** Returns the same string for definitions that Avro considers equal. */
  private equalityKey(type: NamedAvroType): string {
    const known = new Set(this.placeholders.values());
    known.delete(fullName(type));
    return writeType(type, { known, form: "equality" });
  }

  protected override resolved(type: AvroType): AvroType {
    const name = this.placeholders.get(type);
    if (name === undefined) return type;
    return this.types.get(name) ?? this.fail(`Undefined schema: ${name}`);
  }

  private checkDefault({ name, type, default: value }: Field): void {
    if (value === undefined || isValidDefault(type, value)) return;
    const expected = isNamed(type)
      ? fullName(type)
      : writeType(type, { known: new Set(this.types.keys()) });
    this.fail(`Invalid default for field ${name}: ${excerpt(value)} not a ${expected}`);
  }
}
