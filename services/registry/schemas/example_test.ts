import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { parseAvroSchema } from "./avro/avro_schema.ts";
import { parseJsonSchema } from "./json/mod.ts";
import { type ParseSchema, SchemaDataError } from "./parsed_schema.ts";
import { parseProtobufSchema } from "./protobuf/mod.ts";

const NOW_MS = Date.parse("2026-03-01T10:00:00Z");

/** Fails if the schema does not accept its own example. */
function exampleOf(parse: ParseSchema, schema: unknown, message?: string): unknown {
  const text = typeof schema === "string" ? schema : JSON.stringify(schema);
  const parsed = parse({ text, references: [] });
  const json = parsed.example(NOW_MS, message);
  parsed.fromJson(json, { logicalTypes: true, message });
  return JSON.parse(json);
}

const record = (name: string, fields: Record<string, unknown>) => ({
  type: "record",
  name,
  fields: Object.entries(fields).map(([name, type]) => ({ name, type })),
});

Deno.test("example: an Avro example wraps unions, uses logical types and ends recursion", () => {
  const order = record("Order", {
    note: ["null", "string"],
    day: { type: "int", logicalType: "date" },
    price: { type: "bytes", logicalType: "decimal", precision: 6, scale: 2 },
    hash: { type: "fixed", name: "Hash", size: 2 },
    state: { type: "enum", name: "State", symbols: ["NEW", "PAID"] },
    parent: ["null", "Order"],
    children: { type: "array", items: "Order" },
    groups: { type: "map", values: { type: "array", items: ["Order", "long"] } },
  });
  assertEquals(exampleOf(parseAvroSchema, order), {
    note: { string: "text" },
    day: "2026-03-01",
    price: 0,
    hash: "00",
    state: "NEW",
    parent: null,
    children: [],
    groups: { key: [{ long: 0 }] },
  });
});

Deno.test("example: a schema that expands exponentially is rejected", () => {
  let type: unknown = record("R0", { a: "int" });
  for (let i = 1; i < 30; i++) type = record(`R${i}`, { a: type, b: `R${i - 1}` });
  assertThrows(() => exampleOf(parseAvroSchema, type), SchemaDataError, "too large");
});

Deno.test("example: a Protobuf example has the chosen message and one field of a oneof", () => {
  const text = `syntax = "proto3"; import "google/protobuf/timestamp.proto";
    message First {}
    message Order {
      repeated int64 item_ids = 1; Order parent = 2; google.protobuf.Timestamp at = 3;
      oneof payment { string card = 4; bool cash = 5; }
    }`;
  assertEquals(exampleOf(parseProtobufSchema, text, "Order"), {
    itemIds: [0],
    at: "2026-03-01T10:00:00.000Z",
    card: "text",
  });
});

Deno.test("example: a JSON Schema example respects enums and bounds", () => {
  const properties = {
    state: { type: "string", enum: ["new", "paid"] },
    count: { type: "integer", minimum: 1 },
    note: { type: ["null", "string"], maxLength: 2 },
    parent: { $ref: "#" },
  };
  const example = exampleOf(parseJsonSchema, { type: "object", properties });
  assertEquals(example, { state: "new", count: 1, note: "te" });
});
