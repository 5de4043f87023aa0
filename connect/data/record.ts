/** The records that pass between connectors, transforms and converters. */
import type { Schema } from "./schema.ts";
import type { Value } from "./value.ts";

export interface SchemaAndValue {
  readonly schema: Schema | null;
  readonly value: Value;
}

export interface Header extends SchemaAndValue {
  readonly key: string;
}

/** The position of a record in Kafka. */
export interface RecordOrigin {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

export interface ConnectRecord {
  readonly topic: string;
  /** Null lets the producer choose. */
  readonly partition: number | null;
  readonly keySchema: Schema | null;
  readonly key: Value;
  readonly valueSchema: Schema | null;
  readonly value: Value;
  readonly timestamp: number | null;
  readonly headers: readonly Header[];
  /** Where a sink's record was read. Transforms do not change it. Null for a source's record. */
  readonly origin: RecordOrigin | null;
  /** For the tombstone of a CDC source: the preceding delete event, as the source emitted it. */
  readonly deleteEvent?: ConnectRecord;
}

export interface SinkRecord extends ConnectRecord {
  readonly origin: RecordOrigin;
}

export type Json = null | boolean | number | bigint | string | readonly Json[] | JsonObject;

/** An integer is a `bigint` only if it is not a safe `number`. */
export interface JsonObject {
  readonly [key: string]: Json;
}

/** A source's position in one of its partitions, such as `{filename}` and `{position}`. Null deletes it. */
export interface SourceOffset {
  readonly partition: JsonObject;
  readonly offset: JsonObject | null;
}
