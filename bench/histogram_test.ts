import { assertEquals } from "../lib/testing/assert.ts";
import { Histogram } from "./histogram.ts";

Deno.test("Histogram: reports percentiles to three significant digits", () => {
  const histogram = new Histogram();
  for (let us = 1; us <= 1000; us++) histogram.record(us);
  assertEquals([histogram.count, histogram.at(0.5), histogram.at(0.99)], [1000, 500, 990]);
  histogram.record(7_000_000, 9000);
  assertEquals(Math.round(histogram.at(0.5) / 10_000), 700);
  histogram.reset();
  assertEquals(histogram.count, 0);
});

Deno.test("Histogram: clamps values that are out of range", () => {
  const histogram = new Histogram();
  histogram.record(Infinity);
  histogram.record(-5);
  assertEquals([histogram.count, histogram.at(0.5), histogram.at(1) > 3_590_000_000], [2, 0, true]);
});
