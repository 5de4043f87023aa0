/** Renders a topic's records for a caller, with schema decoding and masking. */
import { formatOriginal } from "../../client/record_files/original.ts";
import { type MarkedPayload, readSchemaMark } from "../../client/schema_registry/wire_format.ts";
import { type BatchView, NO_SEQUENCE } from "../../protocol/records/batch.ts";
import { compressionName } from "../../protocol/records/compression/compression.ts";
import type { Header } from "../registry/schemas/payload.ts";
import {
  contentJson,
  type ContentOptions,
  type Decoded,
  DISPLAY_BYTES_MAX,
  type Format,
  isLossy,
} from "./content.ts";
import { MASK, type Masks } from "./masks.ts";
import type { BatchJson, ContentJson, RecordJson, TimestampType } from "./record_json.ts";
import type { StoredRecord } from "../../client/consumer/stored_records.ts";

/**
 * Decodes a payload with the schema that it references, or returns null if it cannot. Returns
 * synchronously if the schema is cached, and a promise otherwise.
 */
export type DecodeBySchema = (
  payload: MarkedPayload,
  topic: string,
  isKey: boolean,
) => Decoded | null | Promise<Decoded | null>;

/** A record with its schema-decoded key and value. Each is null if it has no schema. */
export interface DecodedRecord {
  readonly record: StoredRecord;
  readonly key: Decoded | null;
  readonly value: Decoded | null;
}

export interface RecordViewOptions {
  readonly topic: string;
  readonly masks: Masks;
  readonly decode?: DecodeBySchema | null;
  readonly keyFormat?: Format;
  readonly valueFormat?: Format;
  /** The limit for each key and value. Infinity disables truncation. */
  readonly bytesMax?: number;
  /** For exports: add the original bytes to keys and values whose text does not determine them. */
  readonly withOriginal?: boolean;
}

const NO_TIMESTAMP = -1;

const lenientDecoder = new TextDecoder();
const bomPreservingDecoder = new TextDecoder("utf-8", { ignoreBOM: true });

function headerName(bytes: Uint8Array): Omit<RecordJson["headers"][number], "value"> {
  const name = bomPreservingDecoder.decode(bytes);
  if (!isLossy(bytes, name)) return { name };
  return { name, nameLossy: true, nameOriginal: formatOriginal(bytes, { text: name }) };
}

function decodeHeaderName([name, value]: StoredRecord["headers"][number]): Header {
  return [lenientDecoder.decode(name), value];
}

function findSchemaMark(
  { key, value, headers }: StoredRecord,
  isKey: boolean,
): MarkedPayload | null {
  const bytes = isKey ? key : value;
  return bytes &&
    readSchemaMark(bytes, isKey, headers.length === 0 ? [] : headers.map(decodeHeaderName));
}

/** The key or value as the caller may see it. `options.masks` must be those of the record. */
export function partJson(
  decoded: DecodedRecord,
  part: "key" | "value",
  options: ContentOptions,
): ContentJson | null {
  const { record } = decoded;
  const isUndecodable = !options.masks.isEmpty && decoded[part] === null &&
    findSchemaMark(record, part === "key") !== null;
  const partOptions = isUndecodable ? { ...options, referencesSchema: true } : options;
  return contentJson(record[part], decoded[part], partOptions);
}

/** A header's value as the caller may see it. `options.masks` must be those of the record. */
export function headerJson(
  name: string,
  value: Uint8Array | null,
  options: ContentOptions,
): ContentJson | null {
  const content = contentJson(value, null, options);
  return options.masks.masksHeader(name) ? fullyMasked(content) : content;
}

function batchJson(batch: BatchView): BatchJson {
  const { hasProducerId, baseSequence } = batch;
  return {
    baseOffset: String(batch.baseOffset),
    records: batch.recordCount,
    bytes: batch.size,
    compression: compressionName(batch.compression),
    leaderEpoch: batch.leaderEpoch,
    producerId: hasProducerId ? String(batch.producerId) : null,
    producerEpoch: hasProducerId ? batch.producerEpoch : null,
    baseSequence: baseSequence === NO_SEQUENCE ? null : baseSequence,
  };
}

function timestampType(batch: BatchView, timestamp: number): TimestampType {
  if (timestamp === NO_TIMESTAMP) return "none";
  return batch.isLogAppendTime ? "append" : "create";
}

export class RecordView {
  constructor(private readonly options: RecordViewOptions) {}

  private decoded(record: StoredRecord, isKey: boolean) {
    const { decode, topic } = this.options;
    if (!decode) return null;
    const marked = findSchemaMark(record, isKey);
    return marked && decode(marked, topic, isKey);
  }

  /** Decodes a record's key and value, synchronously unless a schema has to be looked up. */
  decode(record: StoredRecord): DecodedRecord | Promise<DecodedRecord> {
    const key = this.decoded(record, true);
    const value = record.control === null ? this.decoded(record, false) : null;
    if (!(key instanceof Promise) && !(value instanceof Promise)) return { record, key, value };
    return Promise.all([key, value]).then(([key, value]) => ({ record, key, value }));
  }

  /** Decodes a record and renders it as JSON. */
  render(partition: number, record: StoredRecord): RecordJson | Promise<RecordJson> {
    const decoded = this.decode(record);
    return decoded instanceof Promise
      ? decoded.then((decoded) => this.renderDecoded(partition, decoded))
      : this.renderDecoded(partition, decoded);
  }

  renderDecoded(partition: number, decoded: DecodedRecord): RecordJson {
    const { record } = decoded;
    const { topic, keyFormat = "auto", valueFormat = "auto" } = this.options;
    const { bytesMax = DISPLAY_BYTES_MAX, withOriginal } = this.options;
    const masks = this.options.masks.forRecord(record);
    const { batch, timestamp } = record;
    const type = timestampType(batch, timestamp);
    return {
      topic,
      partition,
      offset: String(record.offset),
      timestamp: type === "none" ? null : String(timestamp),
      timestampType: type,
      key: partJson(decoded, "key", { format: keyFormat, bytesMax, masks, withOriginal }),
      value: partJson(decoded, "value", { format: valueFormat, bytesMax, masks, withOriginal }),
      headers: record.headers.map(([bytes, value]) => ({
        ...headerName(bytes),
        // A leading byte-order mark must not exempt a header from its mask.
        value: headerJson(lenientDecoder.decode(bytes), value, { format: "auto", bytesMax, masks }),
      })),
      control: record.control,
      transaction: record.transaction,
      batch: batchJson(batch),
    };
  }
}

function fullyMasked(content: ContentJson | null): ContentJson | null {
  if (content === null) return null;
  return { ...content, encoding: "text", data: MASK, truncated: false, masked: true };
}
