import { assertEquals } from "../../../lib/testing/assert.ts";
import { generatedColumnHeader, generatedColumnsIn } from "./generated_columns.ts";

function isShown([type, expression]: string[]): boolean {
  return generatedColumnsIn([generatedColumnHeader("c", type, expression)]).get("c")!.includes(
    expression,
  );
}

Deno.test("generated columns: a header cannot add other SQL to a remedy", () => {
  const valid = [["numeric(10,2)", "(a * 2)"], ['"My type"[]', `("a;b" || 'it''s; --)'::text)`]];
  const invalid = [
    ["int; DROP TABLE t; ALTER TABLE u ADD c int", "1"],
    ["int CHECK (f('x') > 0)", "1"],
    ["int", "1) STORED, DROP COLUMN a, ADD d int GENERATED ALWAYS AS (1"],
    ["int", "1 /*'*/; DROP TABLE t /*'*/"],
    ["int", "E'\\''; DROP TABLE t; --'"],
    ["int", "$$'$$; DROP TABLE t; $$'$$"],
  ];
  assertEquals([...valid, ...invalid].filter(isShown), valid);
});
