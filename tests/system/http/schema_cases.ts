/** Schemas and records on which every component must agree. The bytes follow the formats' specifications. */
import { Decimal } from "../../../connect/data/decimal.ts";

export interface Sample {
  /** The encoded data, without a schema ID and Protobuf message indexes. */
  readonly hex: string;
  /** As in the REST proxy. */
  readonly json: string;
  /** As in the CLI and the console, which format logical types (default: `json`). */
  readonly readable?: string;
  /** As in streams (default: `json`, parsed). */
  readonly value?: unknown;
  /** As in Connect, with structs and maps as objects (default: `value`). */
  readonly connect?: unknown;
}

export interface SchemaCase {
  readonly type: "AVRO" | "JSON" | "PROTOBUF";
  readonly schema: string;
  /** The name of a type, and the earlier case that defines it. */
  readonly reference?: { readonly name: string; readonly subject: string };
  /** The reason for which the schema is rejected. */
  readonly error?: string;
  /** Set if the schema is invalid, but other registries store it. It is imported, and must be readable. */
  readonly isImported?: true;
  /** The schema of the streams codec (default: `schema`). */
  readonly codec?: string;
  readonly samples?: readonly Sample[];
  /** Data that no component decodes, in hexadecimal. */
  readonly corrupt?: readonly string[];
}

const avro = (schema: unknown) => ({ type: "AVRO", schema: JSON.stringify(schema) } as const);
const record = (name: string, ...fields: [name: string, type: unknown, fallback?: unknown][]) => ({
  type: "record",
  name,
  fields: fields.map(([name, type, fallback]) => ({ name, type, default: fallback })),
});
const hexOf = (text: string) => new TextEncoder().encode(text).toHex();
const long = (hex: string, value: bigint) => ({ hex, json: String(value), value });

const CARD = record("pay.Card", ["last", "int"]);
const STATE = { type: "enum", name: "State", symbols: ["NEW", "PAID"] };
const MONEY = { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 };

/** Each name is also that of the case's topic and subject. */
export const CASES: Readonly<Record<string, SchemaCase>> = {
  card: {
    ...avro(CARD),
    samples: [{ hex: "0e", json: '{"last":7}' }],
    corrupt: ["80", "0e00", "8080808010"],
  },
  boolean: { ...avro("boolean"), samples: [{ hex: "01", json: "true" }], corrupt: ["02"] },
  string: {
    ...avro("string"),
    samples: [{ hex: "04c3a9", json: '"é"' }, { hex: "08efbbbf61", json: '"\ufeffa"' }],
    corrupt: ["0461", "01"],
  },
  bytes_like_a_prefix: {
    ...avro("bytes"),
    samples: [{
      hex: "000000000161",
      json: JSON.stringify("\0\0\0\0\x01a"),
      value: Uint8Array.of(0, 0, 0, 0, 1, 97),
    }],
  },
  no_bytes: { ...avro(record("Empty")), samples: [{ hex: "", json: "{}" }], corrupt: ["00"] },
  large_longs: {
    ...avro("long"),
    samples: [
      long("8280808080808020", 2n ** 53n + 1n),
      long("feffffffffffffffff01", 2n ** 63n - 1n),
      long("ffffffffffffffffff01", -(2n ** 63n)),
    ],
    corrupt: ["ffffffffffffffffff02"],
  },
  collections: {
    ...avro({ type: "map", values: { type: "array", items: "float" } }),
    samples: [{ hex: "02026b020000c03f0000", json: '{"k":[1.5]}' }],
    corrupt: ["02026b020000", "feffffff0f"],
  },
  unions: {
    ...avro(record("R", ["a", ["null", "string"]], ["b", ["int", "long"]])),
    samples: [{
      hex: "0202780202",
      json: '{"a":{"string":"x"},"b":{"long":1}}',
      value: { a: "x", b: { long: 1n } },
      connect: { a: "x", b: { int: null, long: 1n } },
    }],
    corrupt: ["040002"],
  },
  logical_types: {
    ...avro(record("R", ["day", { type: "int", logicalType: "date" }], ["fee", MONEY])),
    samples: [{
      hex: "020241",
      json: '{"day":1,"fee":"A"}',
      readable: '{"day":"1970-01-02","fee":0.65}',
      value: { day: 1, fee: Uint8Array.of(65) },
      connect: { day: 1, fee: Decimal.parse("0.65") },
    }],
  },
  reference: {
    ...avro(record("R", ["card", "pay.Card"])),
    reference: { name: "pay.Card", subject: "card" },
    codec: JSON.stringify(record("R", ["card", CARD])),
    samples: [{ hex: "0e", json: '{"card":{"last":7}}' }],
  },
  forward_reference: {
    ...avro(record("R", ["a", "State"], ["b", STATE], ["c", STATE])),
    samples: [{ hex: "020002", json: '{"a":"PAID","b":"NEW","c":"PAID"}' }],
    corrupt: ["040000"],
  },
  comments_and_defaults: {
    type: "AVRO",
    schema: `{"type":"record","name":"R", /* As in Java. */ "fields":[
      {"name":"a","type":"long","default":9007199254740993},
      {"name":"b","type":"float","default":"1.5"},
      {"name":"c","type":${JSON.stringify(STATE)},"default":"LOST"}]}`,
    samples: [{
      hex: "020000c03f00",
      json: '{"a":1,"b":1.5,"c":"NEW"}',
      value: { a: 1n, b: 1.5, c: "NEW" },
    }],
  },
  invalid_default: {
    ...avro(record("R", ["a", "int", null])),
    error: "valid default",
    isImported: true,
    codec: JSON.stringify(record("R", ["a", "int"])),
    samples: [{ hex: "02", json: '{"a":1}' }],
  },
  invalid_names: {
    ...avro(record("my-db.Größe", ["a-b", "int"])),
    error: "Illegal character",
    isImported: true,
    samples: [{ hex: "02", json: '{"a-b":1}' }],
  },
  duplicate_field: { ...avro(record("R", ["a", "int"], ["a", "int"])), error: "Duplicate field a" },
  duplicate_symbol: { ...avro({ ...STATE, symbols: ["A", "A"] }), error: "Duplicate enum symbol" },
  duplicate_branch: { ...avro(["int", "int"]), error: "Duplicate in union" },
  nested_union: { ...avro(["int", ["null"]]), error: "Nested union" },
  undefined_name: { ...avro(record("R", ["a", "x.R"])), error: "Undefined schema: x.R" },
  negative_size: { ...avro({ type: "fixed", name: "F", size: -1 }), error: "Invalid or no size" },
  trailing_text: { type: "AVRO", schema: '"int" x', error: "Invalid JSON" },
  json: {
    type: "JSON",
    schema: '{"type":"object","properties":{"a":{"type":"integer"}}}',
    samples: [{ hex: hexOf('{"a":1}'), json: '{"a":1}' }],
    corrupt: [hexOf('{"a":'), hexOf('{"a":1}x')],
  },
  truncated_json: { type: "JSON", schema: '{"type":"object"', error: "expected a comma" },
  protobuf: {
    type: "PROTOBUF",
    schema: 'syntax = "proto3"; message M { int64 id = 1; }',
    samples: [{ hex: "088180808080808010", json: '{"id":"9007199254740993"}' }],
    corrupt: ["0881"],
  },
  undefined_message: {
    type: "PROTOBUF",
    schema: 'syntax = "proto3"; message M { Missing a = 1; }',
    error: "Missing",
  },
};
