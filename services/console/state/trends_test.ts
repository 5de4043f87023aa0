import { assertEquals } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { Rates } from "./trends.ts";

Deno.test("Rates: an observation right after another one does not change the rate", () => {
  const clock = new ManualClock();
  const rates = new Rates(clock);
  assertEquals(rates.observe("t", 100), null);
  clock.advance(2_000);
  assertEquals(rates.observe("t", 300), 100);
  clock.advance(10);
  assertEquals(rates.observe("t", 300), 100);
  clock.advance(5_000);
  assertEquals(rates.observe("t", 300), 0);
});
