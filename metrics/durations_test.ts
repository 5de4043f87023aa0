import { assert, assertEquals } from "../lib/testing/assert.ts";
import { BOUNDS_S, LatencyHistogram } from "./durations.ts";
import { CounterStore } from "./counter_store.ts";

Deno.test("LatencyHistogram: has 36 bounds from 100 microseconds to 10 seconds", () => {
  assertEquals(BOUNDS_S.length, 36);
  assertEquals(BOUNDS_S.slice(0, 8), [1e-4, 1.5e-4, 2e-4, 2.5e-4, 3.5e-4, 5e-4, 7e-4, 1e-3]);
  assertEquals(BOUNDS_S.at(-1), 10);
});

Deno.test("LatencyHistogram: counts each duration in the smallest bucket that it does not exceed", () => {
  const durations = new LatencyHistogram(new CounterStore());
  for (const ms of [0, 0.1, 0.11, 1, 9_999, 10_000, 10_001, 1e9]) durations.record(ms);
  const counts = [...durations.counts];
  assertEquals([counts[0], counts[1], counts[7], counts[35], counts[36]], [2, 1, 1, 2, 2]);
  assertEquals(durations.count, 8);
  assertEquals(durations.sumMs, 0.1 + 0.11 + 1 + 9_999 + 10_000 + 10_001 + 1e9);
});

Deno.test("LatencyHistogram: a quantile is in the same bucket as the true value", () => {
  const durations = new LatencyHistogram(new CounterStore());
  assertEquals(durations.quantilesMs([0.5, 0.99]), [0, 0]);
  for (let ms = 1; ms <= 100; ms++) durations.record(ms);
  const [p50, p99, p100] = durations.quantilesMs([0.5, 0.99, 1]);
  assert(p50 >= 35 && p50 <= 50, `${p50}`);
  assert(p99 > 70 && p99 <= 100, `${p99}`);
  assertEquals(p100, 100);
  for (let i = 0; i < 1000; i++) durations.record(60_000);
  assertEquals(durations.quantilesMs([0.99]), [10_000], "quantiles are capped at the last bound");
});

Deno.test("LatencyHistogram: quantiles exclude durations older than two rotations", () => {
  const durations = new LatencyHistogram(new CounterStore());
  durations.record(5_000);
  durations.rotate();
  assertEquals(durations.quantilesMs([1]), [5_000]);
  durations.rotate();
  assertEquals(durations.quantilesMs([1]), [0]);
  durations.record(1);
  assertEquals(durations.quantilesMs([1]), [1]);
  assertEquals(durations.count, 2, "the counts stay cumulative");
});

Deno.test("LatencyHistogram: a quantile in the overflow bucket is the last bound if half of the durations overflow", () => {
  const durations = new LatencyHistogram(new CounterStore());
  for (const ms of [1, 60_000]) durations.record(ms);
  assertEquals(durations.quantilesMs([0.99]), [10_000]);
});
