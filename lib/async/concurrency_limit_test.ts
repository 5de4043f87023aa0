import { assertEquals, assertRejects } from "../testing/assert.ts";
import { inNextIteration } from "./clock.ts";
import { ManualClock } from "../testing/manual_clock.ts";
import { ConcurrencyLimit } from "./concurrency_limit.ts";
import { STEP_MS_MAX } from "./pacer.ts";

Deno.test("ConcurrencyLimit: tasks start in order as slots are freed, including by a failure", async () => {
  const limit = new ConcurrencyLimit(2, new ManualClock());
  const started: number[] = [];
  const tasks = Array.from({ length: 4 }, () => Promise.withResolvers<number>());
  const results = tasks.map(({ promise }, i) =>
    limit.run(() => {
      started.push(i);
      return promise;
    })
  );
  assertEquals(started, [0, 1]);
  tasks[1].reject(new Error("failed"));
  await assertRejects(() => results[1], Error, "failed");
  await new Promise<void>(inNextIteration);
  assertEquals(started, [0, 1, 2]);
  tasks.forEach(({ resolve }, i) => resolve(i));
  assertEquals(await Promise.all([results[0], results[2], results[3]]), [0, 2, 3]);
});

Deno.test("ConcurrencyLimit: a backlog yields the event loop when its time slice ends", async () => {
  const clock = new ManualClock();
  const limit = new ConcurrencyLimit(1, clock);
  let started = 0;
  for (let i = 0; i < 3; i++) {
    limit.run(() => {
      started++;
      return Promise.resolve();
    });
  }
  clock.jump(STEP_MS_MAX);
  await new Promise<void>(inNextIteration);
  assertEquals(started, 1);
  clock.advance(0);
  await new Promise<void>(inNextIteration);
  assertEquals(started, 3);
});
