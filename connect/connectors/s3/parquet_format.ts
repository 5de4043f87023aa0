/** Encodes records and objects as Parquet. */
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import { ConfigError } from "../../data/errors.ts";
import type { Schema } from "../../data/schema.ts";
import type { Value } from "../../data/value.ts";
import { type ParquetCodec, writeParquet } from "../../tables/parquet_file.ts";
import { RowEncoder } from "../../tables/parquet_rows.ts";
import { rowConverter } from "../../tables/rows.ts";
import { columnsOf } from "../../tables/schema_columns.ts";
import type { EncodedRecord, Format } from "./formats.ts";

const CODEC_EXTENSIONS = { none: "", snappy: ".snappy", gzip: ".gz", zstd: ".zstd" };

type Encoder = (value: Value) => EncodedRecord;

/** Throws `DataError`, for example if the schema is null. */
function compile(schema: Schema | null): Encoder {
  const columns = columnsOf(schema);
  const toRow = rowConverter(columns, schema);
  const rows = new RowEncoder(columns);
  const schemaText = JSON.stringify(columns);
  return (value) => ({ bytes: rows.encode(toRow(value)), schemaText });
}

/** Throws `ConfigError`. */
export function parquetFormat(codecName: string): Format {
  const codecs = Object.keys(CODEC_EXTENSIONS) as ParquetCodec[];
  const codec = codecs.find((codec) => codec === codecName.toLowerCase());
  if (codec === undefined) {
    const message = `parquet.codec=${codecName} is not supported. Use one of: ${
      codecs.join(", ")
    }.`;
    throw new ConfigError("parquet.codec", message);
  }
  const encoders = new WeakMap<Schema, Encoder>();
  return {
    extension: `${CODEC_EXTENSIONS[codec]}.parquet`,
    separator: new Uint8Array(0),
    encode({ valueSchema: schema, value }) {
      let encode = schema === null ? undefined : encoders.get(schema);
      if (encode === undefined) encoders.set(schema!, encode = compile(schema));
      return encode(value);
    },
    async finish({ schemaText, bytes }, signal) {
      const options = { codec, signal, omitsFieldIds: true };
      return (await writeParquet(parsePlainJson(schemaText!), bytes, options)).bytes;
    },
  };
}
