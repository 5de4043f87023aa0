import { assertEquals } from "../../../lib/testing/assert.ts";
import { NO_OPERATION, type OperationConfigs } from "./operation_configs.ts";
import { type PartitionProgress, ProgressMeter } from "./progress.ts";

const moving = (partition: number, bytesCopied: number | null): PartitionProgress => ({
  ...{ topic: "t", partition, replicas: [2, 1], adding: [2], removing: [1], leader: 1 },
  ...{ bytesCopied, bytesTotal: 1000, waitingFor: [] },
});

const recorded = (partitions: number): OperationConfigs => ({
  operation: { kind: "drain", broker: 1, startedAt: 0, partitions, bytes: partitions * 1000 },
  throttleBytesPerSecond: null,
});

function summarize(meter: ProgressMeter, ...sample: Parameters<ProgressMeter["measure"]>) {
  const { bytesCopied, bytesTotal, bytesPerSecond, etaMs } = meter.measure(...sample).summary!;
  return [bytesCopied, bytesTotal, bytesPerSecond, etaMs];
}

Deno.test("ProgressMeter: completed partitions count toward the total and the rate", () => {
  const meter = new ProgressMeter();
  assertEquals(summarize(meter, [moving(0, 500), moving(1, 0)], recorded(2), 0), [
    500,
    2000,
    null,
    null,
  ]);
  assertEquals(summarize(meter, [moving(1, 500)], recorded(2), 2000), [1500, 2000, 500, 1000]);
  const [{ bytesPerSecond, etaMs }] = meter.measure([moving(1, 500)], recorded(2), 2000).partitions;
  assertEquals([bytesPerSecond, etaMs], [250, 2000]);
});

Deno.test("ProgressMeter: canceled partitions do not count as progress", () => {
  const meter = new ProgressMeter();
  meter.measure([moving(0, 0), moving(1, 0)], recorded(2), 0);
  assertEquals(summarize(meter, [moving(1, 0)], recorded(1), 2000), [0, 1000, null, null]);
});

Deno.test("ProgressMeter: a stalled copy has no ETA, and an unknown size has no rate", () => {
  const meter = new ProgressMeter();
  meter.measure([moving(0, 0)], NO_OPERATION, 0);
  meter.measure([moving(0, 300)], NO_OPERATION, 20_000);
  assertEquals(summarize(meter, [moving(0, 300)], NO_OPERATION, 40_000), [300, 1000, 0, null]);
  assertEquals(summarize(meter, [moving(0, null)], NO_OPERATION, 42_000), [null, 1000, null, null]);
});

Deno.test("ProgressMeter: a short pause between throttled bursts is not reported as a rate of 0", () => {
  const meter = new ProgressMeter();
  meter.measure([moving(0, 300)], NO_OPERATION, 0);
  assertEquals(summarize(meter, [moving(0, 300)], NO_OPERATION, 2000), [300, 1000, null, null]);
});

Deno.test("ProgressMeter: the total does not shrink when a partition that has grown completes", () => {
  const meter = new ProgressMeter();
  meter.measure([{ ...moving(0, 1400), bytesTotal: 1500 }, moving(1, 0)], recorded(2), 0);
  assertEquals(summarize(meter, [moving(1, 0)], recorded(2), 1000), [1500, 2500, 100, 10_000]);
});
