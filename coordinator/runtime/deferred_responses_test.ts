import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { DeferredResponses } from "./deferred_responses.ts";

const TIMEOUT_MS = 100;

function fixture() {
  const clock = new ManualClock();
  const responses = new DeferredResponses(clock, () => TIMEOUT_MS);
  const results: string[] = [];
  const add = (offset: number) =>
    responses.add(offset, (error) => results.push(`${offset} ${error?.errorName ?? "committed"}`));
  return { clock, responses, results, add };
}

Deno.test("deferred responses: each waits for its own offset or its own deadline", () => {
  const { clock, responses, results, add } = fixture();
  for (const offset of [1, 2, 3, 4]) {
    add(offset);
    clock.advance(1);
  }
  responses.completeUpTo(2);
  clock.advance(TIMEOUT_MS - 2);
  assertEquals(results.splice(0), ["1 committed", "2 committed", "3 REQUEST_TIMED_OUT"]);
  responses.completeUpTo(4);
  clock.advance(TIMEOUT_MS);
  add(5);
  clock.advance(TIMEOUT_MS);
  assertEquals(results, ["4 committed", "5 REQUEST_TIMED_OUT"]);
});

Deno.test("deferred responses: a callback that waits again after failPending() is not failed twice", () => {
  const { responses, results, add } = fixture();
  add(1);
  responses.add(2, () => add(4));
  add(3);
  responses.completeUpTo(1);
  responses.failPending(new KafkaError("NOT_COORDINATOR"));
  responses.completeUpTo(4);
  assertEquals(results, ["1 committed", "3 NOT_COORDINATOR", "4 committed"]);
});
