/**
 * Resolves `$ref`: within a document, to another document by URI, or to a schema reference by name.
 */
import { isArray, isObject, type JsonNode } from "../../../../lib/text/json_tree.ts";
import { InvalidSchemaError, type SchemaSource } from "../parsed_schema.ts";
import { type Draft, draftOf, draftOfUri, idKeyword, isModern } from "./dialect.ts";
import { parseJson } from "./json_text.ts";

/** The main schema or one of its references. */
export interface SchemaDocument {
  readonly root: JsonNode;
  readonly draft: Draft;
  /** The absolute URI. A document without an ID gets a synthetic one. */
  readonly uri: string;
}

/** A location in a document. */
export interface Target {
  readonly raw: JsonNode;
  readonly document: SchemaDocument;
  /** The base URI for references at this location. */
  readonly base: string;
}

/** A schema that is not loaded: a meta-schema, or an unresolved reference of a stored schema. */
export interface ExternalSchema {
  readonly external: string;
}

/** The base URI of a schema without an ID. */
const DEFAULT_BASE_URI = "mem://input/";

/** Resolves a reference against `base`. A name that is not a valid URI is returned unchanged. */
function resolveUri(reference: string, base: string): string {
  return (URL.parse(reference, base) ?? URL.parse(reference, DEFAULT_BASE_URI))?.href ?? reference;
}

function readDocument(text: string, label: string, uri?: string): SchemaDocument {
  let root;
  try {
    root = parseJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new InvalidSchemaError(`${label} is not valid JSON: ${error.message}`);
  }
  if (!isObject(root) && typeof root !== "boolean") {
    throw new InvalidSchemaError(
      `${label} is not a valid JSON Schema: it must be an object, true or false`,
    );
  }
  const draft = draftOf(root);
  const id = isObject(root) ? root.get(idKeyword(draft)) : undefined;
  const baseUri = uri ?? DEFAULT_BASE_URI;
  return {
    root,
    draft,
    uri: typeof id === "string" ? resolveUri(id, baseUri).replace(/#$/, "") : baseUri,
  };
}

export class SchemaDocuments {
  readonly main: SchemaDocument;
  /** Keyed by URI. Only the keys of anchors have a fragment. */
  readonly #targets = new Map<string, Target>();
  readonly #references = new Map<string, string>();

  /**
   * Other registries fetch remote references. Stored schemas that have them are accepted, but new
   * ones are rejected.
   */
  readonly isStored: boolean;

  constructor(source: SchemaSource) {
    this.isStored = source.isStored ?? false;
    this.main = readDocument(source.text, "the schema");
    this.#collect(this.main);
    for (const { name, text } of source.references) {
      const uri = resolveUri(name, this.main.uri);
      const document = readDocument(text, `the reference ${JSON.stringify(name)}`, uri);
      this.#references.set(name, document.uri);
      this.#collect(document);
      const target = { raw: document.root, document, base: document.uri };
      this.#targets.set(uri.replace(/#$/, ""), target);
    }
  }

  /** Throws `InvalidSchemaError` if the reference cannot be resolved. */
  resolve(reference: string, from: Target): Target | ExternalSchema {
    const absolute = resolveUri(reference, from.base);
    const [uri, fragment = ""] = absolute.split("#", 2);
    const found = this.#targets.get(absolute.replace(/#$/, "")) ??
      this.#byPointer(uri, fragment) ??
      (reference.startsWith("#") ? resolvePointer(rootOf(from.document), fragment) : undefined) ??
      this.#byName(reference);
    if (found !== undefined) return found;
    if (this.isStored || draftOfUri(uri) !== undefined) return { external: uri };
    const hint = reference.startsWith("#")
      ? "that location does not exist in the schema"
      : "add the target schema to references under the same name";
    throw new InvalidSchemaError(`cannot resolve $ref ${JSON.stringify(reference)}: ${hint}`);
  }

  #byPointer(uri: string, fragment: string): Target | undefined {
    const resource = this.#targets.get(uri);
    return resource && resolvePointer(resource, fragment);
  }

  /** Looks up a reference by the exact name under which it was registered. */
  #byName(reference: string): Target | undefined {
    const [name, fragment = ""] = reference.split("#", 2);
    const uri = this.#references.get(name);
    return uri === undefined ? undefined : this.#byPointer(uri, fragment);
  }

  /** Indexes the subschemas that have an ID or an anchor. */
  #collect(document: SchemaDocument): void {
    const { uri: base } = document;
    this.#targets.set(base, rootOf(document));
    this.#collectBelow({ raw: document.root, document, base });
  }

  #collectBelow({ raw, document, base }: Target): void {
    if (isArray(raw)) {
      for (const each of raw) this.#collectBelow({ raw: each, document, base });
    }
    if (!isObject(raw)) return;
    const id = raw.get(idKeyword(document.draft));
    const outer = base;
    base = baseOf(raw, { document, base });
    if (typeof id === "string") {
      this.#targets.set(resolveUri(id, outer).replace(/#$/, ""), { raw, document, base });
    }
    if (isModern(document.draft)) {
      for (const keyword of ["$anchor", "$dynamicAnchor"]) {
        const anchor = raw.get(keyword);
        if (typeof anchor !== "string") continue;
        this.#targets.set(`${base.replace(/#.*/, "")}#${anchor}`, { raw, document, base });
      }
    }
    for (const [name, member] of raw) {
      if (name !== "enum" && name !== "const") {
        this.#collectBelow({ raw: member, document, base });
      }
    }
  }
}

/** Returns the base URI for the references inside `raw`, given its enclosing scope. */
export function baseOf(raw: JsonNode, { document, base }: Omit<Target, "raw">): string {
  const id = isObject(raw) ? raw.get(idKeyword(document.draft)) : undefined;
  // Before draft 2019-09, an ID that is only a fragment defines an anchor.
  return typeof id === "string" && !id.startsWith("#") ? resolveUri(id, base) : base;
}

function rootOf(document: SchemaDocument): Target {
  return { raw: document.root, document, base: document.uri };
}

function decode(token: string): string {
  let decoded = token;
  try {
    decoded = decodeURIComponent(token);
  } catch {
    // The token contains a literal percent sign.
  }
  return decoded.replaceAll("~1", "/").replaceAll("~0", "~");
}

/** Resolves a JSON pointer relative to `start`. */
function resolvePointer(start: Target, pointer: string): Target | undefined {
  // `$defs` falls back to `definitions`, its name in draft 7.
  return follow(start, pointer) ??
    (pointer.startsWith("/$defs/") ? follow(start, `/definitions/${pointer.slice(7)}`) : undefined);
}

function follow(start: Target, pointer: string): Target | undefined {
  if (pointer === "") return start;
  if (!pointer.startsWith("/")) return undefined;
  const { document } = start;
  const tokens = pointer.slice(1).split("/").map(decode);
  let { raw, base } = start;
  for (const token of tokens) {
    const next = isObject(raw) ? raw.get(token) : isArray(raw) ? raw[Number(token)] : undefined;
    if (next === undefined) return undefined;
    base = baseOf(next, { document, base });
    raw = next;
  }
  return { raw, document, base };
}
