import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { parseAvroSchema } from "./avro/avro_schema.ts";
import { parseJsonSchema } from "./json/mod.ts";
import { SchemaDataError } from "./parsed_schema.ts";

const avro = (schema: unknown) => parseAvroSchema({ text: JSON.stringify(schema), references: [] });
const record = (name: string, type: unknown) => ({
  type: "record",
  name,
  fields: [{ name: "a", type }],
});
const NESTED = record("Outer", { type: "array", items: ["null", record("Inner", "int")] });

Deno.test("Avro input: data that would be dropped is rejected, except in the proxy's lenient mode", () => {
  const cases = [
    [NESTED, '{"a":[],"b":1}', '"b" is not a field of Outer', '{"a":[]}'],
    [NESTED, '{"a":[{"Inner":{"b":2,"a":1}}]}', '"a[0].b" is not', '{"a":[{"Inner":{"a":1}}]}'],
    [NESTED, '{"a":[null],"\\u0061" /* " */ :[]}', 'duplicate key "a"', '{"a":[]}'],
    [{ type: "map", values: "int" }, '{"k":1,"k":2}', 'duplicate key "k"', '{"k":2}'],
    [["null", "int"], '{"int":1,"int":2}', 'duplicate key "int"', '{"int":2}'],
    ["float", "1e39", "range of a float", '"Infinity"'],
    ["float", "1e-46", "range of a float", "0"],
    ["double", "-1e309", "range of a double", '"-Infinity"'],
    ["double", "1e-400", "range of a double", "0"],
  ] as const;
  for (const [type, json, reason, lenient] of cases) {
    const schema = avro(type);
    assertThrows(() => schema.fromJson(json), SchemaDataError, reason);
    assertEquals(schema.toJson(schema.fromJson(json, { lenient: true })), lenient);
  }
});

Deno.test("Avro input: integers are never rounded or wrapped, and union branches are never guessed", () => {
  const cases = [
    ["int", "2147483648", "-2147483649", "1.5", "1e10", "1e-1", '"1"'],
    ["long", "9223372036854775808", "1.0000000000000000001", "1e999999999"],
    [["null", "string"], '"a"', '{"int":1}', '{"string":"a","null":null}', '{"null":1}'],
  ] as const;
  for (const [type, ...values] of cases) {
    for (const json of values) {
      for (const lenient of [false, true]) {
        assertThrows(() => avro(type).fromJson(json, { lenient }), SchemaDataError);
      }
    }
  }
});

Deno.test("Avro input: other spellings of the same value are accepted, as by Avro for Java", () => {
  const cases = [
    ["int", "1.0", "1"],
    ["int", "-0.0", "0"],
    ["long", "1e3", "1000"],
    ["long", "9.223372036854775807E18", "9223372036854775807"],
    ["float", "3.4028235e38", "3.4028235e+38"],
    ["double", "0.0e-999", "0"],
    [["null", "string"], '{"null":null}', "null"],
    [record("R", record("S", "string")), '{"a":{"a":"\\"a\\":{"}}', '{"a":{"a":"\\"a\\":{"}}'],
  ] as const;
  for (const [type, json, shown] of cases) {
    const schema = avro(type);
    assertEquals(schema.toJson(schema.fromJson(json)), shown);
  }
});

Deno.test("Avro input: nesting that overflows the stack is a data error", () => {
  const schema = avro(record("R", ["null", "R"]));
  const json = `${'{"a":{"R":'.repeat(20_000)}{"a":null}${"}}".repeat(20_000)}`;
  assertThrows(() => schema.fromJson(json), SchemaDataError, "nested too deeply");
});

Deno.test("Avro input: a string with millions of escapes is accepted", () => {
  const text = "\n/".repeat(4_000_000);
  assertEquals(avro("string").fromJson(JSON.stringify(text)).length, text.length + 4);
});

Deno.test("JSON Schema input: a duplicate key is rejected, but a stored one can be read", () => {
  const schema = parseJsonSchema({ text: "{}", references: [] });
  const json = '[{"a":1},{"a":1,"a":2}]';
  assertThrows(() => schema.fromJson(json), SchemaDataError, 'duplicate key "a"');
  assertEquals(schema.toJson(new TextEncoder().encode(json)), '[{"a":1},{"a":2}]');
});
