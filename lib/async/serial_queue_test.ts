import { assertEquals, assertRejects } from "../testing/assert.ts";
import { OneAtATime } from "./serial_queue.ts";

Deno.test("one at a time: the next piece of work begins when the one before has ended", async () => {
  const work = new OneAtATime();
  const events: string[] = [];
  const { promise, resolve } = Promise.withResolvers<void>();
  const first = work.run(async () => {
    events.push("first begins");
    await promise;
    events.push("first ends");
  });
  const second = work.run(() => Promise.resolve(events.push("second")));
  await Promise.resolve();
  assertEquals(events, ["first begins"]);
  resolve();
  await first;
  assertEquals(await second, 3);
  assertEquals(events, ["first begins", "first ends", "second"]);
});

Deno.test("one at a time: what fails is told to who gave it, and the next is done", async () => {
  const work = new OneAtATime();
  const failing = work.run(() => Promise.reject(new Error("broken")));
  const next = work.run(() => Promise.resolve("done"));
  await assertRejects(() => failing, Error, "broken");
  assertEquals(await next, "done");
});
