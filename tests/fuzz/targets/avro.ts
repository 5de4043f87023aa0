import { parseConfig } from "../../../connect/config/config_def.ts";
import { Input } from "../../../connect/converters/avro/avro_binary.ts";
import { AVRO_MAPPING_CONFIG } from "../../../connect/converters/avro/avro_options.ts";
import { compileReader as connectReader } from "../../../connect/converters/avro/avro_reader.ts";
import { parseAvroSchema as connectSchema } from "../../../connect/converters/avro/avro_text.ts";
import { DataError } from "../../../connect/data/errors.ts";
import { compileReader as streamsReader } from "../../../sdk/codecs/avro/reader.ts";
import { parseAvroSchema as streamsSchema } from "../../../sdk/codecs/avro/schema.ts";
import { parseAvroSchema as registrySchema } from "../../../services/registry/schemas/avro/avro_schema.ts";
import {
  InvalidSchemaError,
  SchemaDataError,
} from "../../../services/registry/schemas/parsed_schema.ts";
import { bytesOf, KIB, MIB, type Target } from "../harness.ts";

const record = (name: string, fields: string) =>
  `{"type":"record","name":"${name}","fields":[${fields}]}`;
const field = (name: string, type: string) => `{"name":"${name}","type":${type}}`;

const ORDER = record(
  "shop.Order",
  [
    '{"name":"id","type":"long","default":1,"aliases":["key"],"doc":"ID"}',
    '{"name":"note","type":["null","string"],"default":null}',
    '{"name":"items","type":{"type":"array","items":"int"},"default":[1]}',
    field("flags", '{"type":"map","values":"boolean"}'),
    field("state", '{"type":"enum","name":"State","symbols":["A","B"],"default":"A"}'),
    field("hash", '{"type":"fixed","name":"Hash","namespace":"x","size":2}'),
    field("price", '{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}'),
    field("time", '{"type":"long","logicalType":"timestamp-millis"}'),
    field("weight", '"float"'),
  ].join(),
);
const ORDER_DATA =
  "\x02\x02\x04hi⟦\x04\x02\x04⟧\0⟦\x01\x06\x02k\x01⟧\0\x02ab\x04\x01\x02\x80\x01\0\0\x80\x3f";

/** A schema, a line break and a value, because the work depends on both. */
const SCHEMAS_WITH_DATA = [
  `${ORDER}\n${ORDER_DATA}`,
  '⟦{"type":"array","items":⟧"int"⟦}⟧\n\0',
  '{"type":"enum","name":"E","symbols":[⟦"s⓪",⟧"z"]}\n\0',
  '[⟦{"type":"fixed","name":"F⓪","size":1},⟧"int"]\n\0a',
  `${record("R", `⟦${field("f⓪", '"int"')},⟧${field("z", '"int"')}`)}\n⟦\0⟧\0`,
  '{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}\n\x02⟦a⟧',
];

const DOUBLING = record("T①", `${field("a", '"T⓪"')},${field("b", '"T⓪"')}`);
const REGRESSIONS: Target["regressions"] = [
  // Each record contains the previous one twice, and none takes a byte.
  [`${record("R", `${field("z", record("T0", ""))}⟦,${field("f⓪", DOUBLING)}⟧`)}\n`, 8 * KIB],
  // 98,304 items, each with thousands of fields that take no bytes.
  [
    `{"type":"array","items":${
      record("R", `${field("z", record("E", ""))}⟦,${field("f⓪", '"E"')}⟧`)
    }}\n\x80\x80\x0c\0`,
    256 * KIB,
  ],
  ['{"type":"array","items":{"type":"enum","name":"E","symbols":["⟦a⟧"]}}\n⟦\x02\0⟧\0', 128 * KIB],
  ['⟦{"type":⟧"int"⟦}⟧\n\0', MIB],
  ['{"type":"int","logicalType":{"toString":1}}\n\0', 1],
];

type Compile = (schema: string) => (data: Uint8Array) => unknown;

function targetsOf(name: string, errors: Target["errors"], compile: Compile): Target[] {
  const readOrder = compile(ORDER);
  const parse = (input: string) => {
    const [schema] = input.split("\n", 1);
    return compile(schema)(bytesOf(input.slice(schema.length + 1)));
  };
  return [
    {
      name: `Avro schema (${name})`,
      errors,
      samples: SCHEMAS_WITH_DATA,
      regressions: REGRESSIONS,
      parse,
    },
    {
      name: `Avro data (${name})`,
      errors,
      samples: [ORDER_DATA],
      parse: (input) => readOrder(bytesOf(input)),
    },
  ];
}

const order = registrySchema({ text: ORDER, references: [] });

export const AVRO_TARGETS: readonly Target[] = [
  ...targetsOf("registry", [InvalidSchemaError, SchemaDataError], (text) => {
    registrySchema({ text, references: [], isStored: true }).normalized();
    const schema = registrySchema({ text, references: [] });
    return (data) => schema.toJson(data, { logicalTypes: true });
  }),
  ...targetsOf("Connect", [DataError], (text) => {
    const { read } = connectReader(connectSchema(text), parseConfig(AVRO_MAPPING_CONFIG, {}), null);
    return (data) => read(new Input(data));
  }),
  ...targetsOf("streams", [/Avro/, /UTF-8/], (text) => {
    const type = streamsSchema(text);
    return streamsReader(type, type, "number");
  }),
  {
    name: "Avro JSON encoding",
    parse: (input) => order.fromJson(input, { logicalTypes: true }),
    errors: [SchemaDataError],
    samples: [
      '{"id":1,"note":{"string":"a"},"items":[⟦1,⟧2],"flags":{⟦"k⓪":true,⟧"z":false},"state":"A",' +
      '"hash":"ab","price":1.25,"time":"2024-01-02T03:04:05.006Z","weight":1.5}',
    ],
  },
];
