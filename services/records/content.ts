/** Renders record bytes as text, in a detected or requested encoding. */
import { formatOriginal } from "../../client/record_files/original.ts";
import { utf8Text } from "../../client/record_files/write_compact.ts";
import { bytesEqual } from "../../lib/bytes.ts";
import {
  decodeNumber,
  encodeNumber,
  isNumberType,
  type NumberType,
} from "../../lib/text/binary_numbers.ts";
import type { JsonShape } from "../registry/schemas/json_shape.ts";
import type { MaskedText } from "./json_masker.ts";
import { isJsonContainer, isValidJson } from "./json_text.ts";
import { MASK, type Masks } from "./masks.ts";
import type { ContentJson, Encoding, SchemaJson } from "./record_json.ts";

/** Longer values are truncated in lists. The full value is fetched on demand. */
export const DISPLAY_BYTES_MAX = 64 * 1024;

/**
 * The requested format. `auto` decodes with the schema if there is one, and otherwise picks the
 * most readable lossless encoding.
 */
export type Format = "auto" | Encoding;

/** Bytes decoded with a schema. */
export interface Decoded extends SchemaJson {
  readonly json: string;
  readonly shape?: JsonShape | null;
  /** Set if the record may have been written with another schema, whose fields have other names. */
  readonly isAmbiguous?: true;
}

export interface ContentOptions {
  readonly format: Format;
  /** Longer content is truncated. Infinity disables truncation. */
  readonly bytesMax: number;
  readonly masks: Masks;
  /** Whether the record references a schema for these bytes. */
  readonly referencesSchema?: boolean;
  /** Add the original bytes if the text does not determine them. Requires `bytesMax` to be Infinity. */
  readonly withOriginal?: boolean;
}

const lenient = new TextDecoder("utf-8", { ignoreBOM: true });
const encoder = new TextEncoder();

/** Control characters other than tabs and line breaks, which indicate binary data. */
// deno-lint-ignore no-control-regex
const CONTROL = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/;

/** Decodes the bytes as text, or returns null if they are binary. */
export function decodeText(bytes: Uint8Array): string | null {
  const text = utf8Text(bytes);
  return text === null || CONTROL.test(text) ? null : text;
}

/** Whether lenient decoding replaced some of the bytes with U+FFFD in `text`. */
export function isLossy(bytes: Uint8Array, text: string): boolean {
  return text.includes("\ufffd") && utf8Text(bytes) === null;
}

/** Returns at most `bytesMax` bytes without splitting a UTF-8 character. */
function utf8Prefix(bytes: Uint8Array, bytesMax: number): Uint8Array {
  let end = bytesMax;
  while (end > 0 && end > bytesMax - 4 && (bytes[end] & 0xc0) === 0x80) end--;
  return bytes.subarray(0, end);
}

function render(bytes: Uint8Array, encoding: Encoding): string {
  if (encoding === "hex") return bytes.toHex();
  if (encoding === "base64") return bytes.toBase64();
  return lenient.decode(bytes);
}

function renderTruncated(
  bytes: Uint8Array,
  encoding: Encoding,
  bytesMax: number,
): { readonly data: string; readonly truncated: boolean } {
  if (bytes.length <= bytesMax) return { data: render(bytes, encoding), truncated: false };
  const isText = encoding !== "hex" && encoding !== "base64";
  const first = isText ? utf8Prefix(bytes, bytesMax) : bytes.subarray(0, bytesMax);
  return { data: render(first, encoding), truncated: true };
}

/** Guesses from the first and last characters, for text that is too long to parse. */
function looksLikeJson(bytes: Uint8Array): boolean {
  const isSpace = (byte: number) => byte === 32 || (byte >= 9 && byte <= 13);
  const first = bytes.find((byte) => !isSpace(byte));
  const last = bytes.findLast((byte) => !isSpace(byte));
  return (first === 0x7b && last === 0x7d) || (first === 0x5b && last === 0x5d);
}

function detectEncoding(bytes: Uint8Array, bytesMax: number): Encoding {
  const isComplete = bytes.length <= bytesMax;
  const text = decodeText(isComplete ? bytes : utf8Prefix(bytes, bytesMax));
  if (text === null) return "hex";
  const isJson = isComplete ? isJsonContainer(text) : looksLikeJson(bytes);
  return isJson ? "json" : "text";
}

function toSchemaJson(decoded: Decoded | null): SchemaJson | null {
  if (decoded === null) return null;
  const { id, type, subject, message } = decoded;
  return message === undefined ? { id, type, subject } : { id, type, subject, message };
}

/** Returns null if the bytes do not have the size of the type. */
function numberContent(
  bytes: Uint8Array,
  encoding: NumberType,
  { withOriginal }: ContentOptions,
): ContentJson | null {
  const data = decodeNumber(bytes, encoding);
  if (data === null) return null;
  const content = {
    encoding,
    data,
    truncated: false,
    size: bytes.length,
    masked: false,
    schema: null,
  };
  // Many bit patterns are NaN.
  const needsOriginal = withOriginal && !bytesEqual(encodeNumber(data, encoding)!, bytes);
  return needsOriginal ? addOriginal(content, bytes) : content;
}

function plainContent(
  bytes: Uint8Array,
  decoded: Decoded | null,
  options: ContentOptions,
): ContentJson {
  const { format, bytesMax, masks, withOriginal } = options;
  if (isNumberType(format)) {
    return numberContent(bytes, format, options) ??
      plainContent(bytes, decoded, { ...options, format: "auto" });
  }
  const size = bytes.length;
  const isAuto = format === "auto" || format === "schema";
  if (decoded !== null && isAuto) {
    const rendered = renderTruncated(encoder.encode(decoded.json), "schema", bytesMax);
    const schema = toSchemaJson(decoded);
    if (withOriginal) schema!.fingerprint = decoded.fingerprint;
    const content: ContentJson = { encoding: "schema", ...rendered, size, masked: false, schema };
    // The bytes can hold more than the rendering that the masks were checked against.
    return withOriginal && masks.isEmpty ? addOriginal(content, bytes) : content;
  }
  const encoding = isAuto ? detectEncoding(bytes, bytesMax) : format;
  const { data, truncated } = renderTruncated(bytes, encoding, bytesMax);
  const content: ContentJson = { encoding, data, truncated, size, masked: false, schema: null };
  if (isAuto) return content;
  if (isLossy(bytes, data)) content.lossy = true;
  const needsOriginal = withOriginal &&
    (content.lossy || (encoding === "json" && !isValidJson(data)));
  return needsOriginal ? addOriginal(content, bytes) : content;
}

function addOriginal(content: ContentJson, bytes: Uint8Array): ContentJson {
  const { data: text, schema } = content;
  const original = formatOriginal(bytes, { text, schemaId: schema?.id, message: schema?.message });
  return { ...content, original };
}

/** Null if the data cannot be inspected. */
function maskedText(
  bytes: Uint8Array,
  decoded: Decoded | null,
  { masks: { masker }, referencesSchema }: ContentOptions,
): MaskedText | null {
  if (decoded !== null) {
    return decoded.isAmbiguous ? null : masker.maskRendered(decoded.json, decoded.shape ?? null);
  }
  // Binary data can happen to be printable, so data that its schema cannot decode is never taken for text.
  const text = referencesSchema ? null : decodeText(bytes);
  return text === null ? null : masker.maskText(text);
}

/** Renders content to which masks apply. Data that cannot be inspected is masked entirely. */
function maskedContent(
  bytes: Uint8Array,
  decoded: Decoded | null,
  options: ContentOptions,
): ContentJson {
  const { bytesMax } = options;
  const metadata = { size: bytes.length, masked: true, schema: toSchemaJson(decoded) };
  const result = maskedText(bytes, decoded, options);
  if (result === null || result.masked === "all") {
    return { encoding: "text", data: MASK, truncated: false, ...metadata };
  }
  if (result.masked === "none") {
    // The bytes can hold more than the rendering that was checked, such as unknown Protobuf fields.
    return plainContent(
      bytes,
      decoded,
      decoded === null ? options : { ...options, format: "auto" },
    );
  }
  const encoding = decoded === null ? "json" : "schema";
  return {
    encoding,
    ...renderTruncated(encoder.encode(result.text), encoding, bytesMax),
    ...metadata,
  };
}

/** `decoded` is the schema's rendering of the bytes, or null if they have no schema. */
export function contentJson(
  bytes: Uint8Array | null,
  decoded: Decoded | null,
  options: ContentOptions,
): ContentJson | null {
  if (bytes === null) return null;
  return options.masks.isEmpty
    ? plainContent(bytes, decoded, options)
    : maskedContent(bytes, decoded, options);
}
