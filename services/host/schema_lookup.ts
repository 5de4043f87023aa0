/** How the broker asks the schema registry whether records may use a schema (`confluent.value.schema.validation`). */
import type { Listeners } from "../../lib/async/listeners.ts";
import type { SubjectNameStrategy } from "../../protocol/records/schema_validator.ts";

/** A verdict that depends on longer message indexes, of a deeply nested message, is not cached. */
export const CACHED_INDEX_BYTES_MAX = 6;

export interface SchemaUse {
  readonly topic: string;
  readonly isKey: boolean;
  readonly strategy: SubjectNameStrategy;
}

export interface SchemaQuery extends SchemaUse {
  /** Null if the key or value has no schema ID. */
  readonly marked: {
    readonly mark: { readonly id: number } | { readonly guid: string };
    /** Only the bytes that would be the message indexes if the schema is Protobuf. */
    readonly data: Uint8Array;
  } | null;
}

export type SchemaVerdict =
  & {
    /** False if the result also depends on the Protobuf message indexes at the start of the data. */
    readonly isCacheable: boolean;
  }
  & (
    | { readonly isValid: true }
    /** `isRetriable` means that a newly registered schema could change the result. */
    | { readonly isValid: false; readonly message: string; readonly isRetriable: boolean }
  );

/** Called with a valid verdict if the broker may cache it, and with an invalid one to withdraw it. */
export type SchemaListener = (query: SchemaQuery, verdict: SchemaVerdict) => void;

/** The registry's side. */
export interface SchemaLookup {
  /** Throws `KafkaError` if the registry's state cannot be read. */
  check(queries: readonly SchemaQuery[]): Promise<SchemaVerdict[]>;
  close(): void;
}

/** The broker's side. */
export interface SchemaSource {
  readonly onSchemaValidity: Listeners<Parameters<SchemaListener>>;
  /** Withdraws all cached verdicts, because the registry has stopped. */
  readonly onSchemasLost: Listeners<[]>;
  /** Throws `KafkaError` if the registry is unavailable. */
  checkSchemas(queries: readonly SchemaQuery[]): Promise<SchemaVerdict[]>;
}
