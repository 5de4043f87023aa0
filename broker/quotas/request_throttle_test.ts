import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { EntityQuota } from "../../quota/quota_limits.ts";
import { type ClientQuotaKey, QuotaManagers } from "../../quota/quota_managers.ts";
import { Client } from "../network/client.ts";
import { RequestThrottle } from "./request_throttle.ts";

const WINDOWS = { windows: 11, windowMs: 1000 };
const REQUEST_BYTES = 20_000;

function setUp(limits: Partial<Record<ClientQuotaKey, number>>) {
  const clock = new ManualClock();
  const quotas = new QuotaManagers({ windows: WINDOWS, controllerWindows: WINDOWS });
  const of = (key: ClientQuotaKey): EntityQuota[] =>
    limits[key] === undefined ? [] : [{ user: null, clientId: undefined, limit: limits[key] }];
  quotas.update({
    producer_byte_rate: of("producer_byte_rate"),
    consumer_byte_rate: of("consumer_byte_rate"),
    request_percentage: of("request_percentage"),
    controller_mutation_rate: of("controller_mutation_rate"),
  });
  const client = new Client("10.0.0.7", 1234, "PLAINTEXT", "broker");
  const begin = () => new RequestThrottle(quotas, client, "c", REQUEST_BYTES, clock);
  /** A request for which the node works so long. */
  const worked = (ms: number) => {
    const throttle = begin();
    clock.advance(ms);
    throttle.handled();
    return throttle;
  };
  return { clock, client, begin, worked };
}

Deno.test("request throttle: time counts in percent of a second (KIP-124)", () => {
  // 1% of the time: in ten seconds, 100 ms.
  const { worked } = setUp({ request_percentage: 1 });
  assertEquals(worked(100).request(), 0);
  // 11 points in 10.1 s are 1.089 a second: 8.9% of 10.1 s too much.
  assertEquals(worked(10).request(), Math.round((11 / 10.01 - 1) * 10_010));
  assertEquals(worked(900).request(), 1000, "one window at most");
});

Deno.test("request throttle: what is only waited for does not count", () => {
  const { worked, clock } = setUp({ request_percentage: 1 });
  const waiting = worked(1);
  clock.advance(60_000);
  assertEquals(waiting.request(), 0);
});

Deno.test("request throttle: what is done after the wait counts", () => {
  const { worked, clock } = setUp({ request_percentage: 1 });
  const waiting = worked(50);
  clock.advance(60_000);
  assertEquals(waiting.measure(() => clock.advance(150)), undefined);
  // 20 points in ten seconds are twice what is allowed.
  assertEquals(waiting.request(), 1000);
});

Deno.test("request throttle: a Produce is held against bytes and time, without an answer only bytes", () => {
  const both = setUp({ producer_byte_rate: 1000, request_percentage: 0.001 });
  assertEquals(both.begin().produced(true), 10_000);
  const time = setUp({ request_percentage: 0.001 });
  assertEquals(time.worked(500).produced(false), 0);
  assertEquals(time.worked(500).produced(true), 1000);
});

Deno.test("request throttle: a fetch that time throttles does not count its bytes either", () => {
  const { worked, begin, clock } = setUp({ consumer_byte_rate: 100, request_percentage: 1 });
  assertEquals(worked(900).fetched(1000), 1000);
  clock.advance(60_000);
  assertEquals(begin().fetched(1000), 0);
  const throttle = begin();
  const throttleMs = throttle.fetched(500);
  assertEquals(throttleMs, 5000);
  assertEquals(throttle.decided(), throttleMs, "it is counted once");
});

Deno.test("request throttle: what brokers ask each other is exempt", () => {
  const { worked } = setUp({ request_percentage: 1 });
  const throttle = worked(900);
  throttle.exempt();
  assertEquals(throttle.decided(), 0);
  assertEquals(worked(1).request(), 0, "nothing of it was counted");
});

Deno.test("request throttle: the longest of time and changes counts", () => {
  const { worked, clock } = setUp({ request_percentage: 1, controller_mutation_rate: 1 });
  const first = worked(900);
  first.mutationQuota(6, 6)(20);
  assertEquals(first.request(), 1000);
  const second = worked(0);
  const error = assertThrows(() => second.mutationQuota(6, 6)(1), KafkaError);
  assertEquals(error.code, ErrorCode.THROTTLING_QUOTA_EXCEEDED);
  clock.advance(500);
  assertEquals(second.request(), 8500, "less what has passed since");
});

Deno.test("request throttle: the connection is muted from now on", () => {
  const { begin, client, clock } = setUp({ producer_byte_rate: 1 });
  clock.advance(123);
  begin().mute(77);
  assertEquals(client.mutedUntilMs, clock.monotonic() + 77);
  begin().mute(7);
  assertEquals(client.mutedUntilMs, clock.monotonic() + 77, "the longer time counts");
});
