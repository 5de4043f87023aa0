import { Pacer } from "./pacer.ts";
import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { PacedLimit } from "./paced_limit.ts";

Deno.test("PacedLimit: waiting operations start in order, in later event loop iterations", async () => {
  const deferred: (() => void)[] = [];
  const limit = new PacedLimit(2, new Pacer(new ManualClock(), (run) => deferred.push(run)));
  const started: number[] = [];
  const done = [0, 1, 2, 3, 4].map((i) => limit.whenFree(() => Promise.resolve(started.push(i))));
  for (const count of [2, 4, 5]) {
    await done[count - 1];
    assertEquals(started, [0, 1, 2, 3, 4].slice(0, count));
    deferred.shift()?.();
  }
});
