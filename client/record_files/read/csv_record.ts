/** Reads the rows of a CSV export or a plain `key,value` table. */
import {
  decodeContent,
  type DecodedContent,
  fileContent,
  fileRecord,
  parseJson,
} from "./content.ts";
import { excerpt, formatNames, type ReadContext, RecordProblem } from "./context.ts";
import { compactContent, exportContent, headerSlots } from "./json_content.ts";
import {
  checkTimestampUnit,
  isScientific,
  NO_TIMESTAMP,
  parseOrigin,
  parseTimestamp,
  parseTransaction,
} from "./metadata.ts";
import { type FileRecord, RecordFileError, type SkipReason } from "../types.ts";
import { CSV_COLUMNS } from "../write.ts";

const COLUMN_BY_SPELLING = new Map<string, string>(
  CSV_COLUMNS.map((name) => [name.replace("_", ""), name]),
);

/** Other tables use these names for data, so they have their special meaning only in an export. */
const EXPORT_ONLY_COLUMNS = ["time", "transaction", "partition_count"];

const FIELD_COLUMNS = {
  key: ["The key", "key_encoding", "key_message", "key_original", "key_fingerprint"],
  value: ["The value", "value_encoding", "value_message", "value_original", "value_fingerprint"],
} as const;

/** An export puts an apostrophe before text that a spreadsheet would run as a formula. */
const ESCAPED_FORMULA = /^'(?![+-]\d+(?:\.\d+)?$)[=+\-@\t\r']/;

/** The standard name of a column in any letter case and word separation, or undefined. */
export function recordColumn(name: string): string | undefined {
  return COLUMN_BY_SPELLING.get(name.toLowerCase().replace(/[\s_-]/g, ""));
}

type Cell = (column: string) => string;

export class CsvRecords {
  private readonly indexes = new Map<string, number>();
  readonly isExport: boolean;
  private previousTopic: string | undefined;

  /** Throws `RecordFileError`. */
  constructor(names: readonly string[], line: number, private readonly context: ReadContext) {
    this.isExport = names.some((name) => recordColumn(name)?.endsWith("_encoding"));
    const unknown: string[] = [];
    for (const [index, name] of names.entries()) {
      const column = recordColumn(name);
      if (column !== undefined && (this.isExport || !EXPORT_ONLY_COLUMNS.includes(column))) {
        this.indexes.set(column, index);
      } else if (name !== "") unknown.push(name);
    }
    const table = `${context.option("table")} to import each row as a JSON object`;
    if (!this.indexes.has("value")) {
      throw new RecordFileError(
        line,
        `There is no "value" column among ${formatNames(names.filter((name) => name !== ""))}. ` +
          `Use ${table}. If the file has no header row, add one such as "key,value" or use ${
            context.option("columns")
          }.`,
        ["table", "columns"],
      );
    }
    if (this.indexes.has("key_encoding") && !this.indexes.has("key")) {
      throw new RecordFileError(
        line,
        'The table has a "key_encoding" column but no "key" column. Add the keys, or remove both.',
      );
    }
    if (unknown.length > 0) {
      throw new RecordFileError(
        line,
        `The table has a "value" column and also ${
          formatNames(unknown)
        }, which a record has no field for. ` +
          `Remove the other columns, or use ${table}.`,
        ["table"],
      );
    }
  }

  /** The number of cells up to the key and the value. */
  get essentialWidth(): number {
    const columns = ["key_encoding", "key", "value_encoding", "value"];
    return Math.max(...columns.map((column) => this.indexes.get(column) ?? 0)) + 1;
  }

  /** Throws `RecordProblem`. */
  record(cells: readonly string[]): FileRecord | SkipReason {
    const cell: Cell = (column) => {
      const index = this.indexes.get(column);
      return index === undefined ? "" : cells[index] ?? "";
    };
    const record = parseTransaction(cell("transaction")) ??
      fileRecord(
        this.key(cell),
        this.value(cell),
        this.headers(cell("headers")),
        this.timestamp(cell),
        parseOrigin(cell("topic"), cell("partition"), cell("partition_count"), this.context),
      );
    if (cell("topic") !== "") this.previousTopic = cell("topic");
    return record;
  }

  private content(cell: Cell, field: "key" | "value"): DecodedContent {
    const [subject, encodingColumn, messageColumn, originalColumn, fingerprintColumn] =
      FIELD_COLUMNS[field];
    const text = cell(field);
    const encoding = cell(encodingColumn).trim();
    if (encoding.toLowerCase() === "null") {
      if (text === "") return null;
      throw new RecordProblem(`${subject} is not empty, but ${encodingColumn} is null. Clear one.`);
    }
    const isExported = encoding !== "" || (this.isExport && cell("offset") !== "");
    return decodeContent({
      encoding: encoding || "text",
      data: isExported && ESCAPED_FORMULA.test(text) ? text.slice(1) : text,
      message: cell(messageColumn).trim() || undefined,
      original: cell(originalColumn).trim() || undefined,
      fingerprint: cell(fingerprintColumn).trim() || undefined,
    }, subject);
  }

  private key(cell: Cell): DecodedContent {
    const isNull = cell("key") === "" && cell("key_encoding").trim() === "";
    if (!isNull) return this.content(cell, "key");
    if (this.indexes.has("key") && !this.isExport) {
      this.context.warn("emptyKey", "An empty key cell is imported as a null key.");
    }
    return null;
  }

  private value(cell: Cell): DecodedContent {
    const tombstone = cell("tombstone").trim().toLowerCase();
    if (tombstone === "true") {
      if (cell("value") === "") return null;
      throw new RecordProblem("The row has a value, but tombstone is true. Clear one.");
    }
    if (tombstone !== "" && tombstone !== "false") {
      throw new RecordProblem(
        `The tombstone column has ${excerpt(tombstone)}. Write true or false.`,
      );
    }
    if (cell("value") !== "" || cell("value_encoding").trim() !== "") {
      return this.content(cell, "value");
    }
    if (!this.indexes.has("value_encoding")) {
      this.context.warn(
        "emptyValue",
        "An empty value cell is imported as an empty string. For a tombstone, add a tombstone column with true.",
      );
      return new Uint8Array(0);
    }
    if (this.isOldTombstone(cell)) return null;
    throw new RecordProblem(
      "The value and its encoding are empty. Set value_encoding to null for a tombstone, or to text for an empty value.",
    );
  }

  /** Before exports had a tombstone column, a tombstone was an exported row without a value or its encoding. */
  private isOldTombstone(cell: Cell): boolean {
    if (this.indexes.has("tombstone") || !/^\d/.test(cell("offset").trim())) return false;
    // A spreadsheet's row of totals has an offset too, but no key, and a label in place of the topic.
    return cell("key_encoding") !== "" || cell("key") !== "" ||
      cell("topic") === (this.previousTopic ?? cell("topic"));
  }

  private headers(text: string): FileRecord["headers"] {
    if (text === "[]" || text.trim() === "") return [];
    return headerSlots(parseJson(text, "The headers cell")).map(({ name, value }) => [
      name,
      value.envelope?.unknown === undefined
        ? fileContent(exportContent(value))
        : compactContent(value),
    ]);
  }

  private timestamp(cell: Cell): number | undefined {
    const { context } = this;
    if (context.options.discardTimestamps) return undefined;
    const text = cell("timestamp").trim();
    // The time column survives a spreadsheet that rounds the timestamp.
    const usesTime = cell("time") !== "" && (!this.indexes.has("timestamp") || isScientific(text));
    const timestamp = parseTimestamp(usesTime ? cell("time") : text, context);
    if (!this.isExport) checkTimestampUnit(timestamp, text, context);
    if (cell("time") !== "" && !usesTime && Date.parse(cell("time")) !== timestamp) {
      context.warn("time", "The time column differs from the timestamp column, and is ignored.");
    }
    const isNone = cell("timestamp_type").trim().toLowerCase() === "none";
    return timestamp ?? (isNone ? NO_TIMESTAMP : undefined);
  }
}
