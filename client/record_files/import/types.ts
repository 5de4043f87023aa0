/** The errors of an import, and its interface to the schema registry, which is in a higher layer. */
import type { CompleteRecord } from "../../../protocol/records/builder.ts";
import { type FileRecord, type OptionName, RecordFileError, type SchemaContent } from "../types.ts";

/** The options that may resolve a problem. */
export type ImportOptionName = OptionName | "message" | "keyMessage";

/** How messages spell the options that resolve a refusal, such as `--discard-timestamps`. */
export type OptionSpellings = Readonly<
  Record<"discardTimestamps" | "discardPartitions" | "keepPartitions", string>
>;

export class InvalidOptionError extends Error {
  override name = "InvalidOptionError";

  constructor(readonly option: OptionName, message: string) {
    super(message);
  }
}

/** One record cannot be imported. The import continues with the next one. */
export class RejectedRecordError extends Error {
  override name = "RejectedRecordError";

  constructor(message: string, readonly options: readonly ImportOptionName[] = []) {
    super(message);
  }
}

/**
 * The record on `line` would be lost, misread or misplaced in this topic. The cause is not that record
 * alone, so the import stops, and drops the records that it has not sent yet.
 */
export class ImportRefusedError extends RecordFileError {
  override name = "ImportRefusedError";
}

/** Retention may have deleted written records, so the import cannot be resumed. */
export class RecordsExpiredError extends RecordFileError {
  override name = "RecordsExpiredError";
}

/** The registry has no schema with which consumers would read an exported record correctly. */
export class SchemaMismatchError extends Error {
  override name = "SchemaMismatchError";
}

/** The subject name strategy by which the topic validates keys and values, or null if it does not. */
export interface SchemaValidation {
  readonly key: string | null;
  readonly value: string | null;
}

export type SerializedRecord = Omit<CompleteRecord, "timestamp">;

export interface ImportSchemas {
  /**
   * Serializes JSON with its schema, and gives exported bytes the ID that their schema has in this
   * registry. Throws `RejectedRecordError` and `SchemaMismatchError`.
   */
  serialize(record: FileRecord, warn: (message: string) => void): Promise<SerializedRecord>;
  /** Decodes a part for the preview. Returns null unless the user chose its schema. */
  decode(record: SerializedRecord, part: "key" | "value"): Promise<SchemaContent | null>;
  /** Throws `RejectedRecordError` if the broker's schema validation would reject the record. */
  validate(record: SerializedRecord, validation: SchemaValidation): Promise<void>;
}
