/**
 * Broker-side schema ID validation (`confluent.value.schema.validation`): checks that records carry
 * the ID of a schema registered for their topic. The broker does not depend on the schema registry;
 * the server injects an implementation.
 */
import type { Steps } from "../../lib/async/steps.ts";
import type { BatchView } from "../../protocol/records/batch.ts";

/** Determines the subject under which a record's schema must be registered. */
export type SubjectNameStrategy =
  | "TopicNameStrategy"
  | "RecordNameStrategy"
  | "TopicRecordNameStrategy";

/** A topic's validation settings. Null means that the key or value is not validated. */
export interface SchemaRules {
  readonly key: SubjectNameStrategy | null;
  readonly value: SubjectNameStrategy | null;
}

export interface RejectedRecord {
  /** The zero-based index of the record in its batch. */
  readonly batchIndex: number;
  readonly message: string;
}

/** Runs one pass over a batch. The batch is decompressed only for the duration of the pass. */
export type ScanBatch = <R>(pass: (batch: BatchView) => Steps<R>) => R | Promise<R>;

/**
 * Batches must be uncompressed. Malformed records pass, so that the log rejects them with the
 * correct error.
 */
export interface SchemaValidator {
  /**
   * The synchronous fast path: returns true if all records of the batch are already known to be
   * valid.
   */
  accepts(batch: BatchView, topic: string, rules: SchemaRules): boolean;
  /**
   * Returns the records that are invalid according to the latest registry state. Throws
   * `KafkaError` if that state cannot be read.
   */
  rejections(
    scan: ScanBatch,
    topic: string,
    rules: SchemaRules,
  ): Promise<readonly RejectedRecord[]>;
}
