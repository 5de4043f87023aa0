import { assertEquals } from "../../lib/testing/assert.ts";
import { ATTEMPTS_MAX, Restarts } from "./restarts.ts";

Deno.test("restarts: each comes later than the one before, and there is a last one", () => {
  const restarts = new Restarts();
  const delays = Array.from({ length: ATTEMPTS_MAX }, () => restarts.delayAfter(0));
  assertEquals(delays, [500, 1000, 2000, 4000, 8000, 16000, 30000, 30000]);
  assertEquals(restarts.delayAfter(0), null);
});

Deno.test("restarts: a node that has run for long begins anew", () => {
  const restarts = new Restarts();
  for (let i = 0; i < ATTEMPTS_MAX; i++) restarts.delayAfter(1000);
  assertEquals(restarts.delayAfter(60_000), 500);
  assertEquals(restarts.delayAfter(1000), 1000);
});
