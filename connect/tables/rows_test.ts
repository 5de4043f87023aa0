import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import type { AvroOptions } from "../converters/avro/avro_options.ts";
import { compileReader } from "../converters/avro/avro_reader.ts";
import { parseAvroSchema } from "../converters/avro/avro_text.ts";
import { Decimal } from "../data/decimal.ts";
import { DataError, FixableDataError } from "../data/errors.ts";
import { floatToString } from "../data/java_numbers.ts";
import {
  DATE,
  decimalSchema,
  type PrimitiveType,
  type Schema,
  STRING,
  type StructSchema,
  TIME,
  TIMESTAMP,
} from "../data/schema.ts";
import { unavailableValue } from "../data/unavailable_value.ts";
import { Struct, type Value } from "../data/value.ts";
import { type Cell, type ColumnType, SIMPLE_KINDS, type SimpleKind, typeName } from "./columns.ts";
import { rowConverter } from "./rows.ts";
import { columnsOf, VARIABLE_SCALE_DECIMAL } from "./schema_columns.ts";

const plain = (type: PrimitiveType): Schema => ({ type, optional: true });
const temporal = (type: PrimitiveType, name: string): Schema => ({
  ...plain(type),
  name: `io.debezium.time.${name}`,
});
const mapOf = (keys: Schema): Schema => ({ type: "map", optional: true, keys, values: STRING });
const object = (members: Record<string, Value>): Value => new Map(Object.entries(members));

function struct(members: Record<string, Schema>): StructSchema {
  const fields = Object.entries(members).map(([name, schema]) => ({ name, schema }));
  return { type: "struct", optional: true, fields };
}

function numeric(precision: number, scale: number): Schema {
  const parameters = new Map([["scale", `${scale}`], [
    "connect.decimal.precision",
    `${precision}`,
  ]]);
  return { ...decimalSchema(scale), parameters };
}

function avroLong(logicalType: string): Schema {
  const type = parseAvroSchema(JSON.stringify(["null", { type: "long", logicalType }]));
  return compileReader(type, {} as AvroOptions, null).schema;
}

const VARIABLE = {
  ...struct({
    scale: { type: "int32", optional: false },
    value: { type: "bytes", optional: false },
  }),
  name: VARIABLE_SCALE_DECIMAL,
};
const ZONED = temporal("string", "ZonedTimestamp");
const PRICE: ColumnType = { kind: "decimal", precision: 4, scale: 2 };

function cellOf(target: ColumnType | SimpleKind, value: Value, field: Schema | null = null): Cell {
  const type = typeof target === "string" ? { kind: target } : target;
  const schema = field && struct({ x: field });
  const convert = rowConverter([{ id: 1, name: "x", required: false, type }], schema);
  return convert(schema ? new Struct(schema, [value]) : object({ x: value }))[0];
}

const createdType = (x: Schema): ColumnType => columnsOf(struct({ x }))[0].type;

const CREATED: readonly [Schema, Value, string, Cell][] = [
  [plain("int8"), -128, "int", -128],
  [plain("int64"), -(2n ** 63n), "long", -(2n ** 63n)],
  [plain("float32"), 0.1, "float", Math.fround(0.1)],
  [plain("float64"), NaN, "double", NaN],
  [numeric(38, 2), new Decimal(1n - 10n ** 38n, 2), "decimal(38, 2)", 1n - 10n ** 38n],
  [numeric(3, -2), new Decimal(7n, -2), "decimal(38, 0)", 700n],
  [numeric(38, -1), new Decimal(7n, -1), "string", "70"],
  [numeric(39, 1), new Decimal(-7n, 1), "string", "-0.7"],
  [numeric(2, 40), new Decimal(7n, 40), "string", `0.${"7".padStart(40, "0")}`],
  [VARIABLE, new Struct(VARIABLE, [1, Uint8Array.of(125)]), "string", "12.5"],
  [VARIABLE, new Struct(VARIABLE, [-99_999, Uint8Array.of(1)]), "string", "1E+99999"],
  [DATE, -1, "date", -1],
  [TIME, 86_400_000, "string", "24:00:00"],
  [TIMESTAMP, -1n, "timestamptz", -1000n],
  [avroLong("timestamp-micros"), 1n, "timestamptz", 1n],
  [avroLong("local-timestamp-micros"), 1n, "timestamp", 1n],
  [avroLong("local-timestamp-millis"), 1n, "timestamp", 1000n],
  [avroLong("time-micros"), 1n, "string", "00:00:00.000001"],
  [avroLong("timestamp-nanos"), 1n, "long", 1n],
  [temporal("int64", "NanoTime"), 1n, "string", "00:00:00.000000001"],
  [temporal("int64", "NanoTimestamp"), -1000n, "timestamp", -1n],
  [temporal("int64", "MicroDuration"), -5n, "long", -5n],
  [temporal("string", "IsoDate"), "+5874897-12-31Z", "date", 2_145_042_905],
  [temporal("string", "IsoTimestamp"), "1969-12-31T23:59:59.999999Z", "timestamp", -1n],
  [ZONED, "1970-01-01T05:30:00.000001+05:30", "timestamptz", 1n],
  [struct({}), new Struct(struct({}), []), "boolean", true],
  [{ type: "array", optional: true, items: plain("int32") }, [1, null], "list", [1, null]],
  [mapOf(STRING), object({ ["__proto__"]: "a" }), "map", [["__proto__", "a"]]],
  [{ ...STRING, defaultValue: "a" }, null, "string", "a"],
  [{ ...STRING, optional: true, defaultValue: "a" }, null, "string", null],
];

Deno.test("rows: the column created for a schema holds its values exactly", () => {
  for (const [schema, value, name, cell] of CREATED) {
    const type = createdType(schema);
    assertEquals([typeName(type), cellOf(type, value, schema)], [name, cell]);
  }
  assert(Object.is(cellOf("float", -0), -0));
});

Deno.test("rows: a value that the created column cannot hold is an error that names it", () => {
  const cases: [Schema, Value, string][] = [
    [decimalSchema(0), new Decimal(10n ** 38n, 0), "out of range"],
    [DATE, 2146033979, "infinity"],
    [TIMESTAMP, -9223372036832400000n, "infinity"],
    [TIMESTAMP, 2n ** 60n, "distant year"],
    [temporal("int64", "MicroTimestamp"), 2n ** 63n - 1n, "infinity"],
    [temporal("int64", "NanoTimestamp"), 1n, "nanoseconds"],
    [temporal("string", "IsoDate"), "+5877611-06-21Z", "infinity"],
    [ZONED, "-infinity", "infinity"],
    [ZONED, "yesterday", "ISO 8601"],
    [STRING, "a\ud800", "surrogate"],
    [mapOf(plain("string")), new Map([[null, "a"]]), "x.key"],
    [
      mapOf(plain("bytes")),
      new Map([[Uint8Array.of(1), "a"], [Uint8Array.of(1), "b"]]),
      "duplicate",
    ],
  ];
  for (const [schema, value, reason] of cases) {
    const error = assertThrows(
      () => cellOf(createdType(schema), value, schema),
      FixableDataError,
      reason,
    );
    assert(error.message.includes('column "x'), error.message);
  }
});

Deno.test("rows: values with a schema fit an existing column only exactly", () => {
  assertEquals(cellOf("string", 2146033979, DATE), "infinity");
  assertEquals(cellOf("time", 1, TIME), 1000n);
  assertEquals(cellOf("long", 1, plain("int32")), 1n);
  assertEquals(cellOf("double", 0.1, plain("float32")), Math.fround(0.1));
  assertEquals(cellOf(PRICE, new Struct(VARIABLE, [1, Uint8Array.of(125)]), VARIABLE), 1250n);
  assertThrows(() => cellOf("float", 0.1, plain("float64")), DataError, "rounded");
  assertThrows(() => cellOf("timestamp", 1n, plain("int64")), DataError, "unit");
  assertThrows(() => cellOf("date", 20240101, plain("int32")), DataError, "unit");
  const { message } = assertThrows(() => cellOf(PRICE, "private", STRING), FixableDataError);
  assert(!message.includes("private"), message);
});

Deno.test("rows: the placeholder of a TOAST value is not stored as data", () => {
  const text = "__debezium_unavailable_value";
  const scalars = [STRING, plain("bytes"), VARIABLE, numeric(1000, 2), numeric(10, 2)];
  const arrays = [...scalars, plain("int32"), plain("boolean"), TIMESTAMP, ZONED]
    .map((items): Schema => ({ type: "array", optional: true, items }));
  for (const schema of [...scalars, ...arrays, mapOf(STRING)]) {
    const value = unavailableValue(schema, new TextEncoder().encode(text));
    const { fix } = assertThrows(
      () => cellOf(createdType(schema), value, schema),
      FixableDataError,
      'column "x"',
    );
    assert(fix.includes("REPLICA IDENTITY FULL"), fix);
  }
  assertThrows(() => cellOf("string", text), DataError, "TOAST");
});

const SCHEMALESS: readonly [ColumnType | SimpleKind, Value, Cell, rejected: Value[]][] = [
  ["boolean", false, false, [0n, "no"]],
  ["int", 5n, 5, [2n ** 31n, 1.5, "", true, NaN]],
  ["long", "9007199254740993", 9007199254740993n, [2n ** 63n, "1e99999"]],
  ["float", 0.1, Math.fround(0.1), [16_777_217n, 0.123456789, 1e39, 1e-50]],
  ["double", Decimal.parse("0.10000000000000001"), 0.1, [2n ** 53n + 1n, Decimal.parse("1e-400")]],
  [PRICE, 0.1, 10n, [0.001, 100n, -100n, Infinity]],
  ["date", "2024-02-29", 19_782, ["2023-02-29", "2024-13-01", "2024-01-00", "2024-01-01T01:00"]],
  ["time", "00:01", 60_000_000n, ["24:00:00", -1n, "01:00:00+01:00", "00:00:60"]],
  ["timestamp", "1970-01-01 00:00:01", 1_000_000n, ["1970-01-01T00:00+01", "1970-01-01T24:01"]],
  ["timestamptz", 1n, 1000n, [1_700_000_000_000_000n, 1.5, new Date(NaN)]],
  ["uuid", "ffffffff-FFFF-ffff-ffff-ffffffffffff", new Uint8Array(16).fill(255), ["ff"]],
  [{ kind: "fixed", length: 1 }, "AQ==", Uint8Array.of(1), ["AQE=", "!"]],
  ["string", object({ a: [2n ** 64n, "\ud800"] }), '{"a":[18446744073709551616,"\\uD800"]}', []],
];

Deno.test("rows: JSON without a schema fits an existing column only exactly", () => {
  for (const [type, value, cell, rejected] of SCHEMALESS) {
    assertEquals(cellOf(type, value), cell);
    for (const bad of rejected) assertThrows(() => cellOf(type, bad), DataError, 'column "x"');
  }
});

Deno.test("rows: any value in any column gives a cell or a DataError, and never null", () => {
  const values = [
    ...CREATED.map(([, value]) => value),
    ...SCHEMALESS.flatMap(([, value, , rejected]) => [value, ...rejected]),
  ].filter((value) => value !== null);
  const nested = [mapOf(DATE), struct({ a: STRING })].map(createdType);
  for (const type of [...SIMPLE_KINDS, PRICE, ...nested]) {
    for (const schema of [null, TIMESTAMP, VARIABLE]) {
      for (const value of values) {
        try {
          assert(cellOf(type, value, schema) !== null);
        } catch (error) {
          if (!(error instanceof DataError)) throw error;
        }
      }
    }
  }
});

Deno.test("rows: generated timestamps and floats are read back from their text", () => {
  const random = new SeededRandom(1);
  for (let i = 0; i < 2000; i++) {
    const ms = Math.round((random.fraction() - 0.5) * 10 ** (10 + random.below(7)));
    assertEquals(cellOf("timestamptz", new Date(ms).toISOString()), BigInt(ms) * 1000n);
    const [float] = new Float32Array(random.bytes(4).buffer);
    assertEquals(cellOf("float", Number(floatToString(float))), float);
  }
});

Deno.test("rows: fields match by name, and no value is dropped", () => {
  const [id, other] = columnsOf(struct({ id: STRING, ["__proto__"]: STRING }));
  const columns = [{ ...id, required: true }, other];
  const convert = rowConverter(columns, null);
  assertEquals(convert(object({ ["__proto__"]: "b", ID: "a", extra: null })), ["a", "b"]);
  assertThrows(() => convert(object({ id: "a", extra: false })), DataError, '"extra"');
  assertThrows(() => convert(object({ id: "a", ID: "b" })), DataError, '"ID"');
  assertThrows(() => convert(object({})), DataError, 'column "id"');
  for (const value of [null, "a", []]) assertThrows(() => convert(value), DataError, "a row");
  const schema = struct({ extra: plain("string"), id: STRING });
  const convertStruct = rowConverter(columns, schema);
  assertEquals(convertStruct(new Struct(schema, [null, "a"])), ["a", null]);
  assertThrows(() => convertStruct(new Struct(schema, ["", "a"])), DataError, '"extra"');
});

Deno.test("columnsOf: rejects schemas that readers could not use", () => {
  let deep: Schema = STRING;
  for (let i = 0; i < 33; i++) deep = struct({ a: deep });
  const wide = Object.fromEntries(Array.from({ length: 10_001 }, (_, i) => [`c${i}`, STRING]));
  const cases: [Schema | null, string][] = [
    [null, "no schema"],
    [STRING, "type string"],
    [struct({}), "without fields"],
    [struct({ "": STRING }), "invalid name"],
    [struct({ a: struct({ id: STRING, ID: STRING }) }), '"a.ID"'],
    [struct({ a: struct({ b: STRING }), "a.b": STRING }), '"a.b"'],
    [deep, "32 deep"],
    [struct(wide), "10000 columns"],
  ];
  for (const [schema, reason] of cases) assertThrows(() => columnsOf(schema), DataError, reason);
});

Deno.test("rows: a double column accepts a large double as JavaScript prints it", () => {
  assertEquals(cellOf("double", BigInt(JSON.stringify(2 ** 62)), null), 2 ** 62);
  assertThrows(() => cellOf("double", 2n ** 62n + 1n, null), DataError, "rounded");
});
