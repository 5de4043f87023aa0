/** Builds the node graph of a JSON Schema, and resolves all of its references. */
import {
  isArray,
  isObject,
  type JsonNode,
  type JsonObject,
} from "../../../../lib/text/json_tree.ts";
import { InvalidSchemaError } from "../parsed_schema.ts";
import { idKeyword, isModern } from "./dialect.ts";
import { baseOf, type SchemaDocuments, type Target } from "./documents.ts";
import { valueKey } from "./identities.ts";
import type { PlainNode, ReferenceNode, SchemaNode } from "./model.ts";
import type { Patterns } from "./patterns.ts";
import { KeywordReader, throwInvalidKeyword } from "./reader.ts";
import { type ReadChild, readTyped, TYPED_KEYWORDS, type TypedKind } from "./typed.ts";

const CRITERIA = ["allOf", "anyOf", "oneOf"] as const;
const TYPES: Readonly<Record<string, TypedKind | "boolean" | "null">> = {
  string: "string",
  integer: "number",
  number: "number",
  boolean: "boolean",
  null: "null",
  array: "array",
  object: "object",
};

/** The document that is being read, and the base URI for its references. */
type Scope = Omit<Target, "raw">;

class Loader {
  readonly #targets = new Map<JsonNode, SchemaNode>();
  readonly #pending: { reference: ReferenceNode; reader: KeywordReader; scope: Scope }[] = [];

  constructor(readonly documents: SchemaDocuments, readonly patterns: Patterns) {}

  load(target: Target, path: string): SchemaNode {
    const node = this.#target(target, path);
    // Resolve references iteratively, because a long chain would overflow the stack.
    for (let next = this.#pending.pop(); next !== undefined; next = this.#pending.pop()) {
      const { reference, reader, scope } = next;
      const text = reader.string("$ref") ?? reader.string("$dynamicRef") ??
        reader.string("$recursiveRef")!;
      let found;
      try {
        found = this.documents.resolve(text, { raw: reader.raw, ...scope });
      } catch (error) {
        if (!(error instanceof InvalidSchemaError)) throw error;
        throw new InvalidSchemaError(`${reader.path}: ${error.message}`);
      }
      // External schemas are opaque, so they always compare as equal.
      reference.target = "external" in found
        ? this.#plain("conditional", reader.raw)
        : this.#target(found, text);
    }
    return node;
  }

  #target(target: Target, path: string): SchemaNode {
    const cached = this.#targets.get(target.raw);
    if (cached !== undefined && typeof target.raw !== "boolean") return cached;
    const node = this.#read(target.raw, path, target);
    this.#targets.set(target.raw, node);
    return node;
  }

  /** `part` distinguishes the nodes that are built from the same schema object. */
  #common(raw: JsonNode, part = "") {
    const schema = isObject(raw) ? raw : undefined;
    return {
      source: [part, raw] as const,
      hasDefault: schema?.has("default") ?? false,
      isConnectBytes: schema?.get("connect.type") === "bytes",
    };
  }

  #plain(kind: PlainNode["kind"], raw: JsonNode): PlainNode {
    return { kind, ...this.#common(raw, kind) };
  }

  #read(raw: JsonNode, path: string, scope: Scope): SchemaNode {
    if (typeof raw === "boolean") return this.#plain(raw ? "any" : "never", raw);
    if (!isObject(raw)) {
      throw new InvalidSchemaError(`${path}: a schema must be an object, true or false`);
    }
    const reader = new KeywordReader(raw, path, this.patterns);
    const { draft } = scope.document;
    for (const keyword of ["title", "description", idKeyword(draft)]) reader.string(keyword);
    if (draft !== "4" && draft !== "6") {
      for (const keyword of ["readOnly", "writeOnly"]) reader.boolean(keyword);
    }
    if (isModern(draft)) reader.string("format");
    const parts = this.#readParts(reader, { ...scope, base: baseOf(raw, scope) });
    if (parts.length === 0) return this.#plain("any", raw);
    if (parts.length === 1) return parts[0];
    return { kind: "combined", criterion: "allOf", parts, ...this.#common(raw) };
  }

  #readParts(reader: KeywordReader, scope: Scope): SchemaNode[] {
    const { raw, path } = reader;
    const { draft } = scope.document;
    const parts: SchemaNode[] = [];
    const readChild: ReadChild = (value, step) => this.#read(value, `${path}/${step}`, scope);
    if (reader.has("$ref") || isModern(draft) && reader.has("$dynamicRef", "$recursiveRef")) {
      const reference: ReferenceNode = {
        kind: "reference",
        ...this.#common(raw, "$ref"),
        hasDefault: false,
      };
      this.#pending.push({ reference, reader, scope });
      if (!isModern(draft)) return [reference];
      parts.push(reference);
    }
    if (reader.has("enum")) {
      const values = new Map(reader.array("enum").map((value) => [valueKey(value), value]));
      parts.push({
        kind: "enum",
        values,
        ...this.#common(raw, "enum"),
      });
    }
    for (const criterion of CRITERIA) {
      if (!reader.has(criterion)) continue;
      const alternatives = reader.array(criterion);
      parts.push({
        kind: "combined",
        criterion,
        parts: alternatives.map((each, i) => readChild(each, `${criterion}/${i}`)),
        ...this.#common(raw, criterion),
      });
    }
    if (reader.has("not")) {
      parts.push({
        kind: "not",
        not: readChild(reader.get("not")!, "not"),
        ...this.#common(raw, "not"),
      });
    }
    if (draft !== "4" && reader.has("const")) {
      const value = valueKey(reader.get("const")!);
      parts.push({ kind: "const", value, ...this.#common(raw, "const") });
    }
    this.#readTypes(reader, scope, parts, readChild);
    if (draft !== "4" && draft !== "6" && reader.has("if", "then", "else")) {
      for (const keyword of ["if", "then", "else"]) {
        if (reader.has(keyword)) readChild(reader.get(keyword)!, keyword);
      }
      parts.push(this.#plain("conditional", raw));
    }
    if (isModern(draft)) this.#readDefinitions(reader, readChild);
    return parts;
  }

  /** Reads the types that `type` lists, and those that other keywords imply. */
  #readTypes(reader: KeywordReader, scope: Scope, parts: SchemaNode[], readChild: ReadChild): void {
    const { raw, path } = reader;
    const { draft } = scope.document;
    const declared = new Set<string>();
    const readType = (name: JsonNode): SchemaNode => {
      const kind = typeof name === "string" && Object.hasOwn(TYPES, name) ? TYPES[name] : undefined;
      if (kind === undefined) {
        return throwInvalidKeyword(path, "type", `one of ${Object.keys(TYPES).join(", ")}`, name);
      }
      declared.add(kind);
      if (kind === "boolean" || kind === "null") return this.#plain(kind, raw);
      const node = readTyped(kind, reader, draft, readChild, this.#common(raw, name as string));
      return node.kind === "number" ? { ...node, isInteger: name === "integer" } : node;
    };
    const type = reader.get("type");
    if (isArray(type)) {
      const types = [...new Set(type)].map(readType);
      const common = this.#common(raw, "type");
      parts.push({ kind: "combined", criterion: "anyOf", parts: types, ...common });
    } else if (type !== undefined) parts.push(readType(type));
    for (const kind of ["array", "object", "number", "string"] as const) {
      const keywords = TYPED_KEYWORDS[kind](draft).filter((keyword) => {
        // Since draft 2019-09, an empty `properties` or `patternProperties` is the same as none.
        const value = reader.get(keyword);
        return !isModern(draft) || !/^(?:patternP|p)roperties$/.test(keyword) || !isObject(value) ||
          value.size > 0;
      });
      if (declared.has(kind) || !reader.has(...keywords)) continue;
      parts.push(readTyped(kind, reader, draft, readChild, this.#common(raw, kind)));
    }
  }

  /** Definitions must be valid schemas even if they are never referenced. */
  #readDefinitions(reader: KeywordReader, readChild: ReadChild): void {
    const definitions: JsonObject = reader.object("$defs");
    for (const [name, definition] of definitions) {
      if (!this.#targets.has(definition)) {
        this.#targets.set(definition, readChild(definition, `$defs/${name}`));
      }
    }
  }
}

export interface LoadedSchema {
  readonly root: SchemaNode;
  /**
   * Loads a definition that may not have been referenced. Returns null if it is not a valid schema.
   */
  read(definition: JsonNode): SchemaNode | null;
}

/** Throws `InvalidSchemaError`. */
export function loadSchema(documents: SchemaDocuments, patterns: Patterns): LoadedSchema {
  const loader = new Loader(documents, patterns);
  const { root, uri } = documents.main;
  const read = (raw: JsonNode, path: string) => {
    return loader.load({ raw, document: documents.main, base: uri }, path);
  };
  return {
    root: read(root, "#"),
    read(definition) {
      try {
        return read(definition, "#");
      } catch (error) {
        if (error instanceof InvalidSchemaError) return null;
        throw error;
      }
    },
  };
}
