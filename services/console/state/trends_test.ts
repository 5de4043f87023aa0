import { assertEquals } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { Rates } from "./trends.ts";

Deno.test("rates: a total that was found out earlier keeps its rate, however often it is seen", () => {
  const clock = new ManualClock();
  const rates = new Rates(clock);
  assertEquals(rates.observe("t", 100), null);
  clock.advance(2_000);
  const foundMs = clock.monotonic();
  assertEquals(rates.observe("t", 300, foundMs), 100);
  clock.advance(5_000);
  assertEquals(rates.observe("t", 300, foundMs), 100);
  assertEquals(rates.observe("t", 300), 0);
});
