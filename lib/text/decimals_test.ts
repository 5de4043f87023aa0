import { assertEquals } from "../testing/assert.ts";
import { compareDecimals } from "./decimals.ts";
import { fc } from "../testing/fast_check.ts";

Deno.test("compareDecimals() is exact in any notation", () => {
  const cases: [string, string, number][] = [
    ["9007199254740993", "9007199254740992", 1],
    ["3", "3.0", 0],
    ["3e2", "300", 0],
    ["0.03E4", "300.000", 0],
    ["-1", "1", -1],
    ["-0", "0.0", 0],
    ["-2", "-1.5", -1],
    ["0", "1e-400", -1],
    ["1e999999999", "2", 1],
    ["0.1", "0.01", 1],
    ["12", "2", 1],
  ];
  for (const [a, b, expected] of cases) {
    assertEquals([a, b, compareDecimals(a, b)], [a, b, expected]);
    assertEquals(Math.abs(compareDecimals(b, a)), Math.abs(expected));
  }
});

Deno.test("compareDecimals() agrees with numeric comparison for doubles", () => {
  const text = fc.double({ noNaN: true, noDefaultInfinity: true }).map(String);
  fc.assert(fc.property(text, text, (a, b) => {
    assertEquals(compareDecimals(a, b), Math.sign(Number(a) - Number(b)) + 0);
  }));
});
