import { assert, assertEquals } from "../testing/assert.ts";
import { type Random, systemRandom } from "../random.ts";
import { backoffMs } from "./backoff.ts";

const fixed = (fraction: number): Random => ({ ...systemRandom, fraction: () => fraction });

Deno.test("backoffMs() doubles exactly up to the maximum without a random source", () => {
  assertEquals([0, 1, 2, 3, 5000].map((n) => backoffMs(n, 100, 500)), [100, 200, 400, 500, 500]);
  assertEquals(backoffMs(0, 100, 30), 30);
  assertEquals(backoffMs(5000, 0, 500), 0);
});

Deno.test("backoffMs() shortens every delay by at most the jitter, also at the maximum", () => {
  for (let retries = 0; retries < 1100; retries++) {
    const exactMs = backoffMs(retries, 10, 250);
    for (const fraction of [0.001, 0.5, 0.999]) {
      const delayMs = backoffMs(retries, 10, 250, fixed(fraction));
      assert(delayMs > 0.8 * exactMs && delayMs < exactMs, `${delayMs} after ${retries} retries`);
    }
  }
  assertEquals(backoffMs(1, 100, 500, fixed(0.5), 0.5), 150);
});
