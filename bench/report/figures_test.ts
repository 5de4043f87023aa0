import { assertEquals } from "../../lib/testing/assert.ts";
import { KAFKA, TAKHIN } from "../results.ts";
import { figureOf, rounded, winnerOf } from "./figures.ts";

Deno.test("rounded(): keeps three significant digits, and adds no decimals to those of the row", () => {
  const cases = [
    { value: 101_338, digits: 0, expected: "101,000" },
    { value: 1038.2, digits: 1, expected: "1,040" },
    { value: 99.96, digits: 1, expected: "100" },
    { value: 46.52, digits: 2, expected: "46.5" },
    { value: 9.249, digits: 1, expected: "9.2" },
    { value: 7, digits: 1, expected: "7.0" },
    { value: 0.348, digits: 2, expected: "0.35" },
    { value: 0, digits: 0, expected: "0" },
  ];
  for (const { value, digits, expected } of cases) {
    assertEquals(rounded(value, { unit: "ms", digits }), expected);
  }
});

Deno.test("rounded(): does not round an availability up to 100%", () => {
  assertEquals(rounded(99.96, { unit: "%", digits: 3 }), "99.960");
});

Deno.test("figureOf(): shows a range only for several rounds", () => {
  const values = { [TAKHIN]: [164_649, 155_143, 170_391], [KAFKA]: [138_074] };
  const row = { name: "rate", unit: "1/s", digits: 0, values };
  assertEquals(figureOf(row, TAKHIN), "165,000/s (155,000–170,000)");
  assertEquals(figureOf(row, KAFKA), "138,000/s");
});

Deno.test("winnerOf(): a difference counts only if the rounds do not overlap and it is large enough", () => {
  const cases = [
    { why: "a higher rate", unit: "MB/s", ours: [120, 130], expected: "Takhin" },
    { why: "a lower rate", unit: "MB/s", ours: [70, 80], expected: "reference" },
    { why: "a shorter time", unit: "ms", ours: [70, 80], expected: "Takhin" },
    { why: "a longer time", unit: "ms", ours: [120, 130], expected: "reference" },
    { why: "one round overlaps", unit: "ms", ours: [100, 200, 300], expected: "tie" },
    { why: "the medians are close", unit: "ms", ours: [104, 105], expected: "tie" },
  ];
  for (const { why, unit, ours, expected } of cases) {
    const row = { name: why, unit, digits: 0, values: { [TAKHIN]: ours, [KAFKA]: [99, 101] } };
    assertEquals(winnerOf(row, KAFKA), expected, why);
  }
});

Deno.test("winnerOf(): figures that are shown as equal are a tie", () => {
  const values = { [TAKHIN]: [0.54], [KAFKA]: [0.46] };
  assertEquals(winnerOf({ name: "latency", unit: "ms", digits: 1, values }, KAFKA), "tie");
});

Deno.test("winnerOf(): does not rank a row without a direction or without the reference", () => {
  const row = { name: "rate", unit: "ms", digits: 0, values: { [TAKHIN]: [1], [KAFKA]: [2] } };
  assertEquals(winnerOf({ ...row, better: "neither" }, KAFKA), null);
  assertEquals(winnerOf(row, "debezium"), null);
});
