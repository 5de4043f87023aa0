/**
 * Confluent's wire format. A key or value starts with a zero byte and a big-endian schema ID, unless a record header
 * identifies its schema. The header has that same prefix, or the byte 1 and a GUID.
 */
import { concatenate } from "../../lib/bytes.ts";
import { hyphenatedUuid } from "../../lib/uuid.ts";

const MAGIC_ID = 0;
export const MAGIC_GUID = 1;
export const PREFIX_BYTES = 5;
export const GUID_PREFIX_BYTES = 17;

/** A string is a GUID. */
export type SchemaId = number | string;
export type SchemaMark = { readonly id: number } | { readonly guid: string };

export interface MarkedPayload {
  readonly mark: SchemaMark;
  readonly data: Uint8Array;
}

type Header = readonly [name: string | Uint8Array, value: Uint8Array | null];

export function schemaIdHeaderName(isKey: boolean): string {
  return isKey ? "__key_schema_id" : "__value_schema_id";
}

function isSchemaIdHeader([name]: Header, isKey: boolean): boolean {
  const expected = schemaIdHeaderName(isKey);
  if (typeof name === "string") return name === expected;
  return name.length === expected.length && name.every((c, i) => c === expected.charCodeAt(i));
}

export function schemaIdPrefix(id: number): Uint8Array {
  return Uint8Array.of(MAGIC_ID, id >> 24, id >> 16, id >> 8, id);
}

/** Returns null if the range has no prefix. Arbitrary binary data can match by chance. */
export function prefixedId(bytes: Uint8Array, at = 0, length = bytes.length): number | null {
  if (length < PREFIX_BYTES || bytes[at] !== MAGIC_ID) return null;
  return (bytes[at + 1] << 24 | bytes[at + 2] << 16 | bytes[at + 3] << 8 | bytes[at + 4]) >>> 0;
}

/** Returns the value of the last schema ID header, unless it is malformed. */
export function schemaIdHeader(headers: readonly Header[], isKey: boolean): Uint8Array | undefined {
  let i = headers.length - 1;
  while (i >= 0 && !isSchemaIdHeader(headers[i], isKey)) i--;
  const value = i < 0 ? null : headers[i][1];
  if (value === null) return undefined;
  const hasGuid = value[0] === MAGIC_GUID && value.length >= GUID_PREFIX_BYTES;
  return hasGuid || prefixedId(value) !== null ? value : undefined;
}

/** The header overrides a prefix, so it must not stay on a record whose key or value is encoded again. */
export function withoutSchemaId<H extends Header>(
  headers: readonly H[],
  isKey: boolean,
): readonly H[] {
  if (schemaIdHeader(headers, isKey) === undefined) return headers;
  return headers.filter((header) => !isSchemaIdHeader(header, isKey));
}

/** `header` is the result of `schemaIdHeader`. */
export function schemaIdOf(payload: Uint8Array, header?: Uint8Array): SchemaId | null {
  if (header === undefined) return prefixedId(payload);
  return prefixedId(header) ?? hyphenatedUuid(header.subarray(1, GUID_PREFIX_BYTES));
}

/** Returns the bytes after the schema ID. A header also contains the Protobuf message indexes. */
export function schemaDataOf(payload: Uint8Array, header?: Uint8Array): Uint8Array {
  if (header === undefined) return payload.subarray(PREFIX_BYTES);
  const end = header[0] === MAGIC_ID ? PREFIX_BYTES : GUID_PREFIX_BYTES;
  return header.length === end ? payload : concatenate([header.subarray(end), payload]);
}

/** Splits a key or value into its schema ID or GUID and its data, or returns null if it has neither. */
export function readSchemaMark(
  payload: Uint8Array,
  isKey: boolean,
  headers: readonly Header[],
): MarkedPayload | null {
  const header = schemaIdHeader(headers, isKey);
  const id = schemaIdOf(payload, header);
  if (id === null) return null;
  const mark = typeof id === "number" ? { id } : { guid: id };
  return { mark, data: schemaDataOf(payload, header) };
}
