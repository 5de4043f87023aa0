import { assertEquals } from "../../lib/testing/assert.ts";
import { table } from "./table.ts";

Deno.test("table: columns fit their widest cell, and numbers are right-aligned", () => {
  const rows = [["orders", 7, null], ["a", 1234567, "x y"]];
  assertEquals(table(["TOPIC", "LAG", "HOST"], rows), [
    "TOPIC       LAG  HOST",
    "orders        7  -",
    "a       1234567  x y",
  ]);
});

Deno.test("table: a missing value in a numeric column is right-aligned", () => {
  assertEquals(table(["N", "M"], [[10, null], [null, null]]), [
    " N  M",
    "10  -",
    " -  -",
  ]);
  assertEquals(table(["A", "B"], []), ["A  B"]);
});
