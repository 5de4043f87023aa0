/** The schemas and values that are exchanged with Confluent's serializers. */
import type { SchemaType } from "../../../services/registry/schemas/parsed_schema.ts";

export interface Case {
  /** Also the name of its topic, and of its native value in `confluent_serializers.py`. */
  readonly name: string;
  readonly type: SchemaType;
  readonly schema: string;
  /** The Protobuf message, if it is not the first. */
  readonly message?: string;
  /** The value in the REST proxy's JSON encoding. */
  readonly json: string;
  /** The value in the JSON encoding of the CLI and the console, if that differs. */
  readonly readable?: string;
}

/** Every writer writes each case once per location, in this order, as both key and value. */
export const ID_LOCATIONS = ["prefix", "header"] as const;

function avro(name: string, schema: unknown, json: string, readable?: string): Case {
  return { name: `avro-${name}`, type: "AVRO", schema: JSON.stringify(schema), json, readable };
}

function jsonSchema(name: string, schema: object, json: string): Case {
  const text = JSON.stringify({ title: name, ...schema });
  return { name: `json-${name}`, type: "JSON", schema: text, json };
}

const PROTO = `syntax = "proto3";
package shop;
message Order { int64 id = 1; string note = 2; }
message Refund {
  message Line { bytes code = 1; repeated sint32 counts = 2; }
  Line line = 1;
}
message Ping {}
`;

function protobuf(name: string, message: string | undefined, json: string): Case {
  return { name: `protobuf-${name}`, type: "PROTOBUF", schema: PROTO, message, json };
}

const record = (name: string, fields: Record<string, unknown>) => ({
  type: "record",
  name,
  namespace: "shop",
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
});

const PRICE = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 };

export const CASES: readonly Case[] = [
  avro("string", "string", '"Zoë 张三"'),
  avro("int", "int", "-7"),
  avro("long", "long", "9007199254740993"),
  avro("float", "float", "1.5"),
  avro("double", "double", "0.1"),
  avro("boolean", "boolean", "false"),
  avro("bytes", "bytes", '"\\u0004aÿ hello"'),
  avro("empty-bytes", { type: "bytes" }, '""'),
  avro("decimal", PRICE, '"\\f\\u001b"', "30.99"),
  avro("enum", { type: "enum", name: "State", symbols: ["NEW", "PAID"] }, '"PAID"'),
  avro("fixed", { type: "fixed", name: "Code", size: 2 }, '"aÿ"'),
  avro("array", { type: "array", items: "bytes" }, '["hello",""]'),
  avro("map", { type: "map", values: { type: "array", items: "int" } }, '{"a":[1,2,3]}'),
  avro(
    "union",
    ["null", "string", record("Item", { id: "string" })],
    '{"shop.Item":{"id":"hello"}}',
  ),
  avro(
    "record",
    record("Order", { item: record("Item", { n: "int" }), note: ["null", "string"] }),
    '{"item":{"n":1},"note":{"string":"hello"}}',
  ),
  avro(
    "logical",
    record("Payment", {
      price: PRICE,
      fee: { ...PRICE, type: "fixed", name: "Fee", size: 4 },
      day: { type: "int", logicalType: "date" },
      time: { type: "long", logicalType: "time-micros" },
      at: ["null", { type: "long", logicalType: "timestamp-millis" }],
      local: { type: "long", logicalType: "local-timestamp-micros" },
    }),
    '{"price":"\\f\\u001b","fee":"ÿÿÿÿ","day":20813,"time":1,"at":{"long":-1},"local":1}',
    '{"price":30.99,"fee":-0.01,"day":"2026-12-26","time":"00:00:00.000001",' +
      '"at":{"long":"1969-12-31T23:59:59.999Z"},"local":"1970-01-01T00:00:00.000001"}',
  ),
  jsonSchema("string", { type: "string" }, '"Zoë 张三"'),
  jsonSchema("integer", { type: "integer" }, "9007199254740993"),
  jsonSchema("boolean", { type: "boolean" }, "false"),
  jsonSchema("array", { type: "array", items: { type: "array" } }, "[[1.5],[]]"),
  jsonSchema("object", {
    $schema: "https://json-schema.org/draft/2020-12/schema",
    type: "object",
    properties: { item: { type: "object" }, unit: { type: "string", default: "EUR" } },
  }, '{"item":{"n":1}}'),
  protobuf("first", undefined, '{"id":"9007199254740993","note":"Zoë"}'),
  protobuf("second", "shop.Refund", '{"line":{"code":"/w==","counts":[-1]}}'),
  protobuf("nested", "shop.Refund.Line", '{"code":"/w==","counts":[-1]}'),
  protobuf("empty", "shop.Ping", "{}"),
];
