import { assertEquals } from "../lib/testing/assert.ts";
import { RateSensor, THROTTLE_MS_MAX } from "./rate_sensor.ts";
import { WindowedRate } from "./windowed_rate.ts";

/** Kafka's defaults: ten full windows plus the current one. */
const WINDOWS = { windows: 11, windowMs: 1000 };
const START_MS = 1_700_000_000_000;

Deno.test("WindowedRate: the first sample is averaged over ten windows", () => {
  const rate = new WindowedRate(WINDOWS);
  assertEquals(rate.perSecond(START_MS), 0);
  rate.record(1000, START_MS);
  assertEquals(rate.spanMs(START_MS), 10_000);
  assertEquals(rate.perSecond(START_MS), 100);
  assertEquals(rate.spanMs(START_MS + 400), 10_400);
});

Deno.test("WindowedRate: includes a sample that still overlaps the windows, with its full span", () => {
  const rate = new WindowedRate(WINDOWS);
  rate.record(100, START_MS);
  rate.record(100, START_MS + 900);
  rate.record(100, START_MS + 11_800);
  // The first sample's last event is less than eleven windows old.
  assertEquals(rate.spanMs(START_MS + 11_899), 11_899);
  assertEquals(rate.perSecond(START_MS + 11_899), 300 / 11.899);
  // The first sample has now expired, so the span starts with the next one.
  assertEquals(rate.perSecond(START_MS + 11_900), 100 / 10.1);
});

Deno.test("WindowedRate: a negative amount undoes an earlier one", () => {
  const rate = new WindowedRate(WINDOWS);
  rate.record(500, START_MS);
  rate.record(700, START_MS + 10);
  rate.record(-700, START_MS + 10);
  assertEquals(rate.perSecond(START_MS + 10), 500 / 10.01);
});

Deno.test("WindowedRate: with one window, the span is at least 1 ms", () => {
  const rate = new WindowedRate({ windows: 1, windowMs: 1000 });
  rate.record(5, START_MS);
  assertEquals(rate.perSecond(START_MS), 5000);
});

Deno.test("WindowedRate: samples are reused in a ring", () => {
  const rate = new WindowedRate({ windows: 2, windowMs: 1000 });
  for (let second = 0; second < 10; second++) rate.record(1, START_MS + second * 1000);
  // The events at 8 s and 9 s remain; the one at 7 s has just expired.
  assertEquals(rate.perSecond(START_MS + 9000), 2);
});

Deno.test("RateSensor: a spike throttles the client until its rate is within the quota (KIP-13)", () => {
  const sensor = new RateSensor(500, WINDOWS, START_MS);
  let nowMs = START_MS;
  for (let i = 0; i < 10; i++, nowMs += 1000) assertEquals(sensor.record(400, nowMs), 0);
  nowMs += 500;
  // 10 * 400 + 2300 bytes in 10.5 seconds is 600 bytes per second: (600 - 500) / 500 * 10.5 s.
  assertEquals(sensor.record(2300, nowMs), 2100);
  nowMs += 2100;
  // The rate is within the quota, although the spike is still in the windows.
  for (let i = 0; i < 10; i++, nowMs += 1000) sensor.record(400, nowMs);
  assertEquals(sensor.record(0, nowMs), 0);
});

Deno.test("RateSensor: a rate exactly at the quota is not throttled", () => {
  const sensor = new RateSensor(100, WINDOWS, START_MS);
  assertEquals(sensor.record(1000, START_MS), 0);
  assertEquals(sensor.record(1, START_MS), 10);
});

Deno.test("RateSensor: the throttle time is capped at the configured maximum and at the largest int32", () => {
  const request = new RateSensor(1, WINDOWS, START_MS, 1000);
  assertEquals(request.record(500, START_MS), 1000);
  const produce = new RateSensor(1, WINDOWS, START_MS);
  assertEquals(produce.record(1e12, START_MS), THROTTLE_MS_MAX);
});

Deno.test("RateSensor: an infinite or NaN limit never throttles", () => {
  for (const limit of [Infinity, NaN]) {
    assertEquals(new RateSensor(limit, WINDOWS, START_MS).record(1e15, START_MS), 0);
  }
});
