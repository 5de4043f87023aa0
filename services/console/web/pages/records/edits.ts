/** The state of the produce dialog's fields, and its conversion to a request. */
import { isNumberType, NUMBER_TYPES } from "../../../../../lib/text/binary_numbers.ts";
import type { Content, Header, NewContent, NewHeader, RecordPart } from "../../../api/records.ts";

export const FORMATS = [
  "text",
  "json",
  "hex",
  "base64",
  "schema",
  ...NUMBER_TYPES,
  "null",
] as const;
export type Format = typeof FORMATS[number];

export interface SchemaChoice {
  readonly subject: string;
  /** A version number, `latest`, or `original` for the schema of the source record. */
  readonly version: string;
  /** Null for the schema's first message. */
  readonly message: string | null;
  readonly idIn: "prefix" | "header";
}

export interface Edit {
  /** Null until the default is known or the user has chosen. */
  readonly format: Format | null;
  readonly text: string;
  readonly schema: SchemaChoice;
}

export interface HeaderEdit {
  readonly name: string;
  readonly text: string;
  readonly sourceIndex?: number;
}

export const MASK = "***";

export const schemaHeaderOf = (part: RecordPart) => `__${part}_schema_id`;

/** The text as a textarea returns it. */
export function withLf(text: string): string {
  return text.replace(/\r\n?/g, "\n");
}

function hasOnlyCrlf(text: string): boolean {
  return text.includes("\r\n") && !/\r(?!\n)|(?<!\r)\n/.test(text);
}

/** Whether editing the text in a textarea changes line endings that cannot be restored. */
export function losesLineEndings({ encoding, data }: Content): boolean {
  return encoding !== "schema" && data.includes("\r") && !hasOnlyCrlf(data);
}

/** The original in another format, or null if it has no exact form there. */
export function originalText(original: Content, format: Format | null): string | null {
  const { encoding, data, masked } = original;
  if (format === encoding) return withLf(data);
  if (masked || encoding === "schema" || isNumberType(encoding)) return null;
  if (format === "text" || format === "json") return encoding === "hex" ? null : withLf(data);
  if (format !== "hex" && format !== "base64") return null;
  const bytes = encoding === "hex"
    ? Uint8Array.from({ length: data.length / 2 }, (_, i) => parseInt(data.substr(i * 2, 2), 16))
    : new TextEncoder().encode(data);
  return format === "hex"
    ? Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("")
    : btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}

/** `original` is undefined for a new record. */
export function initialEdit(
  topic: string,
  part: RecordPart,
  original: Content | null | undefined,
  headers: readonly Header[],
): Edit {
  const isInHeader = headers.some(({ name, value }) => value && name === schemaHeaderOf(part));
  return {
    format: original === undefined ? null : original?.encoding ?? "null",
    text: withLf(original?.data ?? ""),
    schema: {
      subject: original?.schema?.subject ?? `${topic}-${part}`,
      version: original?.schema ? "original" : "latest",
      message: original?.schema?.message ?? null,
      idIn: isInHeader ? "header" : "prefix",
    },
  };
}

/** Whether the edit still represents the original bytes. */
export function isUnedited(edit: Edit, initial: Edit, original: Content | null): boolean {
  if (original === null) return edit.format === "null";
  const isSameSchema = JSON.stringify(edit.schema) === JSON.stringify(initial.schema);
  return edit.text === originalText(original, edit.format) &&
    (edit.format !== "schema" || isSameSchema);
}

/** Restores the original's CRLF line endings, and allows spaces between the digits of binary formats. */
export function plainContent(
  encoding: Content["encoding"],
  text: string,
  original?: Content | null,
): NewContent {
  if (encoding === "hex" || encoding === "base64") {
    return { encoding, data: text.replace(/\s/g, "") };
  }
  const isCrlf = original != null && hasOnlyCrlf(original.data);
  return { encoding, data: isCrlf ? text.replaceAll("\n", "\r\n") : text };
}

export function initialHeaders(headers: readonly Header[]): HeaderEdit[] {
  return headers.map(({ name, value }, sourceIndex) => ({
    name: withLf(name),
    text: withLf(value?.data ?? ""),
    sourceIndex,
  }));
}

/** Omits the names and values that were not edited, so that the server copies their bytes. */
export function newHeaders(
  edits: readonly HeaderEdit[],
  originals: readonly Header[],
): NewHeader[] {
  return edits.map(({ name, text, sourceIndex }) => {
    if (sourceIndex === undefined) return { name, value: { data: text } };
    const original = originals[sourceIndex];
    const encoding = original.value?.encoding === "hex" ? "hex" : "text";
    return {
      sourceIndex,
      name: name === withLf(original.name) ? undefined : name,
      value: text === withLf(original.value?.data ?? "")
        ? undefined
        : plainContent(encoding, text, original.value),
    };
  });
}

/** A row that was added and left empty. */
export function isBlank({ name, text, sourceIndex }: HeaderEdit): boolean {
  return sourceIndex === undefined && name === "" && text === "";
}
