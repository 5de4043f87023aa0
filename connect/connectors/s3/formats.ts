/** Encodes records and objects as JSON lines, bytes, Avro or Parquet. */
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { LazyModule } from "../../../lib/os/lazy_module.ts";
import type { RawConfig } from "../../config/config_def.ts";
import { type AvroEncoder, compileAvro } from "../../converters/avro/avro_encoder.ts";
import { parseAvroSchema } from "../../converters/avro/avro_text.ts";
import { JsonEncoder } from "../../converters/json/json_encoder.ts";
import { ConfigError, DataError } from "../../data/errors.ts";
import type { SinkRecord } from "../../data/record.ts";
import type { Schema } from "../../data/schema.ts";
import { avroContainer } from "../../bucket/avro_container.ts";
import type { ObjectBuffer } from "../../bucket/object_buffer.ts";
import type { S3Config } from "./s3_config.ts";

const PARQUET = new LazyModule(() => import("./parquet_format.ts"));

export interface EncodedRecord {
  readonly bytes: Uint8Array;
  /** Set if all records of an object must have the same schema. */
  readonly schemaText: string | null;
}

export interface Format {
  readonly extension: string;
  /** Follows each record. */
  readonly separator: Uint8Array;
  /** Throws `DataError`. */
  encode(record: SinkRecord): EncodedRecord;
  finish(object: ObjectBuffer, signal: AbortSignal): Promise<Uint8Array>;
}

function delimitedFormat(
  config: S3Config,
  extension: string,
  separator: string,
  encode: (record: SinkRecord) => Uint8Array,
): Format {
  const isCompressed = config["s3.compression.type"] === "gzip";
  const options = { level: config["s3.compression.level"] };
  return {
    extension: isCompressed ? `${extension}.gz` : extension,
    separator: new TextEncoder().encode(separator),
    encode: (record) => ({ bytes: encode(record), schemaText: null }),
    finish: ({ bytes }) => isCompressed ? promisify(gzip)(bytes, options) : Promise.resolve(bytes),
  };
}

function jsonFormat(config: S3Config, usesDefaults: true | "if-required"): Format {
  const decimalFormat = config["json.decimal.format"];
  const encoder = new JsonEncoder({ hasEnvelope: false, decimalFormat, usesDefaults });
  const encode = ({ valueSchema, value }: SinkRecord) => encoder.encode(valueSchema, value);
  return delimitedFormat(config, ".json", "\n", encode);
}

function bytesOf({ value }: SinkRecord): Uint8Array {
  if (value instanceof Uint8Array) return value;
  throw new DataError("ByteArrayFormat requires bytes; set value.converter to ByteArrayConverter");
}

function rejectCompressionType(config: S3Config, format: string, codecKey: string): void {
  if (config["s3.compression.type"] === "none") return;
  const message = `s3.compression.type does not apply to ${format}. Set ${codecKey} instead.`;
  throw new ConfigError("s3.compression.type", message);
}

function avroFormat(config: S3Config): Format {
  rejectCompressionType(config, "Avro", "avro.codec");
  const schemaless = compileAvro(null, config);
  const encoders = new WeakMap<Schema, AvroEncoder>();
  return {
    extension: ".avro",
    separator: new Uint8Array(0),
    encode({ valueSchema: schema, value }) {
      let encoder = schema === null ? schemaless : encoders.get(schema);
      if (encoder === undefined) {
        encoder = compileAvro(schema, config);
        // No registry validates this schema, and an invalid one would make the object unreadable.
        parseAvroSchema(encoder.schemaText);
        encoders.set(schema!, encoder);
      }
      return { bytes: encoder.encode(value), schemaText: encoder.schemaText };
    },
    finish: ({ schemaText, blocks }) => avroContainer(schemaText!, config["avro.codec"], blocks),
  };
}

/** Imports the code that only this config's format needs. */
export async function loadFormat(config: S3Config): Promise<void> {
  if (config["format.class"] === "parquet") await PARQUET.load();
}

/** Call `loadFormat` first. Throws `ConfigError`. */
export function createFormat(config: S3Config, raw: RawConfig): Format {
  if (config["format.class"] === "json") return jsonFormat(config, "if-required");
  if (config["format.class"] === "avro") return avroFormat(config);
  if (config["format.class"] === "parquet") {
    rejectCompressionType(config, "Parquet", "parquet.codec");
    return PARQUET.get().parquetFormat(config["parquet.codec"]);
  }
  // The parsed value is trimmed, which would remove a separator such as a tab.
  const separator = raw["format.bytearray.separator"] ?? "\n";
  return delimitedFormat(config, config["format.bytearray.extension"], separator, bytesOf);
}

/**
 * Earlier versions replaced nulls with defaults. An upload that one of them started must be repeated
 * with the same bytes, which may be the only proof that an existing object holds its records.
 */
export function createLegacyFormat(config: S3Config, raw: RawConfig): Format {
  if (config["format.class"] === "json") return jsonFormat(config, true);
  const key = "ignore.default.for.nullables";
  return createFormat({ ...config, [key]: Object.hasOwn(raw, key) && config[key] }, raw);
}
