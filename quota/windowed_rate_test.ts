import { assertEquals } from "../lib/testing/assert.ts";
import { RateSensor, THROTTLE_MS_MAX } from "./rate_sensor.ts";
import { WindowedRate } from "./windowed_rate.ts";

/** Kafka's defaults: ten whole windows and the current one. */
const WINDOWS = { windows: 11, windowMs: 1000 };
const START_MS = 1_700_000_000_000;

Deno.test("rate: what has just begun counts as if ten windows had passed", () => {
  const rate = new WindowedRate(WINDOWS);
  assertEquals(rate.perSecond(START_MS), 0);
  rate.record(1000, START_MS);
  assertEquals(rate.spanMs(START_MS), 10_000);
  assertEquals(rate.perSecond(START_MS), 100);
  assertEquals(rate.spanMs(START_MS + 400), 10_400);
});

Deno.test("rate: a sample that still overlaps the windows counts, with the time it spans", () => {
  const rate = new WindowedRate(WINDOWS);
  rate.record(100, START_MS);
  rate.record(100, START_MS + 900);
  rate.record(100, START_MS + 11_800);
  // The first sample's last event is younger than eleven windows.
  assertEquals(rate.spanMs(START_MS + 11_899), 11_899);
  assertEquals(rate.perSecond(START_MS + 11_899), 300 / 11.899);
  // Now it is gone, and the span begins with the sample after it.
  assertEquals(rate.perSecond(START_MS + 11_900), 100 / 10.1);
});

Deno.test("rate: what was taken back was not counted", () => {
  const rate = new WindowedRate(WINDOWS);
  rate.record(500, START_MS);
  rate.record(700, START_MS + 10);
  rate.record(-700, START_MS + 10);
  assertEquals(rate.perSecond(START_MS + 10), 500 / 10.01);
});

Deno.test("rate: with one window there is no less than a millisecond to divide by", () => {
  const rate = new WindowedRate({ windows: 1, windowMs: 1000 });
  rate.record(5, START_MS);
  assertEquals(rate.perSecond(START_MS), 5000);
});

Deno.test("rate: more samples than windows are used again in turn", () => {
  const rate = new WindowedRate({ windows: 2, windowMs: 1000 });
  for (let second = 0; second < 10; second++) rate.record(1, START_MS + second * 1000);
  // Two windows and the one that overlaps them are left: events at 8 and 9 s, that of 7 s just gone.
  assertEquals(rate.perSecond(START_MS + 9000), 2);
});

Deno.test("sensor: a spike makes its client wait until the rate is what is allowed (KIP-13)", () => {
  const sensor = new RateSensor(500, WINDOWS, START_MS);
  let nowMs = START_MS;
  for (let i = 0; i < 10; i++, nowMs += 1000) assertEquals(sensor.record(400, nowMs), 0);
  nowMs += 500;
  // 10 * 400 + 2300 bytes in 10.5 seconds are 600 a second: (600 - 500) / 500 * 10.5 s.
  assertEquals(sensor.record(2300, nowMs), 2100);
  nowMs += 2100;
  // Within what is allowed, though the spike is still in the windows.
  for (let i = 0; i < 10; i++, nowMs += 1000) sensor.record(400, nowMs);
  assertEquals(sensor.record(0, nowMs), 0);
});

Deno.test("sensor: exactly what is allowed is not too much", () => {
  const sensor = new RateSensor(100, WINDOWS, START_MS);
  assertEquals(sensor.record(1000, START_MS), 0);
  assertEquals(sensor.record(1, START_MS), 10);
});

Deno.test("sensor: a wait is no longer than its bound, and than what an answer can tell", () => {
  const request = new RateSensor(1, WINDOWS, START_MS, 1000);
  assertEquals(request.record(500, START_MS), 1000);
  const produce = new RateSensor(1, WINDOWS, START_MS);
  assertEquals(produce.record(1e12, START_MS), THROTTLE_MS_MAX);
});

Deno.test("sensor: without a limit, and with one that is no number, nobody waits", () => {
  for (const limit of [Infinity, NaN]) {
    assertEquals(new RateSensor(limit, WINDOWS, START_MS).record(1e15, START_MS), 0);
  }
});
