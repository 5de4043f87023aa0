import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { Decimal } from "./decimal.ts";
import { DataError } from "./errors.ts";

Deno.test("Decimal: text and bytes are those of Java's BigDecimal", () => {
  const cases = [
    ["1.28", "0080"],
    ["1.27", "7f"],
    ["-1.28", "80"],
    ["-1.29", "ff7f"],
    ["0.00", "00"],
    ["-0.001", "ff"],
    ["-655.36", "ff0000"],
    ["140737488355327", "7fffffffffff"],
    ["-140737488355328", "800000000000"],
    ["9007199254740991", "1fffffffffffff"],
    ["-9007199254740991", "e0000000000001"],
    ["9007199254740993", "20000000000001"],
    ["-9223372036854775808", "8000000000000000"],
    ["18446744073709551616", "010000000000000000"],
  ];
  for (const [text, hex] of cases) {
    const decimal = Decimal.parse(text);
    assertEquals(decimal.toBytes().toHex(), hex);
    assertEquals(String(Decimal.fromBytes(Uint8Array.fromHex(hex), decimal.scale)), text);
  }
  assertEquals(["-.5", "1.5e3"].map((text) => String(Decimal.parse(text))), ["-0.5", "1500"]);
});

Deno.test("Decimal: rejects rounding, other text and huge exponents", () => {
  assertEquals(String(Decimal.parse("1.50").withScale(1)), "1.5");
  assertThrows(() => Decimal.parse("1.55").withScale(1), DataError);
  for (const text of ["", ".", "-", "NaN", "1e999999999"]) {
    assertThrows(() => Decimal.parse(text), DataError);
  }
});
