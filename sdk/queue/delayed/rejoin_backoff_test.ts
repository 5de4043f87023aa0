import { assertEquals } from "../../../lib/testing/assert.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { RejoinBackoff } from "./rejoin_backoff.ts";

/** Returns for how many seconds the worker stays out of the group after each failure. */
function absences(error: Error, count: number, intervalMs: number): number[] {
  const clock = new ManualClock();
  const backoff = new RejoinBackoff(clock);
  return Array.from({ length: count }, () => {
    clock.advance(intervalMs);
    backoff.recordFailure(error);
    let seconds = 0;
    for (; backoff.isWaiting; seconds++) clock.advance(1_000);
    return seconds;
  });
}

Deno.test("RejoinBackoff: a denial backs off for up to a minute, and starts over after a recovery", () => {
  const denial = new KafkaError("TOPIC_AUTHORIZATION_FAILED");
  assertEquals(absences(denial, 6, 10_000), [10, 20, 40, 60, 60, 60]);
  assertEquals(absences(denial, 3, 600_000), [10, 10, 10]);
});

Deno.test("RejoinBackoff: a worker leaves only if an unexpected error persists, and never for an error of the data", () => {
  const zeros = (length: number) => Array<number>(length).fill(0);
  assertEquals(absences(new Error("unexpected"), 11, 250), [...zeros(9), 10, 20]);
  assertEquals(absences(new Error("unexpected"), 20, 600_000), zeros(20));
  assertEquals(absences(new KafkaError("INVALID_RECORD"), 20, 250), zeros(20));
});
