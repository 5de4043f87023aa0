/** JSON Schema drafts 4 to 2020-12, compatible with Confluent Schema Registry. */
import { isArray, isObject, type JsonNode } from "../../../../lib/text/json_tree.ts";
import { rejectDuplicateKeys } from "../duplicate_keys.ts";
import {
  type CompatibilityPolicy,
  type EncodeOptions,
  type Incompatibility,
  InvalidSchemaError,
  type ParsedSchema,
  type ParseSchema,
  SchemaDataError,
  type SchemaSource,
  type TaggedEntity,
} from "../parsed_schema.ts";
import { compareNodes, type Finding, TooComplexError } from "./compare/comparison.ts";
import { summaryOf } from "./compare/summaries.ts";
import { draftOf, isModern } from "./dialect.ts";
import { SchemaDocuments } from "./documents.ts";
import { jsonExample } from "./example.ts";
import { parseJson, writeJson } from "./json_text.ts";
import { type LoadedSchema, loadSchema } from "./load.ts";
import { Patterns, PatternStepsError } from "./patterns.ts";
import { changeTags, taggedEntities } from "./tags.ts";
import { createValidator, type Validate } from "./validation.ts";

/** Copies the members that the validator added to `plain` into `value`. */
function withDefaults(value: JsonNode, plain: unknown): JsonNode {
  if (isArray(value)) return value.map((each, i) => withDefaults(each, (plain as unknown[])[i]));
  if (!isObject(value)) return value;
  const members = Object.entries(plain as object).map(([name, member]) => {
    const written = value.get(name);
    const exact = written === undefined
      ? parseJson(JSON.stringify(member))
      : withDefaults(written, member);
    return [name, exact] as const;
  });
  return new Map([...value, ...members]);
}

class JsonSchema implements ParsedSchema {
  readonly type = "JSON";
  readonly canonical: string;
  readonly #documents: SchemaDocuments;
  readonly #patterns: Patterns;
  readonly #schema: LoadedSchema;
  /** Compiling is slow, so each validator is created on first use. */
  #validate: Validate | undefined;
  #validateWithDefaults: Validate | undefined;

  constructor(readonly source: SchemaSource) {
    this.#documents = new SchemaDocuments(source);
    this.#patterns = new Patterns(this.#documents.isStored);
    this.#schema = loadSchema(this.#documents, this.#patterns);
    this.canonical = writeJson(this.#documents.main.root);
  }

  normalized(): string {
    return writeJson(this.#documents.main.root, true);
  }

  formatted(): null {
    return null;
  }

  incompatibilities(
    writer: ParsedSchema,
    policy: CompatibilityPolicy = "STRICT",
  ): readonly Incompatibility[] {
    if (!(writer instanceof JsonSchema)) {
      throw new TypeError(`Cannot compare a ${writer.type} schema with a JSON Schema`);
    }
    try {
      return compareNodes(writer.#schema.root, this.#schema.root, policy).map(incompatibility);
    } catch (error) {
      if (!(error instanceof TooComplexError || error instanceof PatternStepsError)) throw error;
      const message = `the schemas cannot be compared: ${error.message}`;
      return [{ kind: "TOO_COMPLEX", path: "#/", message }];
    }
  }

  example(): string {
    return jsonExample(this.#schema.root);
  }

  recordName(): string | null {
    const { root } = this.#documents.main;
    const title = isObject(root) ? root.get("title") : undefined;
    return typeof title === "string" ? title : null;
  }

  checkTypes(): void {
    new JsonSchema({ ...this.source, isStored: false });
  }

  checkFields(): void {
    const { root } = this.#documents.main;
    const properties = isObject(root) ? root.get("properties") : undefined;
    const names = isObject(properties) ? [...properties.keys()] : [];
    const reserved = names.find((name) => name.startsWith("$$"));
    if (reserved === undefined) return;
    throw new InvalidSchemaError(
      `#/properties/${reserved}: Field names cannot start with $$ prefix`,
    );
  }

  hasField(name: string): boolean {
    const { root } = this.#documents.main;
    const properties = isObject(root) ? root.get("properties") : undefined;
    return isObject(properties) && properties.has(name);
  }

  tagged(): readonly TaggedEntity[] {
    return taggedEntities(this.#schema);
  }

  retagged(toAdd: readonly TaggedEntity[], toRemove: readonly TaggedEntity[]): string {
    const copy = new JsonSchema(this.source);
    changeTags(copy.#schema, toAdd, toRemove);
    return writeJson(copy.#documents.main.root);
  }

  toJson(payload: Uint8Array): string {
    // The data may predate the schema, so it is not validated.
    return writeJson(parseData(decode(payload)));
  }

  fromJson(json: string, { addDefaults = false }: EncodeOptions = {}): Uint8Array {
    const value = parseData(json);
    rejectDuplicateKeys(json);
    // Confluent adds defaults only for drafts 4 to 7.
    const adds = addDefaults && !isModern(draftOf(this.#documents.main.root));
    const text = (adds ? this.#validTextWithDefaults(value) : null) ?? this.#validText(value);
    return new TextEncoder().encode(text);
  }

  /** Throws `SchemaDataError`. */
  #validText(value: JsonNode): string {
    this.#validate ??= createValidator(this.#documents, this.#patterns, false);
    this.#validate(value);
    return writeJson(value);
  }

  /** Returns null if the value is not valid with defaults. It may still be valid without them. */
  #validTextWithDefaults(value: JsonNode): string | null {
    this.#validateWithDefaults ??= createValidator(this.#documents, this.#patterns, true);
    try {
      const filled = withDefaults(value, this.#validateWithDefaults(value));
      const text = writeJson(filled);
      // A default can violate a keyword that was checked before the default was added.
      return text === writeJson(value) ? text : this.#validText(filled);
    } catch (error) {
      if (error instanceof SchemaDataError) return null;
      throw error;
    }
  }
}

function decode(payload: Uint8Array): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(payload);
  } catch {
    throw new SchemaDataError("the data is not valid UTF-8");
  }
}

function parseData(text: string): JsonNode {
  try {
    return parseJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new SchemaDataError(`the data is not valid JSON: ${error.message}`);
  }
}

function incompatibility({ kind, path, description, cause }: Finding): Incompatibility {
  const causeSuffix = cause === undefined ? "" : `: '#/${cause.path}' ${cause.description}`;
  const location = `#/${path}`;
  const message = `${summaryOf(kind, location)}: '${location}' ${description}${causeSuffix}`;
  return { kind, path: location, message };
}

/** Throws `InvalidSchemaError`. */
export const parseJsonSchema: ParseSchema = (source) => new JsonSchema(source);
