/**
 * Whether records bear the ids of schemas that belong to their topic (`confluent.value.schema.validation`). The
 * broker knows nothing of schemas: it is given this where nodes are put together.
 */
import type { BatchView } from "../../protocol/records/batch.ts";

/** How the subject is named that a schema has to belong to. */
export type SubjectNameStrategy =
  | "TopicNameStrategy"
  | "RecordNameStrategy"
  | "TopicRecordNameStrategy";

/** What a topic asks of its records; null where a key, or a value, may be anything. */
export interface SchemaRules {
  readonly key: SubjectNameStrategy | null;
  readonly value: SubjectNameStrategy | null;
}

export interface RefusedRecord {
  /** From 0 in its batch. */
  readonly batchIndex: number;
  readonly message: string;
}

/** A batch that is damaged is left to the log, which refuses it with the right error. */
export interface SchemaValidator {
  /** Whether it is known at once that nothing is wrong with any record of a batch. */
  accepts(batch: BatchView, topic: string, rules: SchemaRules): boolean;
  /** The records that are not acceptable by all that is registered by now. Throws `KafkaError` where that cannot be read. */
  refusals(batch: BatchView, topic: string, rules: SchemaRules): Promise<readonly RefusedRecord[]>;
}
