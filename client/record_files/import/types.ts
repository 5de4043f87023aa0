/** The errors of an import, and its interface to the schema registry, which is in a higher layer. */
import type { CompleteRecord } from "../../../protocol/records/builder.ts";
import type { FileRecord, OptionName, SchemaContent } from "../types.ts";

/** The options that may resolve a problem. */
export type ImportOptionName = OptionName | "keepPartitions" | "message" | "keyMessage";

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

/** The subject name strategy by which the topic validates keys and values, or null if it does not. */
export interface SchemaValidation {
  readonly key: string | null;
  readonly value: string | null;
}

export type SerializedRecord = Omit<CompleteRecord, "timestamp">;

export interface ImportSchemas {
  /** Serializes JSON with its schema and checks the schema IDs in bytes. Throws `RejectedRecordError`. */
  serialize(record: FileRecord, warn: (message: string) => void): Promise<SerializedRecord>;
  /** Decodes a part for the preview. Returns null unless the user chose its schema. */
  decode(record: SerializedRecord, part: "key" | "value"): Promise<SchemaContent | null>;
  /** Throws `RejectedRecordError` if the broker's schema validation would reject the record. */
  validate(record: SerializedRecord, validation: SchemaValidation): Promise<void>;
}
