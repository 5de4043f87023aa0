/** The options and results of `readRecordFile` in read.ts. */

/** JSON text that still has to be serialized with a schema of the registry. */
export interface SchemaContent {
  readonly json: string;
  readonly schemaId: number;
  /** The full name of the Protobuf message, if the file specifies it. */
  readonly message?: string;
  /** The subject and type that the ID had in the exporting registry, if the file specifies them. */
  readonly subject?: string;
  readonly schemaType?: string;
  /** Identifies the exported schema by its content. Exports up to version 0.4.0 have none. */
  readonly fingerprint?: string;
  /** Set if the file has original bytes for this content, but its text was edited. */
  readonly isEdited?: true;
}

/** A key, a value or a header value. */
export type FileContent = Uint8Array | SchemaContent | null;

export interface FileRecord {
  readonly key: FileContent;
  /** Null only if the file explicitly requests a tombstone. */
  readonly value: FileContent;
  /** The readable form, if the key or value is the original bytes of JSON that a schema decoded. */
  readonly keySource?: SchemaContent;
  readonly valueSource?: SchemaContent;
  /** In a row of a CSV table, the columns without a declared type. They are strings in the value. */
  readonly untypedColumns?: ReadonlySet<string>;
  readonly headers: readonly (readonly [name: Uint8Array, value: FileContent])[];
  /** Unix time in milliseconds. Undefined if the file has none or the caller discards timestamps. */
  readonly timestamp: number | undefined;
  /** Undefined if the file has none or the caller discards partitions. */
  readonly partition: number | undefined;
  /** The topic from which the record was read, if the file names it. */
  readonly topic?: string;
  /** The partition count of that topic. Exports up to version 0.4.0 have none. */
  readonly partitionCount?: number;
}

export const SEPARATORS = [",", ";", "\t", "|"] as const;

export const COLUMN_TYPES = ["string", "number", "boolean", "json"] as const;
export type ColumnType = typeof COLUMN_TYPES[number];

/** Table mode: each CSV row or JSON object becomes the JSON value of one record. */
export interface TableOptions {
  /** The column or field that provides the key. It also stays in the value. */
  readonly keyColumn?: string;
  /** Types of CSV columns by name (default: string). An empty cell of another type is null. */
  readonly types?: ReadonlyMap<string, ColumnType>;
}

/**
 * What `{"value":{"data":"x"}}` means: the text `x` (`export`, the form of exports and the records
 * API), or the object itself (`compact`, the form of `consume --json`).
 */
export type JsonDialect = "export" | "compact";

/** The options that messages refer to. */
export type OptionName =
  | "encoding"
  | "format"
  | "separator"
  | "columns"
  | "table"
  | "keyColumn"
  | "types"
  | "dialect"
  | "discardTimestamps"
  | "discardPartitions"
  | "keepPartitions";

export interface ReadOptions {
  /** The name of the text encoding (default: detect UTF-8, UTF-16 and UTF-32). */
  readonly encoding?: string;
  /** Default: detected from the content. `json` covers JSON Lines, arrays and indented objects. */
  readonly format?: "csv" | "json";
  /** The format to assume if the content does not reveal it, such as that of the Content-Type. */
  readonly formatHint?: "csv" | "json";
  /** The CSV separator, one character (default: detected). */
  readonly separator?: string;
  /** The column names of a CSV file that has no header row. */
  readonly columns?: readonly string[];
  readonly table?: TableOptions;
  /** The dialect of every JSON record, as the user specified it. */
  readonly dialect?: JsonDialect;
  /** The dialect of JSON records that are valid in both. Without it, they are rejected. */
  readonly defaultDialect?: JsonDialect;
  /** Do not parse timestamps, so that invalid ones do not reject their records. */
  readonly discardTimestamps?: boolean;
  /** Do not parse partitions, for the same reason. */
  readonly discardPartitions?: boolean;
  /** Lowers the size limit of one row or JSON object. */
  readonly recordCharactersMax?: number;
  /** How messages spell each option for the user, such as `--table` or `table=true`. */
  readonly optionNames?: Readonly<Partial<Record<OptionName, string>>>;
}

/** What was detected. It precedes the first record; an empty file has none. */
export interface FileDescription {
  readonly type: "description";
  readonly encoding: string;
  /** `jsonl` is one object per line; `json` is an array or a sequence of indented objects. */
  readonly format: "csv" | "jsonl" | "json";
  /** CSV only. */
  readonly separator?: string;
  /** CSV only: the column names as the file spells them. */
  readonly columns?: readonly string[];
}

export interface Position {
  /** The physical line on which the record starts, from 1. */
  readonly line: number;
  /** The number of the record in the file, from 1. Rejected and skipped records count too. */
  readonly ordinal: number;
}

export interface RecordItem extends Position {
  readonly type: "record";
  readonly record: FileRecord;
}

/** A record that cannot be imported. The message has the cause and the fix, but not the line. */
export interface RejectedItem extends Position {
  readonly type: "rejected";
  readonly message: string;
  /** Options that may resolve the problem. */
  readonly options: readonly OptionName[];
}

export type SkipReason = "aborted" | "pending" | "control";

/** An exported record that a read_committed consumer would not receive. */
export interface SkippedItem extends Position {
  readonly type: "skipped";
  readonly reason: SkipReason;
}

/** Each kind of warning is reported once per file, at its first line. */
export interface WarningItem {
  readonly type: "warning";
  readonly line: number;
  readonly message: string;
}

export type ReadItem = FileDescription | RecordItem | RejectedItem | SkippedItem | WarningItem;

/** The file cannot be read from `line` on. All items before that line have been yielded. */
export class RecordFileError extends Error {
  override name = "RecordFileError";

  /** `reason` has the cause and the fix. For an encoding problem, `cause` is the `TextEncodingError`. */
  constructor(
    readonly line: number,
    readonly reason: string,
    /** Options that may resolve the problem. */
    readonly options: readonly OptionName[] = [],
    errorOptions?: ErrorOptions,
  ) {
    super(`Line ${line}: ${reason}`, errorOptions);
  }
}
