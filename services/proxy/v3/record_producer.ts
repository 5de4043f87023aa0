/** Serializes and produces v3 records, and reports the result of each. */
import type { Caller } from "../../host.ts";
import type { RecordMetadata } from "../../../client/producer/producer.ts";
import { httpErrorOf, internalError, partitionNotFound } from "../http/errors.ts";
import { plainBytes } from "../records/plain.ts";
import { RecordSchemas } from "../records/schemas.ts";
import { TextBytes } from "../records/text_bytes.ts";
import { TopicWriter } from "../records/topic_writer.ts";
import type { Services } from "../services.ts";
import type { RecordFields } from "./record_fields.ts";
import { schemaBytes } from "./schema_data.ts";

/** A serialized key or value, with the format and schema details for the response. */
export interface Serialized {
  readonly bytes: Uint8Array | null;
  /** The new value for the record's schema ID header at `index`. */
  readonly header?: { readonly index: number; readonly value: Uint8Array };
  readonly details?: {
    readonly type: string;
    readonly subject?: string;
    readonly schema_id?: number;
    readonly schema_version?: number;
  };
}

const ABSENT: Serialized = { bytes: null };

/** Formats a time as `2026-02-05T19:14:42Z`, with a fraction only if it is nonzero. */
function timeText(milliseconds: number): string {
  const text = new Date(milliseconds).toISOString();
  return milliseconds % 1000 === 0 ? `${text.slice(0, -5)}Z` : text;
}

function dataSummary({ bytes, details }: Serialized) {
  return details && { ...details, size: bytes?.length ?? -1 };
}

function withSchemaHeader(
  headers: RecordFields["headers"],
  { header }: Serialized,
): RecordFields["headers"] {
  if (header === undefined) return headers;
  return headers.with(header.index, [headers[header.index][0], header.value]);
}

export interface ProducerOptions {
  readonly services: Services;
  readonly caller: Caller;
  /** The cluster ID from the request path. */
  readonly clusterId: string;
  readonly topic: string;
}

/** The response for a record that was written. */
export type Success = object;

export class RecordProducer implements AsyncDisposable {
  private readonly writer: TopicWriter;
  private readonly schemas: RecordSchemas;
  private readonly encoder = new TextBytes();
  /**
   * The last formatted timestamp. Formatting is slow, and consecutive records often share a
   * timestamp.
   */
  private time = { milliseconds: 0, text: timeText(0) };

  constructor(private readonly options: ProducerOptions) {
    this.schemas = new RecordSchemas(options.services.serviceHost, options.caller, options.topic);
    this.writer = new TopicWriter(options.services, options.caller, options.topic);
  }

  private serialize(
    record: RecordFields,
    isKey: boolean,
  ): Serialized | Promise<Serialized> {
    const data = isKey ? record.key : record.value;
    if (data === undefined) return ABSENT;
    const { format } = data;
    if (format === "BINARY" || format === "JSON" || format === "STRING") {
      return { bytes: plainBytes(format, data.data, this.encoder), details: { type: format } };
    }
    return schemaBytes(this.schemas, data, isKey, record.headers);
  }

  private success(written: RecordMetadata, key: Serialized, value: Serialized): Success {
    const { clusterId, topic } = this.options;
    const { timestamp } = written;
    if (timestamp !== this.time.milliseconds) {
      this.time = { milliseconds: timestamp, text: timeText(timestamp) };
    }
    return {
      cluster_id: clusterId,
      topic_name: topic,
      partition_id: written.partition,
      offset: written.offset,
      timestamp: this.time.text,
      key: dataSummary(key),
      value: dataSummary(value),
    };
  }

  /**
   * Queues a record. If that cannot be done synchronously, returns a promise that the caller must
   * await to preserve the order. Calls `callback` with the result. Throws if the record cannot be
   * queued.
   */
  produce(
    record: RecordFields,
    callback: (outcome: Success | Error) => void,
  ): void | Promise<void> {
    if (record.partition !== undefined && record.partition < 0) throw partitionNotFound();
    const key = this.serialize(record, true);
    if (key instanceof Promise) return this.produceAsync(record, key, null, callback);
    const value = this.serialize(record, false);
    if (value instanceof Promise || !this.writer.isOpen) {
      return this.produceAsync(record, key, value, callback);
    }
    this.write(record, key, value, callback);
  }

  /**
   * `value` is null if it must be serialized after the key, so that a failed value cannot leave the
   * key's rejection unhandled.
   */
  private async produceAsync(
    record: RecordFields,
    key: Serialized | Promise<Serialized>,
    value: Serialized | Promise<Serialized> | null,
    callback: (outcome: Success | Error) => void,
  ): Promise<void> {
    const keyBytes = key instanceof Promise ? await key : key;
    const valueBytes = await (value ?? this.serialize(record, false));
    await this.writer.open();
    this.write(record, keyBytes, valueBytes, callback);
  }

  private write(
    { partition, headers, timestamp = Date.now() }: RecordFields,
    key: Serialized,
    value: Serialized,
    callback: (outcome: Success | Error) => void,
  ): void {
    const input = {
      key: key.bytes,
      value: value.bytes,
      headers: withSchemaHeader(withSchemaHeader(headers, key), value),
      timestamp,
    };
    this.writer.write(input, partition, (outcome) => {
      callback(outcome instanceof Error ? outcome : this.success(outcome, key, value));
    });
  }

  /** Whether the caller must wait for `waitForCapacity`. */
  get isFull(): boolean {
    return this.writer.isFull;
  }

  /** Resolves once more records can be queued. */
  waitForCapacity(): Promise<void> {
    return this.writer.waitForCapacity();
  }

  /**
   * Returns the error body for one record, in a response whose HTTP status does not reflect the
   * failure.
   */
  failure(error: unknown) {
    const details = httpErrorOf(error);
    if (details !== null) return details.body(true);
    this.options.services.serviceHost.logger.error("REST proxy failed to produce a record", {
      error: error instanceof Error ? error.stack : String(error),
    });
    return internalError().body();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.writer[Symbol.asyncDispose]();
  }
}
