import { assertThrows } from "../../lib/testing/assert.ts";
import { checkValue } from "./check_value.ts";
import { DataError } from "./errors.ts";
import { decimalSchema, type Schema, STRING, type StructSchema, TIME } from "./schema.ts";
import { Struct, type Value } from "./value.ts";

const structOf = (name: string, schema: Schema): StructSchema => ({
  type: "struct",
  optional: false,
  fields: [{ name, schema }],
});

Deno.test("checkValue() accepts a null only if the schema is optional or a field has a default", () => {
  checkValue({ ...STRING, optional: true }, null);
  const withDefault = structOf("a", { ...STRING, defaultValue: "x" });
  checkValue(withDefault, new Struct(withDefault, [null]));
  const required = structOf("a", STRING);
  assertThrows(() => checkValue(required, new Struct(required, [null])), DataError, 'field: "a"');
});

Deno.test("checkValue() rejects another type, range or struct, also in nested values", () => {
  const cases: [Schema, Value, string][] = [
    [{ type: "int8", optional: false }, 128, "out of range"],
    [{ type: "int64", optional: false }, 2n ** 63n, "out of range"],
    [{ type: "int64", optional: false }, 1, "found number"],
    [TIME, -1, "out of range"],
    [decimalSchema(0), new Uint8Array(1), "found bytes"],
    [{ type: "array", optional: false, items: STRING }, ["a", true], "found boolean"],
    [{ type: "map", optional: false, keys: STRING, values: STRING }, new Map([[1n, ""]]), "bigint"],
    [structOf("a", STRING), new Struct(structOf("b", STRING), [""]), "other fields"],
  ];
  for (const [schema, value, message] of cases) {
    assertThrows(() => checkValue(schema, value), DataError, message);
  }
});
