import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import {
  BACKOFF_FACTOR,
  CHECK_INTERVAL_MS,
  GROWTH_BYTES_MIN,
  trimAfterGrowth,
} from "./memory_trim.ts";

Deno.test("trimAfterGrowth() trims only after growth, one at a time, and backs off after a slow trim", async () => {
  const clock = new ManualClock();
  const trims: (() => void)[] = [];
  let bytes = 10 * GROWTH_BYTES_MIN;
  const timer = trimAfterGrowth(clock, {
    residentBytes: () => bytes,
    trim: () => new Promise((resolve) => trims.push(resolve)),
  });
  const trimsAfter = (checks: number): number => {
    for (let i = 0; i < checks; i++) clock.advance(CHECK_INTERVAL_MS);
    return trims.length;
  };
  const finishTrim = (): Promise<void> => Promise.resolve(trims.at(-1)!());
  assertEquals(trimsAfter(1), 1);
  await finishTrim();
  bytes += GROWTH_BYTES_MIN - 1;
  assertEquals(trimsAfter(5), 1);
  bytes++;
  assertEquals(trimsAfter(2), 2);
  await finishTrim();
  bytes += GROWTH_BYTES_MIN;
  assertEquals(trimsAfter(BACKOFF_FACTOR - 2), 2);
  assertEquals(trimsAfter(1), 3);
  timer.cancel();
});
