/** How a record stands in JSON, wherever it is shown: as the REST API declares it. */
import type { Batch, Content, Encoding, Record } from "../api/records.ts";

export type BatchJson = Batch;
export type ContentJson = Content;
export type RecordJson = Record;
export type SchemaJson = NonNullable<Content["schema"]>;
export type TimestampType = Record["timestampType"];
export type TransactionState = NonNullable<Record["transaction"]>;
export type { Encoding };
