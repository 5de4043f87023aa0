/**
 * Converts a schema of any draft and its references to one equivalent draft 2020-12 schema, so that
 * a single validator handles all drafts.
 */
import {
  isArray,
  isObject,
  type JsonNode,
  JsonNumber,
  type JsonObject,
} from "../../../../lib/text/json_tree.ts";
import { type Draft, isModern } from "./dialect.ts";
import { baseOf, type SchemaDocuments, type Target } from "./documents.ts";

const SCHEMAS = [
  "additionalProperties",
  "contains",
  "else",
  "if",
  "items",
  "not",
  "propertyNames",
  "then",
  "unevaluatedItems",
  "unevaluatedProperties",
];
const LISTS = ["allOf", "anyOf", "oneOf", "prefixItems"];
const MAPS = ["dependentSchemas", "patternProperties", "properties"];
const PLAIN = [
  "const",
  "default",
  "dependentRequired",
  "enum",
  "exclusiveMaximum",
  "exclusiveMinimum",
  "maxContains",
  "maxItems",
  "maxLength",
  "maxProperties",
  "maximum",
  "minContains",
  "minItems",
  "minLength",
  "minProperties",
  "minimum",
  "multipleOf",
  "pattern",
  "required",
  "type",
  "uniqueItems",
];
const SINCE_6 = ["const", "contains", "propertyNames"];
const SINCE_7 = ["else", "if", "then"];
const SINCE_2019 = [
  "dependentRequired",
  "dependentSchemas",
  "maxContains",
  "minContains",
  "prefixItems",
  "unevaluatedItems",
  "unevaluatedProperties",
];

/**
 * The formats that are validated before draft 2019-09. Later drafts treat formats as annotations.
 */
const FORMATS = {
  4: ["date-time", "email", "hostname", "ipv4", "ipv6", "uri"],
  6: ["json-pointer", "uri-reference", "uri-template"],
  7: ["date", "regex", "relative-json-pointer", "time"],
} as const;

function formatsOf(draft: Draft): readonly string[] {
  if (isModern(draft)) return [];
  if (draft === "4") return FORMATS[4];
  return [...FORMATS[4], ...FORMATS[6], ...draft === "7" ? FORMATS[7] : []];
}

function hasKeyword(draft: Draft, keyword: string): boolean {
  if (isModern(draft)) return true;
  return !SINCE_2019.includes(keyword) &&
    (draft !== "4" || !SINCE_6.includes(keyword)) && (draft === "7" || !SINCE_7.includes(keyword));
}

/** Converts to the representation that `JSON.parse` returns. `arrays` receives the source of each array. */
export function toPlain(value: JsonNode, arrays?: Map<unknown, JsonNode[]>): unknown {
  if (value instanceof JsonNumber) return value.value;
  if (isArray(value)) {
    const plain = value.map((each) => toPlain(each, arrays));
    arrays?.set(plain, value);
    return plain;
  }
  if (!isObject(value)) return value;
  return Object.fromEntries([...value].map(([name, member]) => [name, toPlain(member, arrays)]));
}

export type Schema = boolean | Record<string, unknown>;

export type PortableSchema = {
  readonly $ref: string;
  readonly $defs: Readonly<Record<string, Schema>>;
};

/** Every `$ref` in a portable schema is this prefix and the name of a definition. */
export const DEFINITION_PREFIX = "#/$defs/";

class Writer {
  readonly #names = new Map<JsonNode, string>();
  readonly #pending: { name: string; target: Target }[] = [];

  constructor(readonly documents: SchemaDocuments) {}

  write(): PortableSchema {
    const { main } = this.documents;
    const definitions: Record<string, Schema> = {};
    const root = this.#refer({ raw: main.root, document: main, base: main.uri });
    for (let next = this.#pending.pop(); next !== undefined; next = this.#pending.pop()) {
      definitions[next.name] = this.#schema(next.target);
    }
    return { ...root, $defs: definitions };
  }

  #refer(target: Target): { $ref: string } {
    let name = this.#names.get(target.raw);
    if (name === undefined || typeof target.raw === "boolean") {
      name = `s${this.#names.size}`;
      this.#names.set(typeof target.raw === "boolean" ? [target.raw] : target.raw, name);
      this.#pending.push({ name, target });
    }
    return { $ref: DEFINITION_PREFIX + name };
  }

  /**
   * Converts a subschema. One that has nested objects becomes a definition, because the validator
   * is slow to compile large schemas as a single unit.
   */
  #subschema(target: Target): Schema {
    const { raw } = target;
    const isSmall = !isObject(raw) || ![...raw.values()].some((value) => isObject(value));
    if (isSmall) return this.#schema(target);
    const reference = this.#refer(target);
    // The enclosing schema applies the default, so it must stay next to the reference.
    return raw.has("default") ? { ...reference, default: toPlain(raw.get("default")!) } : reference;
  }

  #schema({ raw, document, base }: Target): Schema {
    if (!isObject(raw)) return raw as boolean;
    const { draft } = document;
    const scope = { document, base: baseOf(raw, { document, base }) };
    const written: Record<string, unknown> = {};
    const convertChild = (value: JsonNode) => this.#subschema({ raw: value, ...scope });
    for (const keyword of ["$ref", "$dynamicRef", "$recursiveRef"]) {
      const reference = raw.get(keyword);
      if (typeof reference !== "string" || keyword !== "$ref" && !isModern(draft)) continue;
      const found = this.documents.resolve(reference, { raw, ...scope });
      // External schemas, such as meta-schemas, are not validated.
      if ("external" in found) continue;
      const { $ref } = this.#refer(found);
      if (!isModern(draft)) return { $ref };
      if (written.$ref === undefined) written.$ref = $ref;
      else written.allOf = [{ $ref }];
    }
    for (const [keyword, value] of raw) {
      if (!hasKeyword(draft, keyword)) continue;
      if (PLAIN.includes(keyword)) written[keyword] = toPlain(value);
      else if (SCHEMAS.includes(keyword) && !isArray(value)) written[keyword] = convertChild(value);
      else if (MAPS.includes(keyword)) {
        written[keyword] = mapSchemas(value as JsonObject, convertChild);
      } else if (LISTS.includes(keyword)) {
        const schemas = (value as readonly JsonNode[]).map(convertChild);
        written[keyword] = [...(written[keyword] as Schema[] | undefined ?? []), ...schemas];
      }
    }
    // The validator cannot compile an empty enum.
    if (Array.isArray(written.enum) && written.enum.length === 0) return false;
    const format = raw.get("format");
    if (typeof format === "string" && formatsOf(draft).includes(format)) written.format = format;
    translate(raw, draft, written, convertChild);
    return written;
  }
}

function mapSchemas(schemas: JsonObject, convertChild: (value: JsonNode) => Schema) {
  return Object.fromEntries([...schemas].map(([name, value]) => [name, convertChild(value)]));
}

/** Translates the keywords of older drafts to their 2020-12 equivalents. */
function translate(
  raw: JsonObject,
  draft: Draft,
  written: Record<string, unknown>,
  convertChild: (value: JsonNode) => Schema,
): void {
  const items = raw.get("items");
  if (isArray(items)) {
    if (items.length > 0) written.prefixItems = items.map(convertChild);
    const rest = raw.get("additionalItems");
    if (rest !== undefined) written.items = convertChild(rest);
  }
  if (draft === "4") {
    for (
      const [limit, exclusive] of [["minimum", "exclusiveMinimum"], ["maximum", "exclusiveMaximum"]]
    ) {
      if (written[exclusive] === true) written[exclusive] = written[limit];
      if (typeof written[exclusive] !== "number") delete written[exclusive];
    }
  }
  const dependencies = raw.get("dependencies");
  if (isModern(draft) || !isObject(dependencies)) return;
  const [names, schemas] = [true, false].map((isList) => {
    return new Map([...dependencies].filter(([, value]) => isArray(value) === isList));
  });
  written.dependentRequired = toPlain(names);
  written.dependentSchemas = mapSchemas(schemas, convertChild);
}

export function writePortable(documents: SchemaDocuments): PortableSchema {
  return new Writer(documents).write();
}
