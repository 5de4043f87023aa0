import type { CompactRecord } from "../../client/record_files/write_compact.ts";
import { concatenate } from "../../lib/bytes.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { ArgumentError } from "../../lib/text/args.ts";
import { compileFormat } from "./record_format.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

const RECORD: CompactRecord = {
  offset: 7,
  timestamp: 1_700_000_000_000,
  key: bytes("键"),
  value: bytes("v"),
  headers: [[bytes("a"), bytes("1")], [bytes("b"), null]],
};

const format = (template: string, record: Partial<CompactRecord> = {}) =>
  concatenate(compileFormat(template, "t")(2, { ...RECORD, ...record }));

Deno.test("compileFormat: expands each token and escape", () => {
  const cases = [
    ["%t %p %o %T %d", "t 2 7 1700000000000 1700000000000"],
    ["%k:%K %v:%V %s:%S", "键:3 v:1 v:1"],
    ["%H %h", "2 a=1,b=NULL"],
    ["%k{hex} %v{base64} %d{iso}", "e994ae dg== 2023-11-14T22:13:20.000Z"],
    ['{"o":%o}\\t\\\\n\\n100%% %v%{x%}', '{"o":7}\t\\n\n100% v{x}'],
  ];
  for (const [template, expected] of cases) {
    assertEquals(new TextDecoder().decode(format(template)), expected);
  }
});

Deno.test("compileFormat: keeps binary data, and gives null the length -1", () => {
  const value = Uint8Array.of(0xff, 0, 0x25);
  assertEquals(format("%R%v\\xfe\\0", { value }), Uint8Array.of(0, 0, 0, 3, ...value, 0xfe, 0));
  assertEquals(format("[%k%v] %K %V", { key: null, value: null }), bytes("[] -1 -1"));
});

Deno.test("compileFormat: decoded JSON replaces the value and its length", () => {
  const decodedValue = { json: '{"n":1}', id: 1, fingerprint: "" };
  assertEquals(format("%V %v %k", { decodedValue }), bytes('7 {"n":1} 键'));
});

Deno.test("compileFormat: rejects unknown tokens and escapes, and a template without tokens", () => {
  const cases = [
    ["%v %x", "unknown token %x"],
    ["%v%", "unknown token %;"],
    ["%v{octal}", "unknown token %v{octal}"],
    ["%v{hex", "unknown token %v{hex"],
    ["%v\\q", "unknown escape \\q"],
    ["%v\\x4", "unknown escape \\x"],
    ["json", "use --json"],
  ];
  for (const [template, message] of cases) {
    assertThrows(() => compileFormat(template, "t"), ArgumentError, message);
  }
});
