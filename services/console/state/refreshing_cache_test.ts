import { assertEquals } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { Survey } from "./refreshing_cache.ts";

Deno.test("survey: whoever cannot wait gets nothing at first, and then what there is", async () => {
  const clock = new ManualClock();
  const answer = Promise.withResolvers<string>();
  const survey = new Survey(clock, () => answer.promise, () => 1);
  const early = survey.within(100);
  clock.advance(100);
  assertEquals(await early, null);
  answer.resolve("found");
  assertEquals(await survey.get(), "found");
  assertEquals(await survey.within(100), "found");
  survey.close();
});

Deno.test("survey: what comes after its end keeps no process from ending", async () => {
  const clock = new ManualClock();
  const answer = Promise.withResolvers<string>();
  const survey = new Survey(clock, () => answer.promise, () => 1);
  const asked = survey.get();
  survey.close();
  let timers = 0;
  clock.schedule = () => {
    timers++;
    return { cancel() {} };
  };
  answer.resolve("late");
  assertEquals([await asked, timers], ["late", 0]);
});

Deno.test("survey: one of few things is always new, one of many is kept for a while", async () => {
  for (const [count, expected] of [[500, [1, 2]], [501, [1, 1]]] as const) {
    let surveys = 0;
    const survey = new Survey(new ManualClock(), () => Promise.resolve(++surveys), () => count);
    assertEquals([await survey.get(), await survey.get()], [...expected]);
    survey.close();
  }
});
