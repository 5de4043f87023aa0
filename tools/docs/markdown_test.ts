import { assertEquals } from "../../lib/testing/assert.ts";
import { anchorOf, escapeText, table } from "./markdown.ts";

Deno.test("escapeText: escapes emphasis and HTML, but not code spans or snake case", () => {
  assertEquals(
    escapeText("__consumer_offsets, * or <id>, `a * <b>`"),
    "\\_\\_consumer_offsets, \\* or \\<id>, `a * <b>`",
  );
});

Deno.test("table: escapes a bar inside a cell", () => {
  assertEquals(table(["A"], [["`x|y`"]]), "| A |\n| --- |\n| `x\\|y` |");
});

Deno.test("anchorOf: drops punctuation and link targets, and keeps letters of any script", () => {
  assertEquals(anchorOf("The `_schemas` topic (KIP-1)"), "the-_schemas-topic-kip-1");
  assertEquals(anchorOf("[TLS](tls.md) & SASL"), "tls--sasl");
  assertEquals(anchorOf("快速开始"), "快速开始");
});
