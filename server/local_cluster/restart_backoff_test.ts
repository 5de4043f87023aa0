import { assertEquals } from "../../lib/testing/assert.ts";
import { ATTEMPTS_MAX, RestartBackoff } from "./restart_backoff.ts";

Deno.test("RestartBackoff: the delay doubles up to a maximum, and attempts are limited", () => {
  const restarts = new RestartBackoff();
  const delays = Array.from({ length: ATTEMPTS_MAX }, () => restarts.delayAfter(0));
  assertEquals(delays, [500, 1000, 2000, 4000, 8000, 16000, 30000, 30000]);
  assertEquals(restarts.delayAfter(0), null);
});

Deno.test("RestartBackoff: resets after a node has run for a long time", () => {
  const restarts = new RestartBackoff();
  for (let i = 0; i < ATTEMPTS_MAX; i++) restarts.delayAfter(1000);
  assertEquals(restarts.delayAfter(60_000), 500);
  assertEquals(restarts.delayAfter(1000), 1000);
});
