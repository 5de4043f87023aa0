/** Reads a key, a value or a header of a JSON record. All functions throw `RecordProblem`. */
import type { JsonSource } from "../../../lib/text/json_source.ts";
import {
  base64Bytes,
  decodeContent,
  type DecodedContent,
  maskedProblem,
  originalBytes,
  REPLACEMENT_CHARACTER,
  textBytes,
} from "./content.ts";
import { excerpt, RecordProblem } from "./context.ts";
import { fieldNames, JsonFields } from "./json_fields.ts";
import { encodeRaw } from "./raw_utf8.ts";

const HEADERS_MAX = 100_000;

const ENVELOPE_FIELDS = fieldNames([
  "encoding",
  "data",
  "size",
  "truncated",
  "masked",
  "lossy",
  "original",
  "schema",
  "schemaId",
  "message",
]);
const SCHEMA_FIELDS = fieldNames(["id", "message", "subject", "type", "fingerprint"]);
const HEADER_FIELDS = fieldNames(
  ["name", "key", "nameBase64", "nameLossy", "nameOriginal", "value", "valueBase64"],
);

/** A key or value as the file has it, before the record's dialect is known. */
export interface Slot {
  readonly subject: string;
  readonly json: JsonSource | undefined;
  readonly base64?: JsonSource;
  /** Set if it is an object with a string `data`, as in an export. */
  readonly envelope: JsonFields | null;
}

export interface HeaderSlot {
  readonly name: Uint8Array;
  readonly value: Slot;
}

export function createSlot(
  subject: string,
  json: JsonSource | undefined,
  base64?: JsonSource,
): Slot {
  const fields = json?.kind === "object" ? new JsonFields(json, ENVELOPE_FIELDS) : null;
  const envelope = fields?.get("data")?.kind === "string" ? fields : null;
  return { subject, json, base64, envelope };
}

/** A string is its content, and any other JSON is its minified text. */
export function literalBytes(json: JsonSource, subject: string): Uint8Array | null {
  if (json.kind === "null") return null;
  const text = json.kind === "string" ? json.toString() : json.minified();
  // A lone surrogate that is not written as an escape represents a byte that kcat printed.
  const isRaw = !text.isWellFormed() && !/\\u[dD][89a-fA-F]/.test(json.source);
  return isRaw ? encodeRaw(text) : textBytes(text, subject);
}

export function compactContent({ subject, json, base64 }: Slot): Uint8Array | null {
  if (base64 === undefined) return json === undefined ? null : literalBytes(json, subject);
  if (json !== undefined) {
    throw new RecordProblem(`${subject} is specified both as text and as base64. Remove one.`);
  }
  if (base64.kind === "string") return base64Bytes(base64.toString(), subject);
  throw new RecordProblem(`${subject} is not valid base64. Write it as a string.`);
}

function schemaFields(schema: JsonSource | undefined, subject: string): JsonFields | undefined {
  if (schema === undefined) return undefined;
  if (schema.kind !== "object") {
    throw new RecordProblem(`${subject} has an invalid schema. Write it as {"id": 1}.`);
  }
  const fields = new JsonFields(schema, SCHEMA_FIELDS);
  fields.requireValid(subject);
  return fields;
}

function lossyProblem(subject: string): RecordProblem {
  return new RecordProblem(
    `${subject} has U+FFFD in place of binary data. Export the record again, as hex or base64.`,
  );
}

export function exportContent(slot: Slot): DecodedContent {
  const { subject, envelope } = slot;
  if (envelope === null) return compactContent(slot);
  envelope.requireValid(subject);
  if (envelope.unknown !== undefined) {
    throw new RecordProblem(
      `${subject} has the unknown field ${excerpt(envelope.unknown)} next to "data". Remove it.`,
    );
  }
  if (envelope.isSet("masked")) throw maskedProblem(subject);
  if (envelope.isSet("truncated")) {
    throw new RecordProblem(`${subject} is truncated. Use an export, which has complete records.`);
  }
  const schema = schemaFields(envelope.present("schema"), subject);
  const data = envelope.text("data")!;
  const original = envelope.text("original");
  const content = decodeContent({
    encoding: envelope.text("encoding") ?? "text",
    data,
    schemaId: envelope.text("schemaId") ?? schema?.text("id"),
    message: envelope.text("message") ?? schema?.text("message"),
    subject: schema?.text("subject"),
    schemaType: schema?.text("type"),
    fingerprint: schema?.text("fingerprint"),
    original,
  }, subject);
  if (original === undefined && content instanceof Uint8Array) {
    // Older exports do not mark lossy text, but each replaced byte changes the size.
    const size = Number(envelope.text("size") ?? content.length);
    const isLossy = envelope.isSet("lossy") || size !== content.length;
    if (isLossy && data.includes(REPLACEMENT_CHARACTER)) throw lossyProblem(subject);
  }
  return content;
}

/** JSON that `consume --schema` or kcat decoded with a schema. Here, null is data and not a tombstone. */
export function decodedContent(slot: Slot, record: JsonFields, name: string): DecodedContent {
  const { subject, json, base64 } = slot;
  if (json === undefined || base64 !== undefined) {
    throw new RecordProblem(`${subject} has a schema, so it must be written as JSON.`);
  }
  const schema = schemaFields(record.present(`${name}Schema`), subject);
  return decodeContent({
    encoding: "schema",
    data: json.minified(),
    schemaId: schema?.text("id") ?? record.text(`${name}_schema_id`),
    message: schema?.text("message"),
    fingerprint: schema?.text("fingerprint"),
    original: record.text(`${name}Original`),
  }, subject);
}

function headerName(header: JsonFields): Uint8Array {
  const subject = "A header name";
  const json = header.get("name") ?? header.get("key");
  const original = header.text("nameOriginal");
  const text = json?.toString() ?? "";
  if (original !== undefined) {
    const bytes = originalBytes(original, { text }, subject);
    if (bytes !== null) return bytes;
  } else if (header.isSet("nameLossy") && text.includes(REPLACEMENT_CHARACTER)) {
    throw lossyProblem(subject);
  }
  const base64 = header.get("nameBase64");
  const name = compactContent({ subject, json, base64, envelope: null });
  if (name === null) throw new RecordProblem('A header has no name. Add "name".');
  return name;
}

function invalidHeaders(): RecordProblem {
  return new RecordProblem(
    'The headers are invalid. Write them as [{"name": "a", "value": "b"}] or {"a": "b"}.',
  );
}

const HEADER_VALUE = "A header value";

function headerObject(json: JsonSource): HeaderSlot {
  const header = new JsonFields(json, HEADER_FIELDS);
  header.requireValid("A header");
  const unknown = header.unknown ?? (header.has("name") && header.has("key") ? "key" : undefined);
  if (unknown !== undefined) {
    throw new RecordProblem(
      `A header has the unknown field ${excerpt(unknown)}. Use "name" and "value".`,
    );
  }
  const value = createSlot(HEADER_VALUE, header.get("value"), header.get("valueBase64"));
  return { name: headerName(header), value };
}

/** kcat alternates names and values in one array. */
function* alternating(array: JsonSource): Generator<HeaderSlot> {
  let name: Uint8Array | null = null;
  for (const element of array.elements()) {
    if (name === null) {
      if (element.kind !== "string") throw invalidHeaders();
      name = literalBytes(element, "A header name");
    } else {
      if (element.kind === "object" || element.kind === "array") throw invalidHeaders();
      yield { name, value: createSlot(HEADER_VALUE, element) };
      name = null;
    }
  }
  if (name !== null) throw invalidHeaders();
}

function* eachHeader(headers: JsonSource): Generator<HeaderSlot> {
  if (headers.kind === "object") {
    for (const [text, json] of headers.members()) {
      const name = textBytes(text, "A header name");
      for (const value of json.kind === "array" ? json.elements() : [json]) {
        yield { name, value: createSlot(HEADER_VALUE, value) };
      }
    }
    return;
  }
  if (headers.kind !== "array") throw invalidHeaders();
  if (/^\[\s*"/.test(headers.source)) return yield* alternating(headers);
  for (const element of headers.elements()) {
    if (element.kind === "object") yield headerObject(element);
    else if (element.kind === "array") yield* alternating(element);
    else throw invalidHeaders();
  }
}

export function headerSlots(headers: JsonSource | undefined): HeaderSlot[] {
  const slots: HeaderSlot[] = [];
  if (headers === undefined) return slots;
  for (const slot of eachHeader(headers)) {
    if (slots.push(slot) > HEADERS_MAX) {
      throw new RecordProblem(`The record has more than ${HEADERS_MAX} headers. Remove some.`);
    }
  }
  return slots;
}
