/** Bytes of records as text: as what they are, or as somebody wants to see them. */
import { formatOriginal } from "../../../client/record_files/original.ts";
import { utf8Text } from "../../../client/record_files/write_compact.ts";
import type { JsonShape } from "../../registry/schemas/json_shape.ts";
import type { MaskedText } from "./json_masker.ts";
import { isJsonContainer, isValidJson } from "./json_text.ts";
import { HIDDEN, type Masks } from "./masks.ts";
import type { ContentJson, Encoding, SchemaJson } from "./record_json.ts";

/** What is shown of one value, in bytes; the rest on demand. */
export const SHOWN_BYTES_MAX = 64 * 1024;

/** How bytes are wanted: `auto` decodes by a schema, and takes the most readable form that holds them. */
export type Format = "auto" | Encoding;

/** What a schema has made of bytes. */
export interface Decoded extends SchemaJson {
  readonly json: string;
  readonly shape?: JsonShape | null;
  /** Set if the record may have been written with another schema, whose fields have other names. */
  readonly isAmbiguous?: true;
}

export interface ContentOptions {
  readonly format: Format;
  /** Cuts longer ones, in bytes; Infinity for none. */
  readonly bytesMax: number;
  readonly masks: Masks;
  /** Whether the record says that the bytes were written with a schema. */
  readonly namesSchema?: boolean;
  /** Add the original bytes if the text does not determine them. Requires `bytesMax` to be Infinity. */
  readonly withOriginal?: boolean;
}

const lenient = new TextDecoder("utf-8", { ignoreBOM: true });
const encoder = new TextEncoder();

/** Control characters, but for tabs and ends of lines: nobody writes them in a text. */
// deno-lint-ignore no-control-regex
const CONTROL = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]/;

/** The text that bytes are; null where they are something else. */
export function textOf(bytes: Uint8Array): string | null {
  const text = utf8Text(bytes);
  return text === null || CONTROL.test(text) ? null : text;
}

/** Whether lenient decoding replaced some of the bytes with U+FFFD in `text`. */
export function isLossy(bytes: Uint8Array, text: string): boolean {
  return text.includes("\ufffd") && utf8Text(bytes) === null;
}

/** The first bytes, without half a character at the end. */
function beginning(bytes: Uint8Array, bytesMax: number): Uint8Array {
  let end = bytesMax;
  while (end > 0 && end > bytesMax - 4 && (bytes[end] & 0xc0) === 0x80) end--;
  return bytes.subarray(0, end);
}

function written(bytes: Uint8Array, encoding: Encoding): string {
  if (encoding === "hex") return bytes.toHex();
  if (encoding === "base64") return bytes.toBase64();
  return lenient.decode(bytes);
}

function cut(
  bytes: Uint8Array,
  encoding: Encoding,
  bytesMax: number,
): { readonly data: string; readonly truncated: boolean } {
  if (bytes.length <= bytesMax) return { data: written(bytes, encoding), truncated: false };
  const isText = encoding !== "hex" && encoding !== "base64";
  const first = isText ? beginning(bytes, bytesMax) : bytes.subarray(0, bytesMax);
  return { data: written(first, encoding), truncated: true };
}

/** What text is by its looks, where it is too long to be parsed. */
function looksLikeJson(bytes: Uint8Array): boolean {
  const isSpace = (byte: number) => byte === 32 || (byte >= 9 && byte <= 13);
  const first = bytes.find((byte) => !isSpace(byte));
  const last = bytes.findLast((byte) => !isSpace(byte));
  return (first === 0x7b && last === 0x7d) || (first === 0x5b && last === 0x5d);
}

function encodingOf(bytes: Uint8Array, bytesMax: number): Encoding {
  const isWhole = bytes.length <= bytesMax;
  const text = textOf(isWhole ? bytes : beginning(bytes, bytesMax));
  if (text === null) return "hex";
  const isJson = isWhole ? isJsonContainer(text) : looksLikeJson(bytes);
  return isJson ? "json" : "text";
}

function schemaOf(decoded: Decoded | null): SchemaJson | null {
  if (decoded === null) return null;
  const { id, type, subject, message } = decoded;
  return message === undefined ? { id, type, subject } : { id, type, subject, message };
}

function plainContent(
  bytes: Uint8Array,
  decoded: Decoded | null,
  { format, bytesMax, masks, withOriginal }: ContentOptions,
): ContentJson {
  const size = bytes.length;
  const isFree = format === "auto" || format === "schema";
  if (decoded !== null && isFree) {
    const shown = cut(encoder.encode(decoded.json), "schema", bytesMax);
    const schema = schemaOf(decoded);
    const content: ContentJson = { encoding: "schema", ...shown, size, masked: false, schema };
    // The bytes can hold more than the rendering that the masks were checked against.
    return withOriginal && masks.isEmpty ? addOriginal(content, bytes) : content;
  }
  const encoding = isFree ? encodingOf(bytes, bytesMax) : format;
  const { data, truncated } = cut(bytes, encoding, bytesMax);
  const content: ContentJson = { encoding, data, truncated, size, masked: false, schema: null };
  if (isFree) return content;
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
  { masks: { masker }, namesSchema }: ContentOptions,
): MaskedText | null {
  if (decoded !== null) {
    return decoded.isAmbiguous ? null : masker.maskRendered(decoded.json, decoded.shape ?? null);
  }
  // Binary data can happen to be printable, so data that its schema cannot decode is never taken for text.
  const text = namesSchema ? null : textOf(bytes);
  return text === null ? null : masker.maskText(text);
}

/** Content in which fields may have to be hidden: what cannot be looked into is hidden as a whole. */
function maskedContent(
  bytes: Uint8Array,
  decoded: Decoded | null,
  options: ContentOptions,
): ContentJson {
  const { bytesMax } = options;
  const facts = { size: bytes.length, masked: true, schema: schemaOf(decoded) };
  const result = maskedText(bytes, decoded, options);
  if (result === null || result.masked === "all") {
    return { encoding: "text", data: HIDDEN, truncated: false, ...facts };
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
  return { encoding, ...cut(encoder.encode(result.text), encoding, bytesMax), ...facts };
}

/** `decoded` is what a schema has made of the bytes, where they were written with one. */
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
