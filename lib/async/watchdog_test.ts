import { assertEquals } from "../testing/assert.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { Watchdog, type WatchdogOptions } from "./watchdog.ts";

/** Returns why a process stopped, if it exits normally after this many intervals. */
async function causeAfter(intervals: number, options: Partial<WatchdogOptions>): Promise<string> {
  const clock = new ManualClock();
  const exit = Promise.withResolvers<string>();
  const watchdog = new Watchdog(clock, {
    intervalMs: 1000,
    missedMax: 3,
    probe: () => new Promise(() => {}),
    kill: () => exit.resolve("killed"),
    ...options,
  });
  const cause = watchdog.untilExit(Promise.resolve(), exit.promise);
  for (let i = 0; i < intervals; i++) {
    clock.advance(1000);
    await Promise.resolve();
  }
  exit.resolve("exited");
  return await cause;
}

Deno.test("Watchdog kills a process only after its probe has been pending or failed for the limit", async () => {
  for (const options of [{}, { probe: () => Promise.reject(new Error("closed")) }]) {
    assertEquals(await causeAfter(3, options), "exited");
    assertEquals(await causeAfter(4, options), "it did not respond for 3 s");
  }
});

Deno.test("Watchdog spares a process that responds, or whose intervals are not counted", async () => {
  assertEquals(await causeAfter(20, { probe: () => Promise.resolve() }), "exited");
  assertEquals(await causeAfter(20, { precheck: () => false }), "exited");
});

Deno.test("Watchdog does not count the time that a process waits for a CPU", async () => {
  const waiting = (msPerInterval: number) => {
    let waitedMs = 500_000;
    return { cpuWaitMs: () => waitedMs += msPerInterval };
  };
  assertEquals(await causeAfter(4, waiting(0)), "it did not respond for 3 s");
  assertEquals(await causeAfter(4, { cpuWaitMs: () => null }), "it did not respond for 3 s");
  assertEquals(await causeAfter(4, waiting(500)), "exited");
  assertEquals(await causeAfter(5, waiting(500)), "it did not respond for 3 s");
});

Deno.test("Watchdog spares a starved or loading process only up to the bound", async () => {
  let waitedMs = 0;
  for (const options of [{ cpuWaitMs: () => waitedMs += 1000 }, { isLoading: () => true }]) {
    assertEquals(await causeAfter(30, options), "exited");
    assertEquals(await causeAfter(31, options), "it did not respond for 30 s");
  }
});
