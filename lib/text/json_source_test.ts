import { assertEquals, assertThrows } from "../testing/assert.ts";
import { fc } from "../testing/fast_check.ts";
import { scaled } from "../testing/runs.ts";
import { JsonSource, JsonSyntaxError } from "./json_source.ts";

function toValue(json: JsonSource): unknown {
  if (json.kind === "array") return [...json.elements()].map(toValue);
  if (json.kind !== "object") {
    return json.kind === "string" ? String(json) : JSON.parse(json.source);
  }
  return Object.fromEntries([...json.members()].map(([name, value]) => [name, toValue(value)]));
}

function succeeds(parse: () => unknown): boolean {
  try {
    parse();
    return true;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof JsonSyntaxError) return false;
    throw error;
  }
}

Deno.test("json source: indented JSON is navigated and minified like its parsed value", () => {
  fc.assert(fc.property(fc.json(), (text) => {
    const json = JsonSource.parse(` ${JSON.stringify(JSON.parse(text), null, 1)}\n`);
    assertEquals([json.minified(), JSON.stringify(toValue(json))], [text, text]);
  }));
});

Deno.test("json source: accepts the same inputs as JSON.parse", () => {
  const edit = fc.constantFrom("", ...'{}[]",:\\ \t\n0-.eu');
  fc.assert(
    fc.property(fc.json({ maxDepth: 2 }), fc.nat(), fc.nat(1), edit, (json, at, removed, edit) => {
      const position = at % (json.length + 1);
      const text = json.slice(0, position) + edit + json.slice(position + removed);
      assertEquals(succeeds(() => JsonSource.parse(text)), succeeds(() => JSON.parse(text)), text);
    }),
    { numRuns: scaled(2_000) },
  );
});

Deno.test("json source: nesting is bounded", () => {
  assertThrows(() => JsonSource.parse("[".repeat(100_000)), JsonSyntaxError, "nested");
});
