import { assertEquals, assertRejects } from "../testing/assert.ts";
import { SerialQueue } from "./serial_queue.ts";

Deno.test("SerialQueue: a task starts after the previous one has finished", async () => {
  const queue = new SerialQueue();
  const events: string[] = [];
  const { promise, resolve } = Promise.withResolvers<void>();
  const first = queue.run(async () => {
    events.push("first starts");
    await promise;
    events.push("first ends");
  });
  const second = queue.run(() => Promise.resolve(events.push("second")));
  await Promise.resolve();
  assertEquals(events, ["first starts"]);
  resolve();
  await first;
  assertEquals(await second, 3);
  assertEquals(events, ["first starts", "first ends", "second"]);
});

Deno.test("SerialQueue: a failed task rejects for its caller, and the next task runs", async () => {
  const queue = new SerialQueue();
  const failing = queue.run(() => Promise.reject(new Error("broken")));
  const next = queue.run(() => Promise.resolve("done"));
  await assertRejects(() => failing, Error, "broken");
  assertEquals(await next, "done");
});
