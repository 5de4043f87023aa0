/**
 * The JSON representation of a record, as declared by the REST API and used everywhere records are
 * displayed.
 */
import type { Batch, Content, Encoding, Record } from "../console/api/records.ts";

export type BatchJson = Batch;
export type ContentJson = Content;
export type RecordJson = Record;
export type SchemaJson = NonNullable<Content["schema"]>;
export type TimestampType = Record["timestampType"];
export type { Encoding };
