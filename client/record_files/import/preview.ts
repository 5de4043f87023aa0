/** Shows parsed records in a bounded form, so that the user can check them before the import. */
import type { SerializedRecord } from "./types.ts";
import type { FileContent, FileRecord, SchemaContent } from "../types.ts";

export const PREVIEW_RECORDS_MAX = 20;
const HEADERS_MAX = 20;
const CONTENT_BYTES_MAX = 1_024;
const HEADER_BYTES_MAX = 128;

/** Control characters other than whitespace indicate binary data. */
const BINARY = /[^\P{Cc}\t\n\r]/u;

export interface PreviewContent {
  readonly encoding: "text" | "hex" | "schema";
  readonly data: string;
  readonly size: number;
  readonly truncated: boolean;
  readonly schemaId: number | null;
}

export interface PreviewRecord {
  readonly line: number;
  readonly partition: number;
  readonly timestamp: number | null;
  readonly key: PreviewContent | null;
  readonly value: PreviewContent | null;
  readonly headers: { readonly name: string; readonly value: PreviewContent | null }[];
}

function decodeText(bytes: Uint8Array, truncated: boolean): string | null {
  try {
    const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
    const text = decoder.decode(bytes, { stream: truncated });
    return BINARY.test(text) ? null : text;
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}

function previewContent(
  bytes: Uint8Array | null,
  bytesMax: number,
  source?: FileContent | SchemaContent,
): PreviewContent | null {
  if (bytes === null) return null;
  const size = bytes.length;
  if (source != null && !(source instanceof Uint8Array)) {
    const { json, schemaId } = source;
    const data = json.slice(0, bytesMax).toWellFormed();
    return { encoding: "schema", data, size, truncated: json.length > bytesMax, schemaId };
  }
  const shown = bytes.subarray(0, bytesMax);
  const truncated = size > bytesMax;
  const text = decodeText(shown, truncated);
  const encoding = text === null ? "hex" : "text";
  return { encoding, data: text ?? shown.toHex(), size, truncated, schemaId: null };
}

export function previewRecord(
  line: number,
  partition: number,
  source: FileRecord,
  { key, value, headers }: SerializedRecord,
): PreviewRecord {
  return {
    line,
    partition,
    timestamp: source.timestamp ?? null,
    key: previewContent(key, CONTENT_BYTES_MAX, source.keySource ?? source.key),
    value: previewContent(value, CONTENT_BYTES_MAX, source.valueSource ?? source.value),
    headers: headers.slice(0, HEADERS_MAX).map(([name, value]) => ({
      name: new TextDecoder().decode(name.subarray(0, HEADER_BYTES_MAX)),
      value: previewContent(value, HEADER_BYTES_MAX),
    })),
  };
}
