import { parseMask } from "../../config/mask_fields.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { JsonMasker } from "./json_masker.ts";

function masked(rule: string, text: string): string {
  return new JsonMasker([parseMask(rule).field]).maskText(text).text;
}

Deno.test("JSON masker: duplicate, escaped and embedded keys do not get past a rule", () => {
  const cases = [
    ["$.a.b", '{"a":{"b":"S"},"a":1}', '{"a":1}'],
    ["b", '{"a":{"b":"S"},"\\u0061":{}}', '{"a":{}}'],
    ["b", '{"b":"S","b":"T"}', '{"b":"***"}'],
    ["b", '{"\\u0062":"S"}', '{"b":"***"}'],
    ["$.__proto__.b", '{"__proto__":{"b":"S"}}', '{"__proto__":{"b":"***"}}'],
    ["$.a.b", '{"a":"{\\"b\\":\\"S\\",\\"c\\":1}"}', '{"a":"{\\"b\\":\\"***\\",\\"c\\":1}"}'],
    ["b", '{"a":"{\\"b\\":\\"S"}', '{"a":"***"}'],
    [
      "a.b",
      '[{"x":{"a":[{"b":"S"}],"a.b":"S","b":1}}]',
      '[{"x":{"a":[{"b":"***"}],"a.b":"***","b":1}}]',
    ],
  ];
  for (const [rule, text, expected] of cases) assertEquals(masked(rule, text), expected, text);
});

Deno.test("JSON masker: text that is not JSON is masked as a whole if it names a masked field", () => {
  const texts = [
    '"{\\"email\\":\\"S\\"}"',
    'INFO {"email": "S"}',
    "id=1&email=S",
    "<email>S</email>",
    '\ufeff{"x":"S"}',
    '{"x":1}\n{"x":"S"}',
  ];
  for (const text of texts) assertEquals(masked("$.user.email", text), "***", text);
  assertEquals(masked("$", "S"), "***");
});

Deno.test("JSON masker: data without masked fields is returned unchanged", () => {
  for (const text of ['{ "a": "x:\\"y", "b": [1.50, {"email": 1}] }', "send an email", "[]"]) {
    assertEquals(masked("$.email", text), text);
  }
});

Deno.test("JSON masker: data beyond the limits is masked", () => {
  for (const depth of [300, 100_000]) {
    const nested = `${"[".repeat(depth)}"S",1e3${"]".repeat(depth)}`;
    assertEquals(masked("$.x", nested).includes("S"), false);
  }
  assertEquals(masked("x", `{"a":"${"S".repeat(1024 * 1024)}"}`), "***");
  assertEquals(JSON.parse(masked("x", JSON.stringify(Array(1_001).fill("{")))).at(-1), "***");
});
