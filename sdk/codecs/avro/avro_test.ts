import { Buffer } from "node:buffer";
import avsc from "avsc";
import { assert, assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { compileReader } from "./reader.ts";
import { DEPTH_MAX, parseAvroSchema } from "./schema.ts";
import { compileWriter } from "./writer.ts";

type Longs = "number" | "bigint";

const parse = (schema: unknown) => parseAvroSchema(JSON.stringify(schema));
const encode = (schema: unknown, value: unknown, longs: Longs = "number") =>
  compileWriter(parse(schema), longs)(value);
const decode = (writer: unknown, bytes: Uint8Array, reader = writer, longs: Longs = "number") =>
  compileReader(parse(writer), parse(reader), longs)(bytes);
const resolve = (writer: unknown, value: unknown, reader: unknown) =>
  decode(writer, encode(writer, value, "bigint"), reader);

const record = (name: string, ...fields: [name: string, type: unknown, extra?: object][]) => ({
  type: "record",
  name,
  fields: fields.map(([name, type, extra]) => ({ name, type, ...extra })),
});
const enumOf = (...symbols: string[]) => ({ type: "enum", name: "State", symbols });
const timestamp = (unit: string) => ({ type: "long", logicalType: `timestamp-${unit}` });
const decimal = (scale: number, precision = 9) => ({
  type: "bytes",
  logicalType: "decimal",
  precision,
  scale,
});

const EVERYTHING = record(
  "shop.Order",
  ["flag", "boolean"],
  ["count", "int"],
  ["at", { type: "long", logicalType: "timestamp-millis" }],
  ["ratio", "float"],
  ["price", "double"],
  ["note", ["null", "string"]],
  ["blob", "bytes"],
  ["hash", { type: "fixed", name: "Hash", size: 2 }],
  ["state", enumOf("NEW", "PAID")],
  ["tags", { type: "map", values: { type: "array", items: "State" } }],
  ["payment", ["null", record("Card", ["last", "int"]), record("bank.Transfer"), "string"]],
  ["next", ["null", "shop.Order"]],
);

const { order } = fc.letrec((tie) => ({
  order: fc.record({
    flag: fc.boolean(),
    count: fc.integer(),
    // avsc loses the sign of smaller numbers.
    at: fc.integer({ min: -(2 ** 52), max: 2 ** 53 - 2 }),
    ratio: fc.float({ noNaN: true }),
    price: fc.double({ noNaN: true }),
    note: fc.option(fc.string({ unit: "binary", maxLength: 600, size: "max" })),
    blob: fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    hash: fc.uint8Array({ minLength: 2, maxLength: 2 }).map((bytes) => Buffer.from(bytes)),
    state: fc.constantFrom("NEW", "PAID"),
    tags: fc.dictionary(fc.stringMatching(/^[a-z]{0,3}$/), fc.array(fc.constant("PAID"))),
    payment: fc.constantFrom(null, { "shop.Card": { last: 1 } }, { "bank.Transfer": {} }, {
      string: "cash",
    }),
    next: fc.option(tie("order"), { maxDepth: 2, freq: 2 }),
  }),
}));

Deno.test("avro: random values have the same bytes as in avsc, and are read back", () => {
  const reference = avsc.Type.forSchema(EVERYTHING as avsc.Schema);
  const comparable = (value: unknown) =>
    JSON.stringify(value, function (key, item) {
      return this[key] instanceof Uint8Array ? [...this[key]] : item;
    });
  fc.assert(fc.property(order, (value) => {
    const expected = new Uint8Array(reference.toBuffer(value));
    assertEquals(encode(EVERYTHING, value), expected);
    assertEquals(comparable(decode(EVERYTHING, expected)), comparable(value));
  }));
});

Deno.test("avro: every long is exact, and one beyond 2^53 needs the option", () => {
  fc.assert(fc.property(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), (value) => {
    assertEquals(decode("long", encode("long", value, "bigint"), "long", "bigint"), value);
  }));
  fc.assert(fc.property(fc.maxSafeInteger(), (value) => {
    assertEquals(decode("long", encode("long", value)), value);
  }));
  assertEquals(encode("long", -(2n ** 63n), "bigint").toHex(), "ffffffffffffffffff01");
  assertThrows(() => resolve("long", 2n ** 53n, "long"), RangeError, 'longs: "bigint"');
  assertThrows(() => encode("long", 1n), TypeError, 'longs: "bigint"');
  assertThrows(() => encode("long", 2n ** 63n, "bigint"), TypeError, "64-bit");
});

Deno.test("avro: a value that does not match is rejected with its path", () => {
  const schema = record("R", ["items", {
    type: "array",
    items: record("Item", ["id", ["null", "int"]]),
  }]);
  const cases: [unknown, string][] = [
    [
      { items: [{ id: null }, { id: 0.5 }] },
      "$.items[1].id: expected a 32-bit integer, but got 0.5",
    ],
    [{ items: [{}] }, "$.items[0].id: expected one of null, int, but got undefined"],
    [[], "$: expected an object for the record R"],
  ];
  for (const [value, message] of cases) {
    assertThrows(() => encode(schema, value), TypeError, message);
  }
  assertThrows(() => encode(["int", "long"], 1), TypeError, "{ [branch]: value }");
  assertThrows(() => encode({ type: "map", values: "int" }, new Map()), TypeError, "Map");
  assertThrows(() => encode(enumOf("A"), "toString"), TypeError, "one of A");
});

Deno.test("avro: resolution skips, renames, promotes, reorders and fills in fields", () => {
  const writer = record(
    "old.Sale",
    ["nanos", { type: "array", items: "long" }],
    ["amount", "int"],
    ["state", enumOf("NEW", "LOST")],
    ["raw", ["null", "string"]],
    ["id", "long"],
  );
  const reader = {
    ...record(
      "Order",
      ["id", ["null", "double", "long"]],
      ["cents", "double", { aliases: ["amount"] }],
      ["state", { ...enumOf("UNKNOWN", "NEW"), default: "UNKNOWN" }],
      ["raw", "bytes"],
      [
        "constructor",
        record("Extra", ["tags", { type: "array", items: "bytes" }, { default: ["ÿ"] }]),
        { default: {} },
      ],
    ),
    aliases: ["Sale"],
  };
  const written = { nanos: [2n ** 62n], amount: 5, state: "LOST", raw: "a", id: 7 };
  const read = resolve(writer, written, reader) as object;
  assertEquals(Object.entries(read), [
    ["id", { long: 7 }],
    ["cents", 5],
    ["state", "UNKNOWN"],
    ["raw", Uint8Array.of(97)],
    ["constructor", { tags: [Uint8Array.of(255)] }],
  ]);
  assertThrows(
    () => resolve(writer, { ...written, raw: null }, reader),
    TypeError,
    "Order.raw is null, not bytes",
  );
});

Deno.test("avro: a default is written for an undefined field, and is never shared", () => {
  const schema = record("R", ["valueOf", { type: "array", items: "int" }, { default: [1] }]);
  assertEquals(resolve(schema, {}, schema), { valueOf: [1] } as unknown);
  const read = compileReader(parse(record("R")), parse(schema), "number");
  const [first, second] = [1, 2].map(() => Object.values(read(new Uint8Array()) as object)[0]);
  assert(first !== second);
});

Deno.test("avro: data of an incompatible schema is undecodable", () => {
  const cases: [unknown, unknown, unknown, string][] = [
    ["long", 1, "int", "the value is long, not int"],
    [record("R"), {}, record("R", ["a", "int"]), "R.a is missing"],
    [record("A"), {}, record("B"), "is A, not B"],
    [enumOf("A", "B"), "B", enumOf("A"), "State has no symbol B"],
    [
      timestamp("micros"),
      1,
      ["null", timestamp("millis")],
      "timestamp-micros, not timestamp-millis",
    ],
    [decimal(4), Uint8Array.of(1), decimal(2), "scale 4, not decimal with scale 2"],
  ];
  for (const [writer, value, reader, message] of cases) {
    assertThrows(() => resolve(writer, value, reader), TypeError, message);
  }
});

Deno.test("avro: a logical type may be added, removed, or change its precision", () => {
  assertEquals(resolve("long", 1, timestamp("millis")), 1);
  assertEquals(resolve(timestamp("millis"), 1, "long"), 1);
  assertEquals(resolve(decimal(2), Uint8Array.of(1), decimal(2, 12)), Uint8Array.of(1));
});

Deno.test("avro: the deepest value that can be read can be written, and a circular one cannot", () => {
  const list = record("Node", ["next", ["null", "Node"]]);
  const nested = (depth: number) => new Uint8Array(depth).fill(2, 0, -1);
  assertEquals(encode(list, decode(list, nested(DEPTH_MAX))), nested(DEPTH_MAX));
  assertThrows(() => decode(list, nested(DEPTH_MAX + 1)), RangeError, "levels of records");
  const circular: Record<string, unknown> = {};
  circular.next = circular;
  assertThrows(() => encode(list, circular), TypeError, "circular");
});

Deno.test("avro: corrupt data is undecodable, whatever length it claims", () => {
  const nulls = { type: "array", items: "null" };
  const cases: [unknown, string, string][] = [
    [nulls, "feffffff0f", "more items"],
    ["string", "feffffff0f", "truncated"],
    ["bytes", "01", "truncated"],
    ["string", "02ff", "UTF-8"],
    ["int", "8080808010", "32 bits"],
    ["long", "ffffffffffffffffff02", "64 bits"],
    ["boolean", "02", "neither"],
    [["null"], "02", "out of range"],
    ["int", "0000", "1 bytes follow"],
  ];
  for (const [schema, hex, message] of cases) {
    assertThrows(() => decode(schema, Uint8Array.fromHex(hex)), Error, message);
  }
});

Deno.test("avro: sized blocks and the key __proto__ are read", () => {
  assertEquals(decode({ type: "array", items: "int" }, Uint8Array.fromHex("03040204020600")), [
    1,
    2,
    3,
  ]);
  const map = { type: "map", values: record("R") };
  assertEquals(Object.keys(resolve(map, JSON.parse('{"__proto__":{}}'), map) as object), [
    "__proto__",
  ]);
});

Deno.test("avro: an invalid schema is rejected", () => {
  const cases: [unknown, string][] = [
    [record("R", ["a", "Missing"]), "Undefined schema: Missing"],
    [record("R", ["a", "int"], ["a", "int"]), "Duplicate field a"],
    [record("R", ["a", "int", { default: "1" }]), "not a valid default"],
    [{ type: "record", name: "R" }, "Record has no fields"],
    [{ type: "enum", symbols: [] }, "No name in schema"],
    [["int", ["null"]], "Nested union"],
    [{ type: "array" }, "Array has no items type"],
  ];
  for (const [schema, message] of cases) {
    assertThrows(() => encode(schema, null), TypeError, message);
  }
});

Deno.test("avro: a large default is exact, and a rounded 64-bit limit is restored", () => {
  const cases = [["9007199254740993", 2n ** 53n + 1n], [2 ** 63, 2n ** 63n - 1n]];
  for (const [text, a] of cases) {
    const type = parseAvroSchema(
      `{"type":"record","name":"R","fields":[{"name":"a","type":"long","default":${text}}]}`,
    );
    assertEquals(compileReader(parse(record("R")), type, "bigint")(new Uint8Array()), { a });
  }
});

Deno.test("avro: a schema that only other Avro implementations accept is readable", () => {
  assertEquals(decode({ type: { type: "int" } }, Uint8Array.of(2)), 1);
  assertEquals(decode({ ...enumOf("a-b"), default: "unknown" }, Uint8Array.of(0)), "a-b");
  const outer = record("Outer", ["a", record("x.Inner", ["b", ["null", "Outer"]])]);
  assertEquals(decode(outer, Uint8Array.of(2, 0)), { a: { b: { a: { b: null } } } });
});
