import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { sleep } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { HashQueue, TooManyAuthenticationsError } from "./hash_queue.ts";

Deno.test("hash queue: hashing uses at most half of the time, and the queue is bounded", async () => {
  const clock = new ManualClock();
  const queue = new HashQueue(clock);
  let started = 0;
  const hash = () => {
    started++;
    return sleep(clock, 5);
  };
  for (let i = 0; i < 1_000; i++) queue.run(hash);
  await assertRejects(() => queue.run(hash), TooManyAuthenticationsError);
  for (let ms = 0; ms < 50; ms += 5) {
    await new Promise((resolve) => setTimeout(resolve));
    clock.advance(5);
  }
  assertEquals(started, 5);
});
