import { assertEquals, assertStrictEquals } from "../../../lib/testing/assert.ts";
import { Decimal as PlainDecimal } from "../../../sdk/connect/classes.ts";
import { completeRecord } from "../../../sdk/connect/records.ts";
import { Decimal } from "../../data/decimal.ts";
import { DATE, decimalSchema, type Schema, STRING, TIME, TIMESTAMP } from "../../data/schema.ts";
import { Struct, type Value } from "../../data/value.ts";
import { sinkRecords } from "../testing/fake_task.ts";
import { restoreRecord } from "./cloned_records.ts";
import { toConnectRecord, toPlainRecord } from "./plain_values.ts";

const INT64: Schema = { type: "int64", optional: true, defaultValue: 7n, doc: "A count" };
const FIELDS: readonly [name: string, schema: Schema, value: Value, plain: unknown][] = [
  ["id", INT64, 1n, 1n],
  ["constructor", INT64, null, null],
  [
    "price",
    { ...decimalSchema(2), defaultValue: new Decimal(0n, 2) },
    new Decimal(150n, 2),
    new PlainDecimal("1.50"),
  ],
  ["day", DATE, -1, new Date("1969-12-31")],
  ["time", TIME, 5, 5],
  ["at", TIMESTAMP, 5n, new Date(5)],
  ["never", TIMESTAMP, 2n ** 63n - 1n, 2n ** 63n - 1n],
  ["days", { type: "array", optional: false, items: DATE }, [0], [new Date(0)]],
  ["tags", { type: "map", optional: false, keys: STRING, values: INT64 }, new Map([["a", 1n]]), {
    a: 1n,
  }],
  ["byId", { type: "map", optional: false, keys: INT64, values: STRING }, new Map(), new Map()],
];
const SCHEMA: Struct["schema"] = {
  type: "struct",
  optional: false,
  name: "Order",
  fields: FIELDS.map(([name, schema]) => ({ name, schema })),
};
const [RECORD] = sinkRecords([new Struct(SCHEMA, FIELDS.map(([, , value]) => value))], SCHEMA);

Deno.test("a record with a schema converts to plain values and back without a change", () => {
  const plain = toPlainRecord(RECORD);
  assertEquals(plain.value, Object.fromEntries(FIELDS.map(([name, , , plain]) => [name, plain])));
  const back = toConnectRecord(completeRecord(plain, plain.origin));
  assertEquals(back, RECORD);
  assertStrictEquals(back.valueSchema, SCHEMA);
});

Deno.test("a copy of a plain schema converts to an equal schema", () => {
  const plain = toPlainRecord(RECORD);
  const { fields } = plain.valueSchema as { fields: object };
  const copies = Object.entries(fields).map(([name, field]) => [name, { ...field }]);
  const valueSchema = { ...plain.valueSchema!, fields: Object.fromEntries(copies) };
  assertEquals(toConnectRecord(completeRecord({ ...plain, valueSchema }, plain.origin)), RECORD);
});

Deno.test("numbers without a schema stay exact, and __proto__ stays a field", () => {
  const exact = "0.12345678901234567890123";
  const values = [1n, 2n ** 60n, 1.5, Decimal.parse(exact), new Map([["__proto__", true]])];
  const [record] = sinkRecords([values]);
  const plain = toPlainRecord(record);
  assertEquals((plain.value as unknown[]).slice(0, 4), [
    1,
    2n ** 60n,
    1.5,
    new PlainDecimal(exact),
  ]);
  assertEquals(toConnectRecord(completeRecord(plain, plain.origin)), record);
});

Deno.test("restoreRecord() restores classes, and shares equal schemas between messages", () => {
  const [first, second] = [1, 2].map(() => restoreRecord(structuredClone(RECORD)));
  assertEquals(first, RECORD);
  assertStrictEquals(first.valueSchema, second.valueSchema);
  assertStrictEquals((second.value as Struct).schema, second.valueSchema);
});
