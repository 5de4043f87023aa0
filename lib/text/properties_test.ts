import { assertEquals, assertThrows } from "../testing/assert.ts";
import { fc } from "../testing/fast_check.ts";
import { scaled } from "../testing/runs.ts";
import { formatProperties, parseProperties, propertyEntries } from "./properties.ts";

const EXAMPLES: [behavior: string, text: string, entries: [string, string][]][] = [
  ["entries keep their order", "b=1\na=2\n", [["b", "1"], ["a", "2"]]],
  ["duplicate keys are preserved", "a=1\na=2", [["a", "1"], ["a", "2"]]],
  ["the separator is =, : or whitespace", "a = 1\nb: 2\nc 3\nd\t=4", [
    ["a", "1"],
    ["b", "2"],
    ["c", "3"],
    ["d", "4"],
  ]],
  ["only the first separator splits the line", "a=b=c:d e", [["a", "b=c:d e"]]],
  ["a key alone has an empty value", "a\nb=\n", [["a", ""], ["b", ""]]],
  ["comments and blank lines are skipped", "# no\n! no\n\n  \n  # no\na=#1\n", [["a", "#1"]]],
  ["leading whitespace is dropped and trailing whitespace is preserved", "  \ta=1 \n", [[
    "a",
    "1 ",
  ]]],
  ["a trailing backslash continues the line", "a=1,\\\n   2,\\\n\t3\nb=4", [
    ["a", "1,2,3"],
    ["b", "4"],
  ]],
  ["two trailing backslashes do not continue the line", "a=1\\\\\nb=2", [["a", "1\\"], ["b", "2"]]],
  ["# on a continuation line is literal", "a=1\\\n#2", [["a", "1#2"]]],
  ["escapes are decoded", "a=\\t\\n\\r\\f\\\\\\z\\u00e9\\u20AC", [
    ["a", "\t\n\r\f\\zé€"],
  ]],
  ["an escaped separator belongs to the key", "a\\ b\\=c\\:d=1", [["a b=c:d", "1"]]],
  ["LF, CR and CRLF all end a line", "a=1\r\nb=2\rc=3\n", [["a", "1"], ["b", "2"], ["c", "3"]]],
  ["a continuation at the end of the file is ignored", "a=1\\", [["a", "1"]]],
  ["Unicode whitespace is literal", "a=\u00a01", [["a", "\u00a01"]]],
];

for (const [behavior, text, entries] of EXAMPLES) {
  Deno.test(`parseProperties(): ${behavior}`, () => assertEquals(parseProperties(text), entries));
}

Deno.test("propertyEntries() reports the line on which each entry starts", () => {
  const text = "# comment\r\na=1,\\\r\n  2\r\n\r\nb=3";
  assertEquals(propertyEntries(text), [
    { key: "a", value: "1,2", line: 2 },
    { key: "b", value: "3", line: 5 },
  ]);
});

Deno.test("propertyEntries() rejects a Windows path that Java parses as a malformed escape", () => {
  assertThrows(() => propertyEntries("a=1\nlog.dirs=C:\\users"), SyntaxError, "line 2: \\u needs");
  assertEquals(parseProperties("log.dirs=C:\\\\users"), [["log.dirs", "C:\\users"]]);
});

Deno.test("formatProperties() matches Java's output", () => {
  const text = formatProperties([["node.id", "1"], ["a b", " c:\\d\n"], ["é", "#=!"]]);
  assertEquals(text, "node.id=1\na\\ b=\\ c\\:\\\\d\\n\n\\u00E9=\\#\\=\\!\n");
});

Deno.test("formatProperties() round-trips any entries", () => {
  const entry = fc.tuple(fc.string({ unit: "binary" }), fc.string({ unit: "binary" }));
  const dense = fc.string({ unit: fc.constantFrom(..." \t\n\r\f\\=:#!aé") });
  fc.assert(
    fc.property(fc.array(fc.oneof(entry, fc.tuple(dense, dense)), { maxLength: 5 }), (entries) => {
      assertEquals(parseProperties(formatProperties(entries)), entries);
    }),
    { numRuns: scaled(300), seed: 3 },
  );
});
