/** Converts the text of a key, a value or a header to its bytes. All functions throw `RecordProblem`. */
import { encodeNumber, isNumberType } from "../../../lib/text/binary_numbers.ts";
import { JsonSource, JsonSyntaxError } from "../../../lib/text/json_source.ts";
import { OriginalError, parseOriginal, type ReadableContent } from "../original.ts";
import { excerpt, RecordProblem } from "./context.ts";
import type { RecordOrigin } from "./metadata.ts";
import type { FileContent, FileRecord, SchemaContent } from "../types.ts";

const SCHEMA_ID_MAX = 0x7fffffff;

export const REPLACEMENT_CHARACTER = "\ufffd";

const encoder = new TextEncoder();

/** Content as an export describes it. */
export interface EncodedContent {
  /** CSV exports write `schema:ID` and `masked` here. */
  readonly encoding: string;
  readonly data: string;
  readonly schemaId?: string;
  readonly message?: string;
  readonly subject?: string;
  readonly schemaType?: string;
  readonly fingerprint?: string;
  readonly original?: string;
}

/** Original bytes keep the JSON that a schema decoded them to. */
export type DecodedContent = FileContent | {
  readonly bytes: Uint8Array;
  readonly source: SchemaContent;
};

export function fileContent(content: DecodedContent): FileContent {
  return content !== null && "source" in content ? content.bytes : content;
}

export function fileRecord(
  key: DecodedContent,
  value: DecodedContent,
  headers: FileRecord["headers"],
  timestamp: number | undefined,
  { partition, topic, partitionCount }: RecordOrigin,
): FileRecord {
  let record: FileRecord = {
    key: fileContent(key),
    value: fileContent(value),
    headers,
    timestamp,
    partition,
    topic,
    partitionCount,
  };
  if (key !== null && "source" in key) record = { ...record, keySource: key.source };
  if (value !== null && "source" in value) record = { ...record, valueSource: value.source };
  return record;
}

/** In all functions, `subject` names the field in messages, such as "The key". */
export function textBytes(text: string, subject: string): Uint8Array {
  requireWellFormed(text, subject);
  return encoder.encode(text);
}

function requireWellFormed(text: string, subject: string): void {
  if (text.isWellFormed()) return;
  throw new RecordProblem(
    `${subject} contains half of a surrogate pair (\\ud800 to \\udfff), which UTF-8 cannot represent. ` +
      "Remove it, or write the bytes as base64.",
  );
}

export function base64Bytes(text: string, subject: string): Uint8Array {
  try {
    return Uint8Array.fromBase64(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new RecordProblem(
      `${subject} is not valid base64: ${excerpt(text)}. Use only A-Z, a-z, 0-9, + and /.`,
    );
  }
}

function hexBytes(text: string, subject: string): Uint8Array {
  try {
    return Uint8Array.fromHex(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new RecordProblem(
      `${subject} is not valid hex: ${excerpt(text)}. Write two digits (0-9, a-f) for each byte.`,
    );
  }
}

export function parseJson(text: string, subject: string): JsonSource {
  try {
    return JsonSource.parse(text);
  } catch (error) {
    if (!(error instanceof JsonSyntaxError)) throw error;
    const rest = text.slice(error.offset);
    const location = rest === "" ? "" : ` at ${excerpt(rest)}`;
    throw new RecordProblem(`${subject} is not valid JSON${location}: ${error.message}.`);
  }
}

/** Returns null if the readable text was edited after the export. */
export function originalBytes(
  original: string,
  readable: ReadableContent,
  subject: string,
): Uint8Array | null {
  try {
    return parseOriginal(original, readable);
  } catch (error) {
    if (!(error instanceof OriginalError)) throw error;
    throw new RecordProblem(`${subject} has an "original" field that ${error.message}.`);
  }
}

export function maskedProblem(subject: string): RecordProblem {
  return new RecordProblem(
    `${subject} was masked in the export. Export it as a principal that is exempt from field masking.`,
  );
}

function parseSchemaId(text: string, subject: string): number {
  if (/^\d{1,10}$/.test(text) && Number(text) <= SCHEMA_ID_MAX) return Number(text);
  throw new RecordProblem(`${subject} has the schema ID ${excerpt(text)}. Use a positive integer.`);
}

function schemaContent(content: EncodedContent, schemaId: number): SchemaContent {
  const { data: json, message, subject, schemaType, fingerprint } = content;
  return {
    json,
    schemaId,
    ...(message === undefined ? {} : { message }),
    ...(subject === undefined ? {} : { subject }),
    ...(schemaType === undefined ? {} : { schemaType }),
    ...(fingerprint === undefined ? {} : { fingerprint }),
  };
}

export function decodeContent(content: EncodedContent, subject: string): DecodedContent {
  const { data, message, original } = content;
  const [encoding, id = content.schemaId] = content.encoding.trim().toLowerCase().split(":", 2);
  if (encoding === "masked") throw maskedProblem(subject);
  const schemaId = id === undefined ? undefined : parseSchemaId(id, subject);
  if (original !== undefined) {
    const bytes = originalBytes(original, { text: data, schemaId, message }, subject);
    if (bytes !== null) {
      return schemaId === undefined ? bytes : { bytes, source: schemaContent(content, schemaId) };
    }
  }
  if (isNumberType(encoding)) {
    const bytes = encodeNumber(data, encoding);
    if (bytes !== null) return bytes;
    throw new RecordProblem(
      `${subject} ${excerpt(data)} is not a valid ${encoding}. Use a decimal number in its range.`,
    );
  }
  switch (encoding) {
    case "text":
      return textBytes(data, subject);
    case "json":
      parseJson(data, subject);
      return textBytes(data, subject);
    case "hex":
      return hexBytes(data, subject);
    case "base64":
      return base64Bytes(data, subject);
    case "schema":
      if (schemaId === undefined) {
        throw new RecordProblem(
          `${subject} has the encoding "schema" but no schema ID. Add schemaId, or write schema:ID.`,
        );
      }
      requireWellFormed(data, subject);
      return original === undefined
        ? schemaContent(content, schemaId)
        : { ...schemaContent(content, schemaId), isEdited: true };
    default:
      throw new RecordProblem(
        `${subject} has the unknown encoding ${excerpt(content.encoding)}. ` +
          "Use text, json, hex, base64, schema or a number type such as int64.",
      );
  }
}
