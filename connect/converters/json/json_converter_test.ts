import {
  assertEquals,
  assertStrictEquals,
  assertStringIncludes,
  assertThrows,
} from "../../../lib/testing/assert.ts";
import { checkConfig, type RawConfig } from "../../config/config_def.ts";
import { Decimal } from "../../data/decimal.ts";
import { DataError } from "../../data/errors.ts";
import type { SchemaAndValue } from "../../data/record.ts";
import { decimalSchema, type Schema, STRING, type StructSchema } from "../../data/schema.ts";
import { Struct, type Value } from "../../data/value.ts";
import type { PluginContext } from "../../plugins/plugin.ts";
import { jsonConverter } from "./json_converter.ts";

function open(config: RawConfig = {}) {
  const converter = jsonConverter.create(config, "value", {} as PluginContext);
  const bytes = (schema: Schema | null, value: Value) =>
    converter.encode("t", schema, value) as Uint8Array;
  return {
    converter,
    bytes,
    encode: (schema: Schema | null, value: Value) => new TextDecoder().decode(bytes(schema, value)),
    decode: (text: string) =>
      converter.decode("t", new TextEncoder().encode(text)) as SchemaAndValue,
  };
}

const PLAIN = { "schemas.enable": "false" };
const typed = (type: string, payload: string) =>
  `{"schema":{"type":"${type}"},"payload":${payload}}`;
const ROW: StructSchema = {
  type: "struct",
  optional: false,
  fields: [{ name: "a", schema: STRING }],
};

Deno.test("JsonConverter: Base64 decimals of any length are exact", () => {
  const { encode, decode } = open();
  for (let bits = 600n; bits > 0n; bits--) {
    const decimal = new Decimal((-2n) ** bits - 1n, 2);
    assertEquals(decode(encode(decimalSchema(2), decimal)).value, decimal);
  }
});

Deno.test("JsonConverter: only a null without a schema is a tombstone", () => {
  const { converter, encode } = open();
  assertEquals(converter.encode("t", null, null), null);
  assertEquals(converter.decode("t", null), { schema: null, value: null });
  assertEquals(
    encode({ type: "string", optional: true }, null),
    '{"schema":{"type":"string","optional":true},"payload":null}',
  );
});

Deno.test("JsonConverter: schemaless numbers and member order survive a round trip", () => {
  const { encode, decode } = open(PLAIN);
  const text = '{"9":9007199254740993,"1":[0.12345678901234567890123,1E+400],"__proto__":-0.0}';
  assertEquals(encode(null, decode(text).value), text);
  assertEquals(decode("\ufeff [007, 1.50, 123456789012345678901234]").value, [
    7n,
    1.5,
    123456789012345678901234n,
  ]);
});

Deno.test("JsonConverter: NaN and the infinities are strings that are read back", () => {
  const { encode, decode } = open();
  for (const value of [NaN, Infinity, -Infinity]) {
    const text = encode({ type: "float32", optional: false }, value);
    assertStringIncludes(text, `"payload":"${value}"`);
    assertEquals(decode(text).value, value);
  }
});

Deno.test("JsonConverter: a numeric decimal gets its schema's scale unless that would round it", () => {
  const schema = '{"type":"bytes","name":"org.apache.kafka.connect.data.Decimal",' +
    '"parameters":{"scale":"2"}}';
  const { decode } = open({ "schema.content": schema });
  assertEquals(["1", "1.500", "1.234"].map((text) => String(decode(text).value)), [
    "1.00",
    "1.50",
    "1.234",
  ]);
});

Deno.test("JsonConverter: a payload that does not match its schema is a DataError", () => {
  const { decode } = open();
  assertEquals(decode(typed("int64", "1.0e3")).value, 1000n);
  const cases = [
    ["int8", "128"],
    ["int32", "1.5"],
    ["int32", '"1"'],
    ["int64", "9223372036854775808"],
    ["int64", "1e199999"],
    ["boolean", '"true"'],
    ["string", "1"],
    ["string", "null"],
    ["double", '"1"'],
    ["bytes", '"*"'],
    ["array", "[]"],
    ["other", "1"],
  ];
  for (const [type, payload] of cases) assertThrows(() => decode(typed(type, payload)), DataError);
});

Deno.test("JsonConverter: malformed, oversized and deeply nested JSON is a DataError", () => {
  const { converter, decode } = open(PLAIN);
  const texts = [
    "{",
    "[1,]",
    '{"a"}',
    '"a',
    '"\\x"',
    '"\n"',
    "nul",
    "1.",
    "-",
    "{} {}",
    "NaN",
    "'a'",
  ];
  for (const text of [...texts, "[".repeat(100_000), "1".repeat(1001), "1e999999999"]) {
    assertThrows(() => decode(text), DataError);
  }
  assertThrows(() => converter.decode("t", Uint8Array.of(34, 255, 34)), DataError, "UTF-8");
  assertEquals(decode('"\ufffd"').value, "\ufffd");
  assertThrows(() => converter.decode("t", Uint8Array.of(0, 0, 0, 0, 1, 2)), DataError, "Avro");
});

Deno.test("JsonConverter: plain JSON without schemas.enable=false is rejected with the fix", () => {
  const { decode } = open();
  for (
    const text of ['{"a":1}', "[]", "", '{"schema":null}', '{"schema":null,"payload":1,"a":1}']
  ) {
    assertThrows(() => decode(text), DataError, "set schemas.enable=false");
  }
});

Deno.test("JsonConverter: equal schemas decode to one object, in any member order", () => {
  const { decode } = open();
  const { schema } = decode(typed("int32", "1"));
  assertEquals(decode(typed("string", '",\\"payload\\":"')).value, ',"payload":');
  assertStrictEquals(decode(typed("int32", "2")).schema, schema);
  assertStrictEquals(decode('{"payload":3,"schema":{"type":"int32"}}').schema, schema);
  assertEquals(decode('{ "schema" : null , "payload" : 3 }'), { schema: null, value: 3n });
});

Deno.test("JsonConverter: a value that does not match its schema names the field, not the value", () => {
  const { encode } = open();
  assertThrows(() => encode(ROW, new Struct(ROW, [null])), DataError, 'required field: "a"');
  assertThrows(() => encode(ROW, new Struct(ROW, [1n])), DataError, "STRING: found bigint");
  assertThrows(() => encode(decimalSchema(2), Decimal.parse("1.5")), DataError, "has scale 1");
  assertThrows(() => encode(null, new Date()), DataError, "without a schema");
});

Deno.test("JsonConverter: results stay intact across buffer growth and failed records", () => {
  const { bytes } = open(PLAIN);
  const texts = [10, 70_000, 70_000, 1, 500_000, 3].map((length) => "é".repeat(length));
  const results = texts.map((text) => {
    assertThrows(() => bytes(null, ["unfinished", new Date()]), DataError);
    return bytes(STRING, text);
  });
  assertEquals(results.map((result) => JSON.parse(new TextDecoder().decode(result))), texts);
});

Deno.test("JsonConverter: an invalid schema.content fails validation", () => {
  const [problem] = checkConfig(jsonConverter.config, { "schema.content": '{"type":"text"}' });
  assertStringIncludes(problem.message, "schema.content: Unknown schema type: text");
});

Deno.test("JsonConverter: a struct's bytes do not depend on the records before it", () => {
  const text: Schema = { type: "string", optional: true };
  const inner: StructSchema = { ...ROW, optional: true };
  const schemas: Schema[] = [text, { type: "float64", optional: false }, inner, text, STRING];
  const fields = schemas.map((schema, i) => ({ name: `f${i}`, schema }));
  const outer: StructSchema = { ...ROW, fields };
  // The long strings end slabs within a record, and the last null makes a record fail.
  const choices: Value[][] = [
    [null, "a", "a", "é".repeat(3_000)],
    [0, -0, 1.5, 1.5, NaN],
    [null, new Struct(inner, ["x"]), new Struct(inner, ["y"])],
    ["b", "b", "b", null, "c".repeat(9_000)],
    [...new Array(20).fill("d"), "e".repeat(140_000), null],
  ];
  let seed = 1;
  const random = (count: number) => (seed = seed * 48_271 % 0x7fffffff) % count;
  const records = Array.from(
    { length: 600 },
    () => new Struct(outer, choices.map((values) => values[random(values.length)])),
  );
  const attempt = ({ encode }: ReturnType<typeof open>, record: Struct) => {
    if (record.values.at(-1) !== null) return encode(outer, record);
    return assertThrows(() => encode(outer, record), DataError).message;
  };
  const shared = open(PLAIN);
  const actual = records.map((record) => attempt(shared, record));
  records.forEach((record, i) => assertStrictEquals(actual[i], attempt(open(PLAIN), record)));
});

Deno.test("JsonConverter: bytes of any length are Base64, also if the array was changed", () => {
  const { encode } = open(PLAIN);
  const fields = [{ name: "a", schema: { type: "bytes", optional: false } as const }];
  const schema: StructSchema = { ...ROW, fields };
  for (const length of [0, 1, 2, 3, 4, 5, 256]) {
    const bytes = Uint8Array.from({ length }, (_, i) => 255 - i);
    for (let round = 0; round < 2; round++, bytes.reverse()) {
      assertEquals(encode(schema, new Struct(schema, [bytes])), `{"a":"${bytes.toBase64()}"}`);
    }
  }
});
