import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { InputError } from "../command.ts";
import { type InputLine, inputLines } from "./input_lines.ts";

const bytesOf = (text: string) => new TextEncoder().encode(text);

async function* chunks(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.slice(at, at + size);
}

/** Splits an input that arrives in chunks of `size` bytes. */
async function linesOf(input: string | Uint8Array, size: number, bytesMax?: number) {
  const bytes = typeof input === "string" ? bytesOf(input) : input;
  const lines: InputLine[] = [];
  for await (const line of inputLines(chunks(bytes, size), bytesMax)) lines.push(line);
  assertEquals(lines.map(({ number }) => number), lines.map((_, i) => i + 1));
  return lines.map(({ bytes }) => bytes === null ? null : new TextDecoder().decode(bytes));
}

const SIZES = [1, 2, 3, 1000];

Deno.test("inputLines: splits at LF and CRLF, or at CR if there is no LF, for any chunk size", async () => {
  const cases: [string, string[]][] = [
    ["a\nb\n", ["a", "b"]],
    ["a\r\nb\r\n", ["a", "b"]],
    ["a\rb\r", ["a", "b"]],
    ["a\r\n\r\nb", ["a", "", "b"]],
    ["a\r\rb\n\nc", ["a\r\rb", "", "c"]],
    ["a\n\rb", ["a", "\rb"]],
    ["\n", [""]],
    ["", []],
  ];
  for (const [text, expected] of cases) {
    for (const size of SIZES) assertEquals(await linesOf(text, size), expected, `${size}: ${text}`);
  }
});

Deno.test("inputLines: removes a leading byte-order mark", async () => {
  for (const size of SIZES) {
    assertEquals(await linesOf("\ufeffk1\tv1\r\nk2\tv2\r\n", size), ["k1\tv1", "k2\tv2"]);
    assertEquals(await linesOf("\ufeff", size), []);
    assertEquals(await linesOf("a\n\ufeffb", size).then((lines) => lines.length), 2);
    assertEquals(await linesOf("ï", size), ["ï"]);
  }
});

Deno.test("inputLines: converts UTF-16 with a byte-order mark to UTF-8", async () => {
  const text = "\ufeffcafé\r\n👩\r\n";
  const units = new Uint8Array(
    [...text].flatMap((c) =>
      Array.from(c.split(""), (unit) => [unit.charCodeAt(0) & 0xff, unit.charCodeAt(0) >> 8]).flat()
    ),
  );
  for (const size of SIZES) assertEquals(await linesOf(units, size), ["café", "👩"]);
  await assertRejects(() => linesOf(units.slice(0, 5), 1000), InputError, "save it as UTF-8");
});

Deno.test("inputLines: yields null for an oversized line and continues", async () => {
  for (const size of SIZES) {
    assertEquals(await linesOf("a\n12345\nb\n1234\n12345", size, 4), [
      "a",
      null,
      "b",
      "1234",
      null,
    ]);
  }
});

Deno.test("inputLines: the maximum length excludes the terminator", async () => {
  for (const end of ["\n", "\r\n", "\r"]) {
    const lines = ["1234", "a", "1234"];
    for (const size of SIZES) assertEquals(await linesOf(lines.join(end), size, 4), lines);
  }
});
