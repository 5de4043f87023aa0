/** Writes records of version 3 of the API, and says what became of each. */
import type { ClusterClient } from "../../../client/cluster.ts";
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

/** A key or value in bytes, and what is told of how it was written. */
export interface Serialized {
  readonly bytes: Uint8Array | null;
  /** The new value for the record's schema ID header at `index`. */
  readonly header?: { readonly index: number; readonly value: Uint8Array };
  readonly told?: {
    readonly type: string;
    readonly subject?: string;
    readonly schema_id?: number;
    readonly schema_version?: number;
  };
}

const NOTHING: Serialized = { bytes: null };

/** `2026-02-05T19:14:42Z`, with a fraction only where there is one. */
function timeText(milliseconds: number): string {
  const text = new Date(milliseconds).toISOString();
  return milliseconds % 1000 === 0 ? `${text.slice(0, -5)}Z` : text;
}

function dataTold({ bytes, told }: Serialized) {
  return told && { ...told, size: bytes?.length ?? -1 };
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
  readonly client: ClusterClient;
  readonly asker: Caller;
  /** As the client calls the cluster. */
  readonly clusterId: string;
  readonly topic: string;
}

/** What was written, in the form of an answer. */
export type Success = object;

export class RecordProducer implements AsyncDisposable {
  private readonly writer: TopicWriter;
  private readonly schemas: RecordSchemas;
  private readonly texts = new TextBytes();
  /** Many records have the same time, and to write it takes long. */
  private time = { milliseconds: 0, text: timeText(0) };

  constructor(private readonly options: ProducerOptions) {
    this.schemas = new RecordSchemas(options.services.surface, options.asker, options.topic);
    this.writer = new TopicWriter(options.services, options.client, options.topic);
  }

  private serialize(
    record: RecordFields,
    isKey: boolean,
  ): Serialized | Promise<Serialized> {
    const data = isKey ? record.key : record.value;
    if (data === undefined) return NOTHING;
    const { format } = data;
    if (format === "BINARY" || format === "JSON" || format === "STRING") {
      return { bytes: plainBytes(format, data.data, this.texts), told: { type: format } };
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
      key: dataTold(key),
      value: dataTold(value),
    };
  }

  /**
   * Takes a record, at once where that can be, else by a promise: so records keep their order. `tell` is called
   * once it is written. Throws where it cannot be.
   */
  produce(
    record: RecordFields,
    tell: (outcome: Success | Error) => void,
  ): void | Promise<void> {
    if (record.partition !== undefined && record.partition < 0) throw partitionNotFound();
    const key = this.serialize(record, true);
    if (key instanceof Promise) return this.produceLater(record, key, null, tell);
    const value = this.serialize(record, false);
    if (value instanceof Promise || !this.writer.isOpen) {
      return this.produceLater(record, key, value, tell);
    }
    this.write(record, key, value, tell);
  }

  /** `value` is null where it waits for the key: nobody would hear of a key that fails after its value did. */
  private async produceLater(
    record: RecordFields,
    key: Serialized | Promise<Serialized>,
    value: Serialized | Promise<Serialized> | null,
    tell: (outcome: Success | Error) => void,
  ): Promise<void> {
    const keyBytes = key instanceof Promise ? await key : key;
    const valueBytes = await (value ?? this.serialize(record, false));
    await this.writer.open();
    this.write(record, keyBytes, valueBytes, tell);
  }

  private write(
    { partition, headers, timestamp = Date.now() }: RecordFields,
    key: Serialized,
    value: Serialized,
    tell: (outcome: Success | Error) => void,
  ): void {
    const input = {
      key: key.bytes,
      value: value.bytes,
      headers: withSchemaHeader(withSchemaHeader(headers, key), value),
      timestamp,
    };
    this.writer.write(input, partition, (outcome) => {
      tell(outcome instanceof Error ? outcome : this.success(outcome, key, value));
    });
  }

  /** Whether whoever produces has to wait for `room`. */
  get isFull(): boolean {
    return this.writer.isFull;
  }

  /** Fulfils once more may be written. */
  room(): Promise<void> {
    return this.writer.room();
  }

  /** How a failure is told within an answer whose status says nothing of it. */
  failure(error: unknown) {
    const told = httpErrorOf(error);
    if (told !== null) return told.body(true);
    this.options.services.surface.logger.error("a record could not be written by the REST proxy", {
      error: error instanceof Error ? error.stack : String(error),
    });
    return internalError().body();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.writer[Symbol.asyncDispose]();
  }
}
