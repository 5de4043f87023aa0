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

Deno.test("table: wide characters, emoji and combining marks keep the columns aligned", () => {
  const names = ["订单", "👍🏽", "❤️", "🇩🇪", "e\u0301"];
  assertEquals(table(["GROUP", "N"], names.map((name) => [name, 1])), [
    "GROUP  N",
    "订单   1",
    "👍🏽     1",
    "❤️     1",
    "🇩🇪     1",
    "e\u0301      1",
  ]);
});
