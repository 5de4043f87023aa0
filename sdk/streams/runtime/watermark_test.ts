import { assertEquals } from "../../../lib/testing/assert.ts";
import { UNKNOWN_TIMESTAMP, Watermark } from "./watermark.ts";

Deno.test("watermark: a timestamp applies only after the records that were written before it", () => {
  const watermark = new Watermark();
  watermark.set(500, 10);
  watermark.set(Infinity, 0);
  assertEquals([watermark.at(9), watermark.at(10)], [UNKNOWN_TIMESTAMP, Infinity]);
});

Deno.test("watermark: it advances for a reader that is always one commit behind", () => {
  const watermark = new Watermark();
  const seen = [1, 2, 3, 4].map((commit) => {
    watermark.set(commit * 100, commit * 10);
    return watermark.at((commit - 1) * 10);
  });
  assertEquals(seen, [UNKNOWN_TIMESTAMP, 100, 200, 300]);
});
