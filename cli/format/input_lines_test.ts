import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { InputError } from "../command.ts";
import { type InputLine, inputLines } from "./input_lines.ts";

const bytesOf = (text: string) => new TextEncoder().encode(text);

async function* pieces(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.slice(at, at + size);
}

/** The lines of an input that comes in pieces of `size` bytes. */
async function linesOf(input: string | Uint8Array, size: number, bytesMax?: number) {
  const bytes = typeof input === "string" ? bytesOf(input) : input;
  const lines: InputLine[] = [];
  for await (const line of inputLines(pieces(bytes, size), bytesMax)) lines.push(line);
  assertEquals(lines.map(({ number }) => number), lines.map((_, i) => i + 1));
  return lines.map(({ bytes }) => bytes === null ? null : new TextDecoder().decode(bytes));
}

const SIZES = [1, 2, 3, 1000];

Deno.test("lines end with LF, CR or both, whatever pieces they come in", async () => {
  const cases: [string, string[]][] = [
    ["a\nb\n", ["a", "b"]],
    ["a\r\nb\r\n", ["a", "b"]],
    ["a\rb\r", ["a", "b"]],
    ["a\r\n\r\nb", ["a", "", "b"]],
    ["a\r\rb\n\nc", ["a", "", "b", "", "c"]],
    ["a\n\rb", ["a", "", "b"]],
    ["\n", [""]],
    ["", []],
  ];
  for (const [text, expected] of cases) {
    for (const size of SIZES) assertEquals(await linesOf(text, size), expected, `${size}: ${text}`);
  }
});

Deno.test("lines: a byte-order mark is no part of the first", async () => {
  for (const size of SIZES) {
    assertEquals(await linesOf("\ufeffk1\tv1\r\nk2\tv2\r\n", size), ["k1\tv1", "k2\tv2"]);
    assertEquals(await linesOf("\ufeff", size), []);
    assertEquals(await linesOf("a\n\ufeffb", size).then((lines) => lines.length), 2);
    assertEquals(await linesOf("ï", size), ["ï"]);
  }
});

Deno.test("lines: UTF-16 with a byte-order mark becomes UTF-8", async () => {
  const text = "\ufeffcafé\r\n👩\r\n";
  const units = new Uint8Array(
    [...text].flatMap((c) =>
      Array.from(c.split(""), (unit) => [unit.charCodeAt(0) & 0xff, unit.charCodeAt(0) >> 8]).flat()
    ),
  );
  for (const size of SIZES) assertEquals(await linesOf(units, size), ["café", "👩"]);
  await assertRejects(() => linesOf(units.slice(0, 5), 1000), InputError, "save it as UTF-8");
});

Deno.test("lines: one that is too long is told apart, the others come", async () => {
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
