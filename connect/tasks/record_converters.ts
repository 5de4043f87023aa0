/** Converts records to and from bytes with a connector's key, value and header converters. */
import type { ProducerRecord } from "../../client/producer/transactional_producer.ts";
import { schemaIdHeader, withoutSchemaId } from "../../client/schema_registry/wire_format.ts";
import { bytesEqual } from "../../lib/bytes.ts";
import type { Record as KafkaRecord } from "../../protocol/records/read.ts";
import { ConfigError } from "../data/errors.ts";
import type { ConnectRecord, Header, SchemaAndValue, SinkRecord } from "../data/record.ts";
import type { Awaitable, Converter } from "../plugins/plugin.ts";
import { DEFAULT_CONVERTERS } from "./config/connector_config.ts";
import { BadRecord, type ErrorPolicy, type Slot, type Stage } from "./error_policy.ts";
import { loadPlugin } from "./load_plugin.ts";
import type { TaskOptions } from "./task.ts";

const STAGE_NAMES = {
  key: "KEY_CONVERTER",
  value: "VALUE_CONVERTER",
  header: "HEADER_CONVERTER",
} as const;

/** The limits of the cache of encoded header names. */
const HEADER_NAMES_MAX = 256;
const HEADER_NAME_BYTES_MAX = 256;

const NO_HEADERS: readonly never[] = [];
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

interface ConverterStage {
  readonly stage: Stage;
  readonly converter: Converter;
}

async function loadConverter(
  options: TaskOptions,
  part: keyof typeof STAGE_NAMES,
): Promise<ConverterStage> {
  const label = `${part}.converter`;
  const defaultClass = DEFAULT_CONVERTERS[part];
  const reference = {
    type: "converter",
    classKey: label,
    prefix: `${label}.`,
    defaultClass,
  } as const;
  const { className, instance } = await loadPlugin(options, reference, (plugin, config) => {
    const isSuitable = plugin.roles.includes(part === "header" ? "header_converter" : "converter");
    return isSuitable ? plugin.create(config, part, options.context) : null;
  });
  if (instance === null) {
    const message =
      `Invalid value ${className} for configuration ${label}: it cannot convert ${part}s`;
    throw new ConfigError(label, message);
  }
  return { stage: { name: STAGE_NAMES[part], className, label }, converter: instance };
}

/** Calls `store(target, value)` as soon as the value is available, and returns the target. */
function into<T, V>(
  target: T,
  value: Awaitable<V>,
  store: (target: T, value: V) => void,
): Awaitable<T> {
  if (value instanceof Promise) return value.then((resolved) => into(target, resolved, store));
  store(target, value);
  return target;
}

function all<T>(values: Awaitable<T>[]): Awaitable<T[]> {
  return values.some((each) => each instanceof Promise) ? Promise.all(values) : values as T[];
}

type EncodedHeaders = Readonly<KafkaRecord["headers"]>;

function areEqual(a: EncodedHeaders, b: EncodedHeaders): boolean {
  const isSame = (x: Uint8Array | null, y: Uint8Array | null) =>
    x === null || y === null ? x === y : bytesEqual(x, y);
  return a.length === b.length &&
    a.every(([name, value], i) => isSame(name, b[i][0]) && isSame(value, b[i][1]));
}

type Encoded = Mutable<ProducerRecord>;
type Decoded = Mutable<SinkRecord>;

const storeKeyBytes = (record: Encoded, bytes: Uint8Array | null) => record.key = bytes;
const storeValueBytes = (record: Encoded, bytes: Uint8Array | null) => record.value = bytes;

function storeKey(record: Decoded, { schema, value }: SchemaAndValue): void {
  record.keySchema = schema;
  record.key = value;
}

function storeValue(record: Decoded, { schema, value }: SchemaAndValue): void {
  record.valueSchema = schema;
  record.value = value;
}

export class RecordConverters {
  private readonly headerNames = new Map<string, Uint8Array>();

  private constructor(
    private readonly errors: ErrorPolicy,
    private readonly key: ConverterStage,
    private readonly value: ConverterStage,
    private readonly header: ConverterStage,
  ) {}

  /** Throws `ConfigError`. */
  static async load(options: TaskOptions, errors: ErrorPolicy): Promise<RecordConverters> {
    const load = (part: keyof typeof STAGE_NAMES) => loadConverter(options, part);
    return new RecordConverters(
      errors,
      await load("key"),
      await load("value"),
      await load("header"),
    );
  }

  /** A record without a timestamp gets `nowMs`. The stages run in Java's order. Throws like `ErrorPolicy.apply`. */
  async encode(
    slots: readonly Slot<ConnectRecord>[],
    nowMs: number,
  ): Promise<Slot<ProducerRecord>[]> {
    const { errors, key, value, header } = this;
    const records = slots as readonly ConnectRecord[];
    const encoded = slots.map((slot): Slot<Encoded> => {
      if (slot === null || slot instanceof BadRecord) return slot;
      const { topic, partition } = slot;
      const timestamp = slot.timestamp === null || slot.timestamp === -1 ? nowMs : slot.timestamp;
      return { topic, partition, timestamp, key: null, value: null, headers: NO_HEADERS };
    });
    // The PostgreSQL source gives all records the same array of headers.
    let last:
      | { topic: string; headers: readonly Header[]; encoded: Encoded["headers"] }
      | undefined;
    await errors.apply(header.stage, encoded, (target, i) => {
      const { topic, headers } = records[i];
      if (headers.length === 0) return target;
      if (headers === last?.headers && topic === last.topic) {
        target.headers = last.encoded;
        return target;
      }
      const values = all(
        headers.map((each) => header.converter.encode(topic, each.schema, each.value)),
      );
      return into(target, values, (_, bytes) => {
        target.headers = this.connectorHeaders(
          headers.map((each, j) => [this.headerName(each.key), bytes[j]]),
        );
        last = { topic, headers, encoded: target.headers };
      });
    });
    await errors.apply(key.stage, encoded, (target, i) => {
      const { topic, keySchema, key: data } = records[i];
      return into(target, key.converter.encode(topic, keySchema, data), storeKeyBytes);
    });
    await errors.apply(value.stage, encoded, (target, i) => {
      const { topic, valueSchema, value: data } = records[i];
      return into(target, value.converter.encode(topic, valueSchema, data), storeValueBytes);
    });
    return encoded;
  }

  private connectorHeaders(headers: EncodedHeaders): EncodedHeaders {
    if (this.key.converter.usesSchemaIds) headers = withoutSchemaId(headers, true);
    return this.value.converter.usesSchemaIds ? withoutSchemaId(headers, false) : headers;
  }

  /** Encoding a string allocates a buffer, which costs more than converting a record. */
  private headerName(name: string): Uint8Array {
    let bytes = this.headerNames.get(name);
    if (bytes !== undefined) return bytes;
    bytes = encoder.encode(name);
    if (this.headerNames.size < HEADER_NAMES_MAX && bytes.length <= HEADER_NAME_BYTES_MAX) {
      this.headerNames.set(name, bytes);
    }
    return bytes;
  }

  /** Throws like `ErrorPolicy.apply`. */
  async decode(
    topic: string,
    partition: number,
    records: readonly KafkaRecord[],
  ): Promise<Slot<ConnectRecord>[]> {
    const { errors, key, value, header } = this;
    const decoded = records.map(({ offset, timestamp }): Slot<Decoded> => ({
      topic,
      partition,
      keySchema: null,
      key: null,
      valueSchema: null,
      value: null,
      timestamp: timestamp < 0 ? null : timestamp,
      headers: NO_HEADERS,
      origin: { topic, partition, offset },
    }));
    await errors.apply(key.stage, decoded, (target, i) => {
      const id = schemaIdHeader(records[i].headers, true);
      return into(target, key.converter.decode(topic, records[i].key, id), storeKey);
    });
    await errors.apply(value.stage, decoded, (target, i) => {
      const id = schemaIdHeader(records[i].headers, false);
      return into(target, value.converter.decode(topic, records[i].value, id), storeValue);
    });
    // Inferring a header's type is slow, and consecutive records often have the same headers.
    let last: { encoded: EncodedHeaders; headers: readonly Header[] } | undefined;
    await errors.apply(header.stage, decoded, (target, i) => {
      const headers = this.connectorHeaders(records[i].headers);
      if (headers.length === 0) return target;
      if (last !== undefined && areEqual(headers, last.encoded)) {
        target.headers = last.headers;
        return target;
      }
      const values = all(headers.map(([, bytes]) => header.converter.decode(topic, bytes)));
      return into(target, values, (_, parsed) => {
        target.headers = parsed.map(({ schema, value }, j): Header => (
          { key: decoder.decode(headers[j][0]), schema, value }
        ));
        last = { encoded: headers, headers: target.headers };
      });
    });
    return decoded;
  }
}
