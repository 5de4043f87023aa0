import { assertEquals, assertThrows } from "../testing/assert.ts";
import { parseYaml, yamlKeyLines } from "./yaml.ts";

Deno.test("parseYaml(): mappings and sequences keep their structure, and scalars stay strings", () => {
  const text = `
node.id: 1
log.retention.ms: 9223372036854775807
enabled: true
listeners:
  - PLAINTEXT://:9092 # a comment
  - "SSL://:9093"
nested: { a: 007, b: 1e3, c: ~ }
`;
  assertEquals(parseYaml(text), {
    "node.id": "1",
    "log.retention.ms": "9223372036854775807",
    "enabled": "true",
    "listeners": ["PLAINTEXT://:9092", "SSL://:9093"],
    "nested": { a: "007", b: "1e3", c: "~" },
  });
});

Deno.test("parseYaml(): an empty document is null", () => {
  assertEquals(parseYaml(""), null);
  assertEquals(parseYaml("# only a comment\n"), null);
});

Deno.test("parseYaml(): an error includes its position", () => {
  assertThrows(() => parseYaml("a: 1\nb: [1, 2\n"), SyntaxError, "line 3");
  assertThrows(() => parseYaml("a: 1\na: 2\n"), SyntaxError, "duplicate");
});

Deno.test("parseYaml(): a tab may separate key and value, but not indent", () => {
  assertEquals(parseYaml("num.partitions:\t3\n"), { "num.partitions": "3" });
  assertThrows(
    () => parseYaml("a: 1\nlog:\n\tdirs: /a\n"),
    SyntaxError,
    "line 3 is indented with a",
  );
});

Deno.test("yamlKeyLines(): finds the line of each block-style key at any depth", () => {
  const text = `# first
node.id: 1
log:
  dirs:
    - /a
    - /b
  "retention.ms": -1
listener.name.outside: { max.connections: 3 }

'num.partitions': 3
`;
  assertEquals([...yamlKeyLines(text)], [
    ["node.id", 2],
    ["log", 3],
    ["log.dirs", 4],
    ["log.retention.ms", 7],
    ["listener.name.outside", 8],
    ["num.partitions", 10],
  ]);
});
