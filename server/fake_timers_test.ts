import { type Clock, systemClock } from "../lib/async/clock.ts";
import { schedulerOf } from "../lib/async/scheduler.ts";
import { waitUntil } from "../lib/testing/wait.ts";
import { TestBroker } from "../tests/support/test_broker.ts";

Deno.test("a new broker's scheduler runs even if an earlier test's fake timers discarded its timer", async () => {
  const clock: Clock = { ...systemClock, schedule: () => ({ cancel: () => {} }) };
  let hasRun = false;
  schedulerOf(clock).post("request", () => hasRun = true);
  clock.schedule = systemClock.schedule;
  await using _node = await TestBroker.start({}, { clock });
  await waitUntil(() => hasRun);
});
