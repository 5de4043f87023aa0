/** Decodes the data of a key or value to JSON, and writes the header that identifies its schema. */
import { MAGIC_GUID, schemaIdHeaderName } from "../../../client/schema_registry/wire_format.ts";
import { concatenate } from "../../../lib/bytes.ts";
import type { JsonShape } from "./json_shape.ts";
import { type DecodeOptions, type ParsedSchema, SchemaDataError } from "./parsed_schema.ts";

/** Protobuf data starts with message indexes. A single zero byte selects the first message. */
const FIRST_MESSAGE = Uint8Array.of(0);

export type Header = readonly [name: string, value: Uint8Array | null];

/** A key or value without a schema ID prefix, and the record header that identifies its schema. */
export interface PayloadWithHeader {
  readonly payload: Uint8Array;
  readonly header: readonly [name: string, value: Uint8Array];
}

/** The start of a header that identifies a schema by its GUID. */
export function guidPrefix(guid: string): Uint8Array {
  return concatenate([Uint8Array.of(MAGIC_GUID), Uint8Array.fromHex(guid.replaceAll("-", ""))]);
}

/** The inverse of `readSchemaMark` for a GUID in a header. `data` is the result of `fromJson`. */
export function withGuidHeader(
  { type }: ParsedSchema,
  guid: string,
  data: Uint8Array,
  isKey: boolean,
): PayloadWithHeader {
  const split = type === "PROTOBUF" ? messageIndexesLength(data) : 0;
  const value = concatenate([guidPrefix(guid), data.subarray(0, split)]);
  return { payload: data.subarray(split), header: [schemaIdHeaderName(isKey), value] };
}

/** The size in bytes of Protobuf message indexes: a zigzag varint count, followed by that many varints. */
function messageIndexesLength(data: Uint8Array): number {
  let at = 0;
  const varint = () => {
    let value = 0;
    for (let factor = 1;; factor *= 0x80) {
      const byte = data[at++];
      value += (byte & 0x7f) * factor;
      if (!(byte & 0x80)) return value;
    }
  };
  for (let count = varint() / 2; count > 0; count--) varint();
  return at;
}

export interface RenderedData {
  readonly json: string;
  readonly shape: JsonShape | null;
  /** The full name of the Protobuf message. */
  readonly message?: string;
}

/** Decodes data to JSON, or returns null if it does not match the schema. */
export function readData(
  parsed: ParsedSchema,
  data: Uint8Array,
  options?: DecodeOptions,
): string | null {
  return renderData(parsed, data, options)?.json ?? null;
}

/** Like `readData`, with the shape of the JSON. */
export function renderData(
  parsed: ParsedSchema,
  data: Uint8Array,
  options?: DecodeOptions,
): RenderedData | null {
  const rendered = renderDataOrError(parsed, data, options);
  return rendered instanceof SchemaDataError ? null : rendered;
}

/** Like `renderData`, but returns the reason if the data does not match the schema. */
export function renderDataOrError(
  parsed: ParsedSchema,
  data: Uint8Array,
  options?: DecodeOptions,
): RenderedData | SchemaDataError {
  const render = (form: Uint8Array): RenderedData | SchemaDataError => {
    try {
      const json = parsed.toJson(form, options);
      const shape = parsed.jsonShape?.(form) ?? null;
      const message = parsed.type === "PROTOBUF" ? parsed.recordName(form) : null;
      return message === null ? { json, shape } : { json, shape, message };
    } catch (error) {
      if (error instanceof SchemaDataError) return error;
      throw error;
    }
  };
  const rendered = render(data);
  if (!(rendered instanceof SchemaDataError) || parsed.type !== "PROTOBUF") return rendered;
  // One client omits the message indexes of the first message.
  const retried = render(concatenate([FIRST_MESSAGE, data]));
  return retried instanceof SchemaDataError ? rendered : retried;
}
