import { assert, assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import { DataError, SchemaRejectedError } from "../../data/errors.ts";
import { DATE, decimalSchema, type Schema, STRING, TIME, TIMESTAMP } from "../../data/schema.ts";
import { columnsOf } from "../../tables/schema_columns.ts";
import { evolve, type TableColumns } from "./evolution.ts";
import { parseTableSchema, tableSchemaJson } from "./table_schema.ts";

const INT: Schema = { type: "int32", optional: true };
const LONG: Schema = { type: "int64", optional: true };
const DOUBLE: Schema = { type: "float64", optional: true };
const NUMERIC: Schema = {
  ...decimalSchema(2),
  parameters: new Map([["scale", "2"], ["connect.decimal.precision", "12"]]),
};

const mapOf = (keys: Schema, values: Schema): Schema => ({
  type: "map",
  optional: true,
  keys,
  values,
});

function struct(members: Record<string, Schema>): Schema {
  const fields = Object.entries(members).map(([name, schema]) => ({ name, schema }));
  return { type: "struct", optional: true, fields };
}

function tableOf(type: unknown, required = false): TableColumns {
  const fields = [{ id: 1, name: "x", required, type, doc: "A comment" }];
  return { columns: parseTableSchema({ fields }), lastColumnId: 9 };
}

Deno.test("evolve: widens a column and keeps its other attributes", () => {
  const cases = [["int", LONG, "long"], ["float", DOUBLE, "double"], [
    "decimal(9,3)",
    NUMERIC,
    "decimal(13, 3)",
  ]] as const;
  for (const [from, x, to] of cases) {
    assertEquals(evolve(tableOf(from, true), struct({ X: x }), true), tableOf(to, true));
    assertEquals(evolve(tableOf(from), struct({ x }), false), null);
  }
});

Deno.test("evolve: replaces only the innermost optional column of an incompatible type", () => {
  const fields = ["y", "Y_old"].map((name, i) => ({
    id: 2 + i,
    name,
    required: false,
    type: "int",
  }));
  const table = tableOf({ type: "struct", fields });
  const schema = struct({ x: struct({ y: STRING }) });
  const added = { id: 10, name: "y", required: false, type: "string" };
  const replaced = [{ ...fields[0], name: "y_old_old" }, fields[1], added];
  assertEquals(
    evolve(table, schema, true, true),
    { ...tableOf({ type: "struct", fields: replaced }), lastColumnId: 10 },
  );
  assertThrows(() => evolve(table, schema, false, true), SchemaRejectedError);
  const required = tableOf({ type: "struct", fields: [{ ...fields[1], required: true }] });
  assertThrows(() => evolve(required, schema, true, true), SchemaRejectedError, "required");
  assertThrows(() => evolve(tableOf("int", true), schema, true, true), SchemaRejectedError);
  const nested = tableOf({ type: "struct", fields: [{ ...fields[0], required: true }] });
  assertThrows(() => evolve(nested, schema, true, true), SchemaRejectedError, '"x.y" has type');
});

Deno.test("evolve: the field of a renamed or dropped column gets an unused ID", () => {
  const { columns, lastColumnId } = evolve(tableOf("int"), struct({ y: STRING }), true)!;
  assertEquals([columns.map(({ id }) => id), lastColumnId], [[1, 10], 10]);
});

Deno.test("evolve: an incompatible schema is rejected with the column's name", () => {
  const keyed = {
    columns: columnsOf(struct({ x: mapOf(struct({ a: INT }), INT) })),
    lastColumnId: 4,
  };
  const cases: [TableColumns, Schema][] = [
    [tableOf("int"), STRING],
    [tableOf("string"), INT],
    [tableOf("long"), DOUBLE],
    [tableOf("long"), TIMESTAMP],
    [tableOf("long"), { ...LONG, name: "io.debezium.time.Timestamp" }],
    [tableOf("long"), { ...LONG, name: "io.debezium.time.NanoTimestamp" }],
    [tableOf("timestamptz"), LONG],
    [tableOf("date"), INT],
    [tableOf("date"), TIME],
    [tableOf("timestamp"), DATE],
    [tableOf("decimal(38, 1)"), NUMERIC],
    [tableOf("string"), struct({ a: INT })],
    [keyed, mapOf(struct({ a: INT, b: INT }), INT)],
  ];
  for (const [table, x] of cases) {
    assertThrows(() => evolve(table, struct({ x }), true), SchemaRejectedError, 'Column "x"');
  }
  const other = struct({ y: INT });
  assertThrows(
    () => evolve(tableOf("int", true), other, true),
    SchemaRejectedError,
    '"x" is required',
  );
  assertThrows(() => evolve(tableOf("int"), other, false), SchemaRejectedError, '"y"');
  assertThrows(() => evolve(tableOf("int"), struct({ x: INT, X: INT }), true), DataError, '"X"');
});

Deno.test("evolve: the integer columns of the Java connector hold days and microseconds", () => {
  const cases: [string, Schema][] = [
    ["int", { ...INT, name: "io.debezium.time.Date" }],
    ["long", { ...LONG, name: "io.debezium.time.MicroTimestamp" }],
    ["long", { ...LONG, avroLogicalType: "timestamp-micros" }],
  ];
  for (const [type, x] of cases) assertEquals(evolve(tableOf(type), struct({ x }), true), null);
});

function randomSchema(random: SeededRandom, depth: number): Schema {
  const nested = () => depth === 0 ? STRING : randomSchema(random, depth - 1);
  const items = nested();
  const candidates: Record<string, Schema> = {
    time: TIME,
    price: NUMERIC,
    huge: decimalSchema(50),
    empty: struct({}),
    inner: nested(),
    list: { type: "array", optional: true, items },
    map: mapOf(STRING, nested()),
  };
  const chosen = Object.entries(candidates).filter(() => random.below(2) === 0);
  return struct({ ...Object.fromEntries(chosen), count: random.below(3) === 0 ? LONG : INT });
}

Deno.test("evolve: a table fits all its earlier schemas, with unique IDs that survive JSON", () => {
  const random = new SeededRandom(1);
  for (let run = 0; run < 30; run++) {
    const schemas = Array.from({ length: 5 }, () => randomSchema(random, 2));
    let table: TableColumns = { columns: columnsOf(schemas[0]), lastColumnId: 1000 };
    for (const schema of schemas) table = evolve(table, schema, true) ?? table;
    for (const schema of schemas) assertEquals(evolve(table, schema, true), null);
    const text = JSON.stringify(tableSchemaJson(table.columns));
    assertEquals(parseTableSchema(JSON.parse(text)), table.columns);
    const ids = [...text.matchAll(/id":(\d+)/g)].map(([, id]) => Number(id));
    assert(new Set(ids).size === ids.length && Math.max(...ids) <= table.lastColumnId);
  }
});

Deno.test("table schema: has the JSON of the specification, and rejects other types by column", () => {
  const value = { type: "list", "element-id": 4, "element-required": true, element: "fixed[3]" };
  const type = {
    type: "map",
    "key-id": 2,
    key: "uuid",
    "value-id": 3,
    "value-required": false,
    value,
  };
  assertEquals(tableSchemaJson(tableOf(type).columns).fields[0].type, type);
  for (const bad of ["variant", "timestamp_ns", "decimal(39, 0)", null, { type: "list" }]) {
    assertThrows(() => tableOf(bad), SchemaRejectedError, 'Column "x"');
  }
});
