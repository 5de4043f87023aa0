import { assertEquals } from "../testing/assert.ts";
import { decodeNumber, encodeNumber, type NumberType } from "./binary_numbers.ts";

Deno.test("binary numbers: every type converts in both directions without rounding", () => {
  const cases: [NumberType, string, string][] = [
    ["int16", "8000", "-32768"],
    ["int32", "ffffffff", "-1"],
    ["uint32", "ffffffff", "4294967295"],
    ["int64", "0020000000000001", "9007199254740993"],
    ["uint64", "ffffffffffffffff", "18446744073709551615"],
    ["float32", "3dcccccd", "0.1"],
    ["float32", "80000000", "-0"],
    ["float64", "3ff8000000000000", "1.5"],
    ["float64", "fff0000000000000", "-Infinity"],
  ];
  for (const [type, hex, text] of cases) {
    assertEquals(decodeNumber(Uint8Array.fromHex(`00${hex}`).subarray(1), type), text);
    assertEquals(encodeNumber(text, type)?.toHex(), hex);
  }
});

Deno.test("binary numbers: a wrong size or a value out of range gives null", () => {
  assertEquals(decodeNumber(new Uint8Array(4), "int64"), null);
  const cases: [NumberType, string][] = [
    ["int16", "32768"],
    ["uint32", "-1"],
    ["int32", "1.5"],
    ["int64", ""],
    ["float32", "1e39"],
    ["float32", "1e-60"],
    ["float64", "0x10"],
    ["float64", ""],
  ];
  for (const [type, text] of cases) assertEquals([text, encodeNumber(text, type)], [text, null]);
});
