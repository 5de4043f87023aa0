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
  const quotasOf = (key: ClientQuotaKey): EntityQuota[] =>
    limits[key] === undefined ? [] : [{ user: null, clientId: undefined, limit: limits[key] }];
  quotas.update({
    producer_byte_rate: quotasOf("producer_byte_rate"),
    consumer_byte_rate: quotasOf("consumer_byte_rate"),
    request_percentage: quotasOf("request_percentage"),
    controller_mutation_rate: quotasOf("controller_mutation_rate"),
  });
  const client = new Client("10.0.0.7", 1234, "PLAINTEXT", "broker");
  const start = (sender = client) => new RequestThrottle(quotas, sender, "c", REQUEST_BYTES, clock);
  /** Returns the throttle of a request that took `ms` to handle. */
  const handledIn = (ms: number) => {
    const throttle = start();
    clock.advance(ms);
    throttle.markHandled();
    return throttle;
  };
  return { clock, client, start, handledIn };
}

Deno.test("RequestThrottle: request time is recorded as a percentage of a second (KIP-124)", () => {
  // 1% allows 100 ms in ten seconds.
  const { handledIn } = setUp({ request_percentage: 1 });
  assertEquals(handledIn(100).recordRequest(), 0);
  // 11 percentage points in 10.01 s exceed the quota of 1 per second by about 10%.
  assertEquals(handledIn(10).recordRequest(), Math.round((11 / 10.01 - 1) * 10_010));
  assertEquals(handledIn(900).recordRequest(), 1000, "one window at most");
});

Deno.test("RequestThrottle: waiting time does not count", () => {
  const { handledIn, clock } = setUp({ request_percentage: 1 });
  const waiting = handledIn(1);
  clock.advance(60_000);
  assertEquals(waiting.recordRequest(), 0);
});

Deno.test("RequestThrottle: work after a wait counts", () => {
  const { handledIn, clock } = setUp({ request_percentage: 1 });
  const waiting = handledIn(50);
  clock.advance(60_000);
  assertEquals(waiting.measure(() => clock.advance(150)), undefined);
  // 20 percentage points in ten seconds are twice the quota.
  assertEquals(waiting.recordRequest(), 1000);
});

Deno.test("RequestThrottle: a Produce counts bytes and time, or only bytes if it has no response", () => {
  const both = setUp({ producer_byte_rate: 1000, request_percentage: 0.001 });
  assertEquals(both.start().recordProduce(true), 10_000);
  const time = setUp({ request_percentage: 0.001 });
  assertEquals(time.handledIn(500).recordProduce(false), 0);
  assertEquals(time.handledIn(500).recordProduce(true), 1000);
});

Deno.test("RequestThrottle: a fetch that is throttled for request time does not count its bytes", () => {
  const { handledIn, start, clock } = setUp({
    consumer_byte_rate: 100,
    request_percentage: 1,
  });
  assertEquals(handledIn(900).recordFetch(1000), 1000);
  clock.advance(60_000);
  const other = new Client("10.0.0.8", 1234, "PLAINTEXT", "broker");
  assertEquals(start(other).recordFetch(1000), 0);
  const throttle = start(other);
  const throttleMs = throttle.recordFetch(500);
  assertEquals(throttleMs, 5000);
  assertEquals(throttle.finalThrottleMs(), throttleMs, "the fetch is recorded once");
});

Deno.test("RequestThrottle: a client that always exceeds its request quota gets one fetch response for all windows", () => {
  const { handledIn, clock } = setUp({ request_percentage: 0.1 });
  const served: number[] = [];
  for (let second = 0; second < 30; second++) {
    if (handledIn(100).recordFetch(1000) === 0) served.push(second);
    clock.advance(900);
  }
  assertEquals(served, [11, 23]);
});

Deno.test("RequestThrottle: inter-broker requests are exempt", () => {
  const { handledIn } = setUp({ request_percentage: 1 });
  const throttle = handledIn(900);
  throttle.exempt();
  assertEquals(throttle.finalThrottleMs(), 0);
  assertEquals(handledIn(1).recordRequest(), 0, "the exempt request was not recorded");
});

Deno.test("RequestThrottle: the longer of the request and mutation throttle times applies", () => {
  const { handledIn, clock } = setUp({
    request_percentage: 1,
    controller_mutation_rate: 1,
  });
  const first = handledIn(900);
  first.mutationQuota(6, 6)(20);
  assertEquals(first.recordRequest(), 1000);
  const second = handledIn(0);
  const error = assertThrows(() => second.mutationQuota(6, 6)(1), KafkaError);
  assertEquals(error.code, ErrorCode.THROTTLING_QUOTA_EXCEEDED);
  clock.advance(500);
  assertEquals(second.recordRequest(), 8500, "elapsed time is subtracted");
});

Deno.test("RequestThrottle: muting starts at the current time", () => {
  const { start, client, clock } = setUp({ producer_byte_rate: 1 });
  clock.advance(123);
  start().mute(77);
  assertEquals(client.mutedUntilMs, clock.monotonic() + 77);
  start().mute(7);
  assertEquals(client.mutedUntilMs, clock.monotonic() + 77, "the longer throttle time applies");
});
