import avro from "avsc";
import { Buffer } from "node:buffer";
import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { parseConfig } from "../../config/config_def.ts";
import { TypeName } from "../../converters/avro/avro_names.ts";
import { AVRO_MAPPING_CONFIG } from "../../converters/avro/avro_options.ts";
import { DataError } from "../../data/errors.ts";
import type { SinkRecord } from "../../data/record.ts";
import { STRING, type StructSchema } from "../../data/schema.ts";
import { Struct } from "../../data/value.ts";
import { createFormat } from "./formats.ts";
import { S3_KEYS, type S3Config } from "./s3_config.ts";

Deno.test("S3 sink: a record whose Avro schema would be invalid is rejected", () => {
  const mapping = parseConfig(AVRO_MAPPING_CONFIG, {});
  const config = { ...mapping, "format.class": "avro", "s3.compression.type": "none" } as S3Config;
  const fields = ["a", "b"].map((name) => ({ name, schema: { ...STRING, optional: true } }));
  const union: StructSchema = { type: "struct", optional: false, name: TypeName.union, fields };
  const record = { valueSchema: union, value: new Struct(union, ["x", null]) } as SinkRecord;
  assertThrows(() => createFormat(config, {}).encode(record), DataError, "Duplicate in union");
});

for (const name of ["json.JsonFormat", "avro.AvroFormat"]) {
  Deno.test(`S3 sink: ${name} replaces a null with its default only in a required field`, () => {
    const fields = [true, false].map((optional) => (
      {
        name: optional ? "a" : "b",
        schema: { type: "string", optional, defaultValue: "x" } as const,
      }
    ));
    const schema: StructSchema = { type: "struct", optional: false, fields };
    const record = { valueSchema: schema, value: new Struct(schema, [null, null]) } as SinkRecord;
    const raw = {
      "s3.bucket.name": "unused",
      "flush.size": "1",
      "format.class": `io.confluent.connect.s3.format.${name}`,
    };
    const { bytes, schemaText } = createFormat(parseConfig(S3_KEYS, raw), raw).encode(record);
    const decoded = schemaText === null
      ? JSON.parse(new TextDecoder().decode(bytes))
      : avro.Type.forSchema(JSON.parse(schemaText)).fromBuffer(Buffer.from(bytes));
    assertEquals({ ...decoded }, { a: null, b: "x" });
  });
}
