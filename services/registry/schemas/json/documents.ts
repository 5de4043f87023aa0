/** Where `$ref` leads to: within a document, to another by its address, or to a reference by its name. */
import { InvalidSchemaError, type SchemaSource } from "../parsed_schema.ts";
import { type Draft, draftOf, draftOfAddress, idKeyword, isModern } from "./dialect.ts";
import { isArray, isObject, type JsonValue, parseJson } from "./json_text.ts";

/** One text: the schema itself, or one that it refers to. */
export interface SchemaDocument {
  readonly root: JsonValue;
  readonly draft: Draft;
  /** Its absolute address, made up where it has none. */
  readonly address: string;
}

/** A place in a document. */
export interface Target {
  readonly raw: JsonValue;
  readonly document: SchemaDocument;
  /** What references there are relative to. */
  readonly base: string;
}

/** A schema that is not read: one of the drafts' own, or what a stored schema has elsewhere. */
export interface ForeignSchema {
  readonly foreign: string;
}

/** Where a schema without an address is said to be. */
const NOWHERE = "mem://input/";

/** Relative to `base`. Names that are no addresses stay themselves. */
function resolveAddress(reference: string, base: string): string {
  return (URL.parse(reference, base) ?? URL.parse(reference, NOWHERE))?.href ?? reference;
}

function readDocument(text: string, place: string, address?: string): SchemaDocument {
  let root;
  try {
    root = parseJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new InvalidSchemaError(`${place} is no JSON: ${error.message}`);
  }
  if (!isObject(root) && typeof root !== "boolean") {
    throw new InvalidSchemaError(`${place} is no JSON Schema: that is an object, true or false`);
  }
  const draft = draftOf(root);
  const id = isObject(root) ? root.get(idKeyword(draft)) : undefined;
  const given = address ?? NOWHERE;
  return {
    root,
    draft,
    address: typeof id === "string" ? resolveAddress(id, given).replace(/#$/, "") : given,
  };
}

export class SchemaDocuments {
  readonly main: SchemaDocument;
  /** By address without fragment, and by anchor with it. */
  readonly #targets = new Map<string, Target>();
  readonly #references = new Map<string, string>();

  /** Other registries fetch schemas from the web. Theirs can be read here, though no new ones like them. */
  readonly isStored: boolean;

  constructor(source: SchemaSource) {
    this.isStored = source.isStored ?? false;
    this.main = readDocument(source.text, "the schema");
    this.#collect(this.main);
    for (const { name, text } of source.references) {
      const address = resolveAddress(name, this.main.address);
      const document = readDocument(text, `the reference ${JSON.stringify(name)}`, address);
      this.#references.set(name, document.address);
      this.#collect(document);
      const target = { raw: document.root, document, base: document.address };
      this.#targets.set(address.replace(/#$/, ""), target);
    }
  }

  /** Throws `InvalidSchemaError` where the reference leads nowhere. */
  resolve(reference: string, from: Target): Target | ForeignSchema {
    const absolute = resolveAddress(reference, from.base);
    const [address, fragment = ""] = absolute.split("#", 2);
    const found = this.#targets.get(absolute.replace(/#$/, "")) ??
      this.#byPointer(address, fragment) ??
      (reference.startsWith("#") ? pointTo(rootOf(from.document), fragment) : undefined) ??
      this.#byName(reference);
    if (found !== undefined) return found;
    if (this.isStored || draftOfAddress(address) !== undefined) return { foreign: address };
    const remedy = reference.startsWith("#")
      ? "there is nothing at that place of the schema"
      : "list the schema that it means under references, by the same name";
    throw new InvalidSchemaError(`$ref ${JSON.stringify(reference)} leads nowhere: ${remedy}`);
  }

  #byPointer(address: string, fragment: string): Target | undefined {
    const resource = this.#targets.get(address);
    return resource && pointTo(resource, fragment);
  }

  /** By the name that the reference was registered with, as it stands there. */
  #byName(reference: string): Target | undefined {
    const [name, fragment = ""] = reference.split("#", 2);
    const address = this.#references.get(name);
    return address === undefined ? undefined : this.#byPointer(address, fragment);
  }

  /** Remembers what has an address or an anchor of its own. */
  #collect(document: SchemaDocument): void {
    const { address: base } = document;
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
      this.#targets.set(resolveAddress(id, outer).replace(/#$/, ""), { raw, document, base });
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

/** What references within `raw` are relative to, where `scope` is around it. */
export function baseOf(raw: JsonValue, { document, base }: Omit<Target, "raw">): string {
  const id = isObject(raw) ? raw.get(idKeyword(document.draft)) : undefined;
  // In drafts before 2019 an id that is only a fragment names a place.
  return typeof id === "string" && !id.startsWith("#") ? resolveAddress(id, base) : base;
}

function rootOf(document: SchemaDocument): Target {
  return { raw: document.root, document, base: document.address };
}

function decode(token: string): string {
  let decoded = token;
  try {
    decoded = decodeURIComponent(token);
  } catch {
    // It is no escape, but a percent sign.
  }
  return decoded.replaceAll("~1", "/").replaceAll("~0", "~");
}

/** What a JSON pointer finds below `start`. */
function pointTo(start: Target, pointer: string): Target | undefined {
  // What is defined for draft 7 is found in the words of later ones.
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
