/**
 * One schema of draft 2020-12 that says the same as a schema of any draft with all that it refers to, so that
 * one validator does for all.
 */
import { type Draft, isModern } from "./dialect.ts";
import { baseOf, type SchemaDocuments, type Target } from "./documents.ts";
import { isArray, isObject, JsonNumber, type JsonObject, type JsonValue } from "./json_text.ts";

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

/** Formats that drafts before 2019 ask for; later ones take them as hints. */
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

/** As `JSON.parse` gives it. */
export function toPlain(value: JsonValue): unknown {
  if (value instanceof JsonNumber) return value.value;
  if (isArray(value)) return value.map(toPlain);
  if (!isObject(value)) return value;
  return Object.fromEntries([...value].map(([name, member]) => [name, toPlain(member)]));
}

type Schema = boolean | Record<string, unknown>;

class Writer {
  readonly #names = new Map<JsonValue, string>();
  readonly #waiting: { name: string; target: Target }[] = [];

  constructor(readonly documents: SchemaDocuments) {}

  write(): Schema {
    const { main } = this.documents;
    const definitions: Record<string, Schema> = {};
    const root = this.#refer({ raw: main.root, document: main, base: main.address });
    for (let next = this.#waiting.pop(); next !== undefined; next = this.#waiting.pop()) {
      definitions[next.name] = this.#schema(next.target);
    }
    return { ...root, $defs: definitions };
  }

  #refer(target: Target): { $ref: string } {
    let name = this.#names.get(target.raw);
    if (name === undefined || typeof target.raw === "boolean") {
      name = `s${this.#names.size}`;
      this.#names.set(typeof target.raw === "boolean" ? [target.raw] : target.raw, name);
      this.#waiting.push({ name, target });
    }
    return { $ref: `#/$defs/${name}` };
  }

  /**
   * A schema within another. Those with further ones become definitions, as the validator takes long to compile
   * large schemas in one piece.
   */
  #within(target: Target): Schema {
    const { raw } = target;
    const isSmall = !isObject(raw) || ![...raw.values()].some((value) => isObject(value));
    if (isSmall) return this.#schema(target);
    const reference = this.#refer(target);
    // What is missing is filled in by the schema around it.
    return raw.has("default") ? { ...reference, default: toPlain(raw.get("default")!) } : reference;
  }

  #schema({ raw, document, base }: Target): Schema {
    if (!isObject(raw)) return raw as boolean;
    const { draft } = document;
    const here = { document, base: baseOf(raw, { document, base }) };
    const written: Record<string, unknown> = {};
    const below = (value: JsonValue) => this.#within({ raw: value, ...here });
    for (const keyword of ["$ref", "$dynamicRef", "$recursiveRef"]) {
      const reference = raw.get(keyword);
      if (typeof reference !== "string" || keyword !== "$ref" && !isModern(draft)) continue;
      const found = this.documents.resolve(reference, { raw, ...here });
      if ("foreign" in found) continue; // Data that is a schema is not checked.
      const { $ref } = this.#refer(found);
      if (!isModern(draft)) return { $ref };
      if (written.$ref === undefined) written.$ref = $ref;
      else written.allOf = [{ $ref }];
    }
    for (const [keyword, value] of raw) {
      if (!hasKeyword(draft, keyword)) continue;
      if (PLAIN.includes(keyword)) written[keyword] = toPlain(value);
      else if (SCHEMAS.includes(keyword) && !isArray(value)) written[keyword] = below(value);
      else if (MAPS.includes(keyword)) written[keyword] = mapSchemas(value as JsonObject, below);
      else if (LISTS.includes(keyword)) {
        const schemas = (value as readonly JsonValue[]).map(below);
        written[keyword] = [...(written[keyword] as Schema[] | undefined ?? []), ...schemas];
      }
    }
    const format = raw.get("format");
    if (typeof format === "string" && formatsOf(draft).includes(format)) written.format = format;
    translate(raw, draft, written, below);
    return written;
  }
}

function mapSchemas(schemas: JsonObject, below: (value: JsonValue) => Schema) {
  return Object.fromEntries([...schemas].map(([name, value]) => [name, below(value)]));
}

/** What older drafts say in other words. */
function translate(
  raw: JsonObject,
  draft: Draft,
  written: Record<string, unknown>,
  below: (value: JsonValue) => Schema,
): void {
  const items = raw.get("items");
  if (isArray(items)) {
    if (items.length > 0) written.prefixItems = items.map(below);
    const rest = raw.get("additionalItems");
    if (rest !== undefined) written.items = below(rest);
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
  written.dependentSchemas = mapSchemas(schemas, below);
}

export function writePortable(documents: SchemaDocuments): Schema {
  return new Writer(documents).write();
}
