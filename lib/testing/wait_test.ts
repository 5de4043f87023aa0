import { assert, assertEquals, assertRejects, assertThrows } from "./assert.ts";
import { eventually, LoopDeadline, waitFor, WaitTimeoutError, waitUntil } from "./wait.ts";

const SHORT = { timeoutMs: 5 };

Deno.test("waitFor() returns the first result, even if it is falsy", async () => {
  const results = [null, undefined, 0, 1];
  assertEquals(await waitFor(() => results.shift()), 0);
});

Deno.test("eventually() returns null, and reports the last observed state on timeout", async () => {
  assertEquals(await eventually("null", () => Promise.resolve(null)), null);
  const wait = () => eventually("a leader", (observe) => Promise.resolve(observe("none")), 5);
  await assertRejects(wait, WaitTimeoutError, "a leader; last observed: none");
});

Deno.test("waitFor() rethrows the error of a poll", async () => {
  await assertRejects(() => waitFor(() => Promise.reject(new RangeError("poll"))), RangeError);
});

Deno.test("waitFor() times out if a poll never returns", async () => {
  const wait = () => waitFor(() => new Promise<null>(() => {}), "a response", SHORT);
  await assertRejects(wait, WaitTimeoutError, "after 5 ms waiting for: a response");
});

Deno.test("waitUntil() lets timers run between polls", async () => {
  let hasFired = false;
  setTimeout(() => hasFired = true, 2);
  await waitUntil(() => Promise.resolve(hasFired));
  assert(hasFired);
});

Deno.test("waitUntil() quotes a condition that never holds, and stops polling", async () => {
  let polls = 0;
  const wait = () => waitUntil(() => ++polls < 0, undefined, SHORT);
  await assertRejects(wait, WaitTimeoutError, "++polls");
  const pollsAtTimeout = polls;
  await new Promise((resolve) => setTimeout(resolve, 10));
  assertEquals(polls, pollsAtTimeout);
});

Deno.test("LoopDeadline throws only once it has passed", () => {
  new LoopDeadline("the move").check();
  assertThrows(() => new LoopDeadline("the move", 0).check(), WaitTimeoutError, "the move");
});
