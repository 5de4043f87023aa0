/** Interprets the name and bytes of a schema file. */
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import { decodeText } from "../../lib/text/text_encoding.ts";
import type { SchemaType } from "./schemas/parsed_schema.ts";

/** Notepad appends `.txt` to the name that the user typed. */
const TYPE_BY_EXTENSION: readonly (readonly [RegExp, SchemaType])[] = [
  [/\.(?:avsc|avsc\.json|avro\.json)(?:\.txt)?$/i, "AVRO"],
  [/\.json(?:\.txt)?$/i, "JSON"],
  [/\.proto(?:\.txt)?$/i, "PROTOBUF"],
];

/** Values of `type` that Avro has and JSON Schema lacks. */
const AVRO_TYPES: readonly unknown[] = [
  "record",
  "enum",
  "fixed",
  "map",
  "int",
  "long",
  "float",
  "double",
  "bytes",
];

const PROTOBUF_STATEMENT = /^[ \t]*(?:(?:syntax|edition)[ \t]*=|message[ \t]+\w+\s*\{)/m;

export function typeByExtension(name: string): SchemaType | undefined {
  return TYPE_BY_EXTENSION.find(([extension]) => extension.test(name))?.[1];
}

/** Returns undefined if the text fits several types, or none. */
export function typeByContent(text: string): SchemaType | undefined {
  let json;
  try {
    json = parsePlainJson(text);
  } catch {
    return PROTOBUF_STATEMENT.test(text) ? "PROTOBUF" : undefined;
  }
  if (typeof json === "string" || Array.isArray(json)) return "AVRO";
  if (AVRO_TYPES.includes(json?.type)) return "AVRO";
  return json?.$schema !== undefined || json?.type === "object" ? "JSON" : undefined;
}

/** Throws `TextEncodingError`. */
export function decodeSchemaFile(bytes: Uint8Array, encoding?: string): string {
  // In Protobuf only LF ends a comment, so with CR line endings the first comment would hide the rest of the file.
  return decodeText(bytes, encoding).replace(/\r(?!\n)/g, "\n");
}
