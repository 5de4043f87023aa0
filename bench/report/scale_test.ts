import { assertEquals } from "../../lib/testing/assert.ts";
import { linearScale, logScale, shortNumber } from "./scale.ts";

Deno.test("linear scale: from zero to a round value above all", () => {
  const { ticks, place } = linearScale([3, 87.5]);
  assertEquals(ticks, [0, 20, 40, 60, 80, 100]);
  assertEquals([0, 50, 100].map(place), [0, 0.5, 1]);
  assertEquals(linearScale([0.3]).ticks, [0, 0.1, 0.2, 0.3]);
  assertEquals(linearScale([0]).ticks.at(0), 0);
});

Deno.test("log scale: equal factors are equally far apart, between round values", () => {
  const { ticks, place } = logScale([100, 1000, 100_000]);
  assertEquals(ticks, [100, 1000, 10_000, 100_000]);
  assertEquals([100, 100_000].map(place), [0, 1]);
  assertEquals(Math.round(place(1000) * 300), 100);
  assertEquals(logScale([3, 40]).ticks, [2, 5, 10, 20, 50]);
});

Deno.test("log scale: one value has an axis as well", () => {
  const { ticks, place } = logScale([10]);
  assertEquals([ticks, place(10)], [[10, 20], 0]);
});

Deno.test("short numbers: thousands and more by their letter", () => {
  assertEquals([0, 0.25, 999, 1500, 20_000, 3e6, 2e9].map(shortNumber), [
    "0",
    "0.25",
    "999",
    "1.5k",
    "20k",
    "3M",
    "2G",
  ]);
});
