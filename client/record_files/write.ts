/** Serializes records to the two export formats, JSON Lines and CSV (RFC 4180). */

/** A key, a value or a header value in its readable form. */
export interface WrittenContent {
  readonly encoding: string;
  readonly data: string;
  readonly masked: boolean;
  readonly schema:
    | { readonly id: number; readonly message?: string; readonly fingerprint?: string }
    | null;
  /** The result of `formatOriginal`, if `data` does not determine the bytes. */
  readonly original?: string;
}

export interface WrittenHeader {
  readonly name: string;
  readonly nameOriginal?: string;
  readonly value: WrittenContent | null;
}

/** The fields that both formats have. JSON Lines also keeps any other field of the object. */
export interface WrittenRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: string;
  readonly timestamp: string | null;
  readonly timestampType: string;
  readonly key: WrittenContent | null;
  readonly value: WrittenContent | null;
  readonly headers: readonly WrittenHeader[];
  readonly transaction: string | null;
  /** The topic's partition count, from which an import sees whether the partitions fit. */
  readonly partitionCount?: number;
}

export interface ExportWriter {
  readonly contentType: string;
  /** The text before the first record. */
  readonly header: string;
  readonly lineEnd: string;
  /** One record, without a trailing newline. */
  format(record: WrittenRecord): string;
}

/** Scripts address columns by position, so new ones go at the end. */
export const CSV_COLUMNS = [
  "topic",
  "partition",
  "offset",
  "timestamp",
  "key_encoding",
  "key",
  "value_encoding",
  "value",
  "headers",
  "time",
  "timestamp_type",
  "tombstone",
  "transaction",
  "key_message",
  "value_message",
  "key_original",
  "value_original",
  "key_fingerprint",
  "value_fingerprint",
  "partition_count",
] as const;

export const EXPORT_WRITERS = {
  jsonl: {
    contentType: "application/jsonl; charset=utf-8",
    header: "",
    lineEnd: "\n",
    format: (record) => JSON.stringify(record),
  },
  csv: {
    contentType: "text/csv; charset=utf-8",
    header: `${CSV_COLUMNS.join(",")}\r\n`,
    lineEnd: "\r\n",
    format: csvRow,
  },
} as const satisfies Record<string, ExportWriter>;

export type ExportFormat = keyof typeof EXPORT_WRITERS;

/** Spreadsheets execute text that starts like this. The apostrophe that prevents it must be escaped too. */
const FORMULA = /^[=+\-@\t\r']/;
const NUMBER = /^[+-]?\d+(?:\.\d+)?$/;

/** Many CSV parsers trim whitespace outside quotes. */
const NEEDS_QUOTES = /[",\r\n]|^\s|\s$/;

function cell(text: string): string {
  const safe = FORMULA.test(text) && !NUMBER.test(text) ? `'${text}` : text;
  return NEEDS_QUOTES.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}

function encodingLabel({ masked, encoding, schema }: WrittenContent): string {
  if (masked) return "masked";
  return schema === null ? encoding : `${encoding}:${schema.id}`;
}

/** Null is the only content without an encoding. */
function contentCells(content: WrittenContent | null): string {
  return content === null ? "," : `${encodingLabel(content)},${cell(content.data)}`;
}

function headersCell(headers: readonly WrittenHeader[]): string {
  if (headers.length === 0) return "";
  return cell(JSON.stringify(headers.map(({ name, nameOriginal, value }) => ({
    name,
    nameOriginal,
    value: value && { encoding: encodingLabel(value), data: value.data },
  }))));
}

/** Empty if there is no timestamp, or if it is outside the range of `Date`. */
function isoTime(timestamp: string | null): string {
  return timestamp === null ? "" : cell(new Date(Number(timestamp)).toJSON() ?? "");
}

function csvRow(record: WrittenRecord): string {
  const { key, value, timestamp } = record;
  return [
    cell(record.topic),
    record.partition,
    record.offset,
    timestamp ?? "",
    contentCells(key),
    contentCells(value),
    headersCell(record.headers),
    isoTime(timestamp),
    record.timestampType,
    value === null ? "true" : "",
    record.transaction ?? "",
    key?.schema?.message ?? "",
    value?.schema?.message ?? "",
    key?.original ?? "",
    value?.original ?? "",
    key?.schema?.fingerprint ?? "",
    value?.schema?.fingerprint ?? "",
    record.partitionCount ?? "",
  ].join(",");
}
