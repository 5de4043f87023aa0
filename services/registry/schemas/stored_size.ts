/**
 * Computes a lower bound for the stored size of a schema, at a fraction of the cost of parsing it. The length
 * of the text is no such bound: the canonical form drops whitespace, comments, duplicate keys, repeated
 * definitions and more. Only the parts that survive, even with `normalize`, are counted.
 */
import { withoutComments } from "../../../lib/text/json_tree.ts";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { isObject, type Json, type JsonObject } from "./avro/json.ts";
import type { SchemaSource } from "./parsed_schema.ts";

/** The parsers reject deeper schemas. */
const DEPTH_MAX = 500;

/** Returns a lower bound for the length of the canonical text as a JSON string, or 0 if none is known. */
export function storedBytesMin(type: string, { text, references }: SchemaSource): number {
  if (type === "PROTOBUF") return protobufBytes(text);
  if (type === "JSON") return jsonBytes(parseOrNull(text), 0);
  if (type !== "AVRO") return 0;
  const avro = new AvroSize();
  const read = (text: string) => parseOrNull(text) ?? parseOrNull(withoutComments(text));
  // A type that a reference defines may be written by name only.
  for (const reference of references) avro.type(read(reference.text), 0);
  return avro.type(read(text), 0);
}

function parseOrNull(text: string): Json {
  try {
    return parsePlainJson(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    return null; // The schema's parser reports the error.
  }
}

function sum<T>(items: readonly T[], bytesOf: (item: T) => number): number {
  return items.reduce((total, item) => total + bytesOf(item), 0);
}

/** Each of the two quotes is escaped in the record. */
const stringBytes = (text: string) => text.length + 4;

/** Includes the colon, and the comma or brace after the value. */
const memberBytes = (name: string, valueBytes: number) => stringBytes(name) + valueBytes + 2;

function jsonBytes(json: Json, depth: number): number {
  if (depth > DEPTH_MAX) return 0;
  if (typeof json === "string") return stringBytes(json);
  if (Array.isArray(json)) return 1 + sum(json, (each) => jsonBytes(each, depth + 1) + 1);
  // The spelling of a number can change.
  if (!isObject(json)) return typeof json === "number" ? 1 : String(json).length;
  return 1 + sum(Object.keys(json), (name) => memberBytes(name, jsonBytes(json[name], depth + 1)));
}

class AvroSize {
  /** Unqualified names, so a type is also skipped if it only shares its name with an earlier one. */
  private readonly defined = new Set<string>();

  type(json: Json | undefined, depth: number): number {
    if (depth > DEPTH_MAX) return 0;
    if (typeof json === "string") return stringBytes(unqualified(json));
    if (Array.isArray(json)) return 1 + sum(json, (each) => this.type(each, depth + 1) + 1);
    if (!isObject(json)) return 0;
    const { type } = json;
    if (type === "array") return this.type(json.items, depth + 1);
    if (type === "map") return this.type(json.values, depth + 1);
    const isNamed = type === "record" || type === "error" || type === "enum" || type === "fixed";
    return isNamed ? this.named(json, depth + 1) : this.type(type, depth + 1);
  }

  private named({ type, name, doc, fields, symbols }: JsonObject, depth: number): number {
    if (typeof name !== "string") return 0;
    const isRepeated = this.defined.has(unqualified(name));
    this.defined.add(unqualified(name));
    let bytes = memberBytes("name", stringBytes(unqualified(name))) + docBytes(doc);
    if (type === "enum") bytes += Array.isArray(symbols) ? jsonBytes(symbols, depth) : 0;
    else if (type !== "fixed" && Array.isArray(fields)) {
      bytes += sum(fields, (field) => this.field(field, depth));
    }
    return isRepeated ? 0 : bytes;
  }

  private field(field: Json, depth: number): number {
    if (!isObject(field) || typeof field.name !== "string") return 0;
    return 2 + memberBytes("name", stringBytes(field.name)) +
      memberBytes("type", this.type(field.type, depth)) + docBytes(field.doc) +
      (field.default === undefined ? 0 : memberBytes("default", 1));
  }
}

const unqualified = (name: string) => name.slice(name.lastIndexOf(".") + 1);

function docBytes(doc: Json | undefined): number {
  return typeof doc === "string" && doc !== "" ? memberBytes("doc", stringBytes(doc)) : 0;
}

/** Unterminated strings and comments match to the end of the input, to avoid quadratic rescanning. */
const STRING_OR_COMMENT =
  /"[^"\\]*(?:\\[^][^"\\]*)*"?|'[^'\\]*(?:\\[^][^'\\]*)*'?|\/\*[^]*?(?:\*\/|$)|\/\/[^\n]*/g;

/** A field or enum value at the start of a statement. The groups are its type, name and number. */
const DECLARATION =
  /[;{}]\s*(?!option\b)(?:(?:optional|required|repeated)\s+)?(?:([\w.]+)\s+)?(\w+)\s*=\s*(?=\d)([1-9]\d{0,8})?/g;

/** The indentation, ` = `, the semicolon and the escaped line break. */
const DECLARATION_BYTES = 8;

/** Counts the fields and enum values. A descriptor in base64 has none that match. */
function protobufBytes(text: string): number {
  const bare = text.replace(STRING_OR_COMMENT, (found) => found.startsWith("/") ? " " : '""');
  let bytes = 0;
  for (const [, type = "", name, number = "0"] of bare.matchAll(DECLARATION)) {
    // An explicit map entry message can be folded into a `map` field.
    if (name === "key" || name === "value") continue;
    const typeBytes = type.endsWith("Entry") ? 0 : unqualified(type).length;
    bytes += DECLARATION_BYTES + typeBytes + name.length + number.length;
  }
  return bytes;
}
