import { assertEquals } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { RefreshingCache } from "./refreshing_cache.ts";

Deno.test("RefreshingCache: getWithTimeout() returns null until the value has loaded", async () => {
  const clock = new ManualClock();
  const load = Promise.withResolvers<string>();
  const cache = new RefreshingCache(clock, () => load.promise, () => 1);
  const early = cache.getWithTimeout(100);
  clock.advance(100);
  assertEquals(await early, null);
  load.resolve("found");
  assertEquals(await cache.get(), "found");
  assertEquals(await cache.getWithTimeout(100), "found");
  cache.close();
});

Deno.test("RefreshingCache: a load that completes after close() schedules no timer", async () => {
  const clock = new ManualClock();
  const load = Promise.withResolvers<string>();
  const cache = new RefreshingCache(clock, () => load.promise, () => 1);
  const pending = cache.get();
  cache.close();
  let timers = 0;
  clock.schedule = () => {
    timers++;
    return { cancel() {} };
  };
  load.resolve("late");
  assertEquals([await pending, timers], ["late", 0]);
});

Deno.test("RefreshingCache: small values are always reloaded, and large values are cached", async () => {
  for (const [count, expected] of [[500, [1, 2]], [501, [1, 1]]] as const) {
    let loads = 0;
    const cache = new RefreshingCache(
      new ManualClock(),
      () => Promise.resolve(++loads),
      () => count,
    );
    assertEquals([await cache.get(), await cache.get()], [...expected]);
    cache.close();
  }
});
