import { assertEquals } from "../../../lib/testing/assert.ts";
import { generatedColumnHeader, generatedColumnsIn } from "./generated_columns.ts";

function isShown([type, expression]: string[]): boolean {
  return generatedColumnsIn([generatedColumnHeader("c", type, expression)]).get("c")!.includes(
    expression,
  );
}

Deno.test("generated columns: a header cannot add other SQL to a remedy", () => {
  const valid = [["numeric(10,2)", "(a * 2)"], ['"My type"[]', `("a;b" || 'it''s; --)'::text)`]];
  for (
    const type of [
      "timestamp(3) with time zone[]",
      "interval day to second(2)",
      "public.geometry(Point,4326)",
      "character varying(5)",
      "double precision",
    ]
  ) valid.push([type, "(a)"]);
  const invalid = [
    ["int REFERENCES other ON DELETE CASCADE", "1"],
    ["int CHECK (false)", "1"],
    ['int"a"UNIQUE', "1"],
    ["numeric(1)UNIQUE", "1"],
    ["int; DROP TABLE t; ALTER TABLE u ADD c int", "1"],
    ["int CHECK (f('x') > 0)", "1"],
    ["int", "1) STORED, DROP COLUMN a, ADD d int GENERATED ALWAYS AS (1"],
    ["int", "1 /*'*/; DROP TABLE t /*'*/"],
    ["int", "E'\\''; DROP TABLE t; --'"],
    ["int", "$$'$$; DROP TABLE t; $$'$$"],
  ];
  assertEquals([...valid, ...invalid].filter(isShown), valid);
});
