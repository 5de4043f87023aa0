import {
  assertEquals,
  assertStringIncludes,
  assertThrows,
} from "../../../../lib/testing/assert.ts";
import { InvalidSchemaError, SchemaDataError } from "../parsed_schema.ts";
import { parseAvroSchema } from "./avro_schema.ts";

const parse = (schema: unknown, references: Record<string, unknown> = {}) =>
  parseAvroSchema({
    text: JSON.stringify(schema),
    references: Object.entries(references).map(([name, text]) => ({
      name,
      text: JSON.stringify(text),
    })),
  });

const record = (...fields: unknown[]) => ({ type: "record", name: "Order", fields });

/**
 * The results of Avro for Java 1.12.1 for parsing a schema, and for using it to read data written
 * with `writer`.
 */
interface JavaCase {
  readonly schema: string;
  readonly stored?: boolean;
  readonly references?: Readonly<Record<string, string>>;
  readonly refused?: boolean;
  readonly canonical?: string;
  readonly writer?: string;
  readonly reasons?: readonly string[];
}

Deno.test("Avro: parsing, canonical form and compatibility match the Java library", async () => {
  const file = new URL("testdata/java_avro_1_12.jsonl", import.meta.url);
  const cases = (await Deno.readTextFile(file)).trim().split("\n");
  for (const line of cases) {
    const { schema, stored, references = {}, refused, canonical, writer, reasons }: JavaCase = JSON
      .parse(
        line,
      );
    const source = {
      text: schema,
      references: Object.entries(references).map(([name, text]) => ({ name, text })),
      isStored: stored,
    };
    if (refused) {
      assertThrows(() => parseAvroSchema(source), InvalidSchemaError);
      continue;
    }
    const parsed = parseAvroSchema(source);
    assertEquals(parsed.canonical, canonical);
    if (writer === undefined) continue;
    const other = parseAvroSchema({ ...source, text: writer, isStored: true });
    const found = parsed.incompatibilities(other).map(({ kind, path }) => `${kind} ${path}`);
    assertEquals(found, [...reasons!], line);
  }
});

Deno.test("Avro: a referenced type is inlined only in the resolved form", () => {
  const user = {
    type: "record",
    name: "User",
    namespace: "shop",
    fields: [{ name: "id", type: "int" }],
  };
  const schema = parse(record({ name: "by", type: "shop.User" }), { user });
  assertStringIncludes(schema.canonical, '"type":"shop.User"');
  assertStringIncludes(schema.formatted("resolved")!, '"namespace":"shop","fields":[{"name":"id"');
  assertEquals(schema.formatted("other"), null);
  assertEquals(schema.resolved!(), parse(record({ name: "by", type: user })).resolved!());
});

Deno.test("Avro: the JSON encoding preserves 64-bit integers, union branch names and raw bytes", () => {
  const schema = parse(record(
    { name: "id", type: "long" },
    { name: "note", type: ["null", "string", { type: "enum", name: "a.E", symbols: ["X"] }] },
    { name: "raw", type: "bytes" },
    { name: "f", type: "float" },
    { name: "d", type: "double" },
  ));
  const json =
    '{"id":9223372036854775807,"note":{"a.E":"X"},"raw":"\u00ff\\u0000","f":0.1,"d":-0.0}';
  const payload = schema.fromJson(json);
  assertEquals(schema.toJson(payload), json);
  assertThrows(() => schema.toJson(payload.subarray(0, -1)), SchemaDataError);
  assertThrows(
    () => schema.fromJson('{"id":1,"note":"x"}'),
    SchemaDataError,
    '"note" must be null or',
  );
  assertThrows(
    () => schema.fromJson('{"id":9223372036854775808}'),
    SchemaDataError,
    "64-bit integer",
  );
  assertThrows(() => schema.fromJson('{"id":1}'), SchemaDataError, '"note" is missing');
});

Deno.test("Avro: a tiny payload that declares billions of elements is rejected", () => {
  const schema = parse({ type: "array", items: "null" });
  assertThrows(
    () => schema.toJson(Uint8Array.of(0xfe, 0xff, 0xff, 0xff, 0x0f)),
    SchemaDataError,
    "zero-length elements",
  );
});

Deno.test("Avro: tags can be listed, added and removed by path", () => {
  const schema = parse(record({ name: "card", type: "string", "confluent:tags": ["PII"] }));
  const card = { path: "Order.card", kind: "sr_field", tags: ["PII"] } as const;
  assertEquals(schema.tagged!(), [card]);
  const order = { path: "Order", kind: "sr_record", tags: ["SHOP"] } as const;
  const changed = parseAvroSchema({ text: schema.retagged!([order], [card]), references: [] });
  assertEquals(changed.tagged!(), [order]);
  assertThrows(
    () => schema.retagged!([{ ...order, path: "None" }], []),
    InvalidSchemaError,
    "None",
  );
});

Deno.test("Avro: a default that overflows a double is treated as Infinity", () => {
  const withDefault = (text: string) =>
    parseAvroSchema({
      text:
        `{"type":"record","name":"R","fields":[{"name":"a","type":"double","default":"${text}"}]}`,
      references: [],
    }).canonical;
  assertEquals(withDefault("1e999"), withDefault("Infinity"));
});

Deno.test("Avro: only a top-level bytes value has no length prefix", () => {
  const decimal = { type: "bytes", logicalType: "decimal", precision: 20 };
  for (const type of ["bytes", { type: "bytes" }, decimal]) {
    for (const [json, hex] of [['"hello"', "68656c6c6f"], ['"\\u0004ab"', "046162"], ['""', ""]]) {
      assertEquals(parse(type).fromJson(json).toHex(), hex);
      assertEquals(parse(type).toJson(Uint8Array.fromHex(hex)), json);
    }
  }
  assertEquals(parse(["bytes"]).fromJson('{"bytes":"a"}').toHex(), "000261");
  assertEquals(parse({ type: "array", items: "bytes" }).fromJson('["a"]').toHex(), "02026100");
  assertEquals(parse("string").fromJson('"a"').toHex(), "0261");
});

Deno.test("Avro: a stored schema may have any names, and a corrected version can read its data", () => {
  const state = { type: "enum", name: "2nd state", symbols: ["in-stock", "", "$"] };
  const old = record({ name: "first-name", type: "string" }, { name: "a.b", type: [state] });
  assertThrows(() => parse(old), InvalidSchemaError);
  const stored = parseAvroSchema({ text: JSON.stringify(old), references: [], isStored: true });
  const json = '{"first-name":"Ana","a.b":{"2nd state":"in-stock"}}';
  assertEquals(stored.toJson(stored.fromJson(json)), json);
  const corrected = parse(record({ name: "first_name", type: "string", aliases: ["first-name"] }));
  assertEquals(corrected.incompatibilities(stored), []);
});

Deno.test("Avro: a string or map key with a lone surrogate is rejected", () => {
  const schema = parse({ type: "map", values: "string" });
  for (const json of ['{"a":"\\udc00"}', '{"\\ud800":"a"}']) {
    assertThrows(() => schema.fromJson(json), SchemaDataError, "lone surrogate");
  }
  assertEquals(schema.toJson(schema.fromJson('{"a":"\\ud83d\\ude00"}')), '{"a":"😀"}');
});
