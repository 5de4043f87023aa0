import { assertEquals } from "../../lib/testing/assert.ts";
import { linearScale, logScale, shortNumber } from "./scale.ts";

Deno.test("linearScale(): spans zero to a round value that covers all values", () => {
  const { ticks, position } = linearScale([3, 87.5]);
  assertEquals(ticks, [0, 20, 40, 60, 80, 100]);
  assertEquals([0, 50, 100].map(position), [0, 0.5, 1]);
  assertEquals(linearScale([0.3]).ticks, [0, 0.1, 0.2, 0.3]);
  assertEquals(linearScale([0]).ticks.at(0), 0);
});

Deno.test("logScale(): spaces equal ratios equally, between round values", () => {
  const { ticks, position } = logScale([100, 1000, 100_000]);
  assertEquals(ticks, [100, 1000, 10_000, 100_000]);
  assertEquals([100, 100_000].map(position), [0, 1]);
  assertEquals(Math.round(position(1000) * 300), 100);
  assertEquals(logScale([3, 40]).ticks, [2, 5, 10, 20, 50]);
});

Deno.test("logScale(): handles a single value", () => {
  const { ticks, position } = logScale([10]);
  assertEquals([ticks, position(10)], [[10, 20], 0]);
});

Deno.test("shortNumber(): abbreviates with k, M and G", () => {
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
