/** Measures how much tiered storage adds to a broker's peak memory, as the tiered data grows. */
import type { Broker } from "../brokers/broker.ts";
import { memoryUsage } from "../brokers/process_usage.ts";
import { GIB, MIB, scaled } from "../parts/part.ts";
import { atMost, type Results, TAKHIN } from "../results.ts";
import { BASELINE, type Setup } from "./setup.ts";
import { consumeAll, evict, fill, PAYLOADS } from "./topics.ts";

const TOTAL_BYTES = [GIB, 10 * GIB] as const;
const ADDED_MIB_MAX = 150;

/** Grows the topics to each size in turn, and returns the peak resident memory in MiB after each. */
async function peaksOf(broker: Broker, sizes: readonly number[]): Promise<number[]> {
  await broker.createTopics(PAYLOADS.map(({ name }) => name), 1);
  const peaks: number[] = [];
  for (const [i, size] of sizes.entries()) {
    const bytes = (size - (sizes[i - 1] ?? 0)) / PAYLOADS.length;
    await Promise.all(PAYLOADS.map(async (payload) => {
      await fill(broker, payload.name, payload, bytes);
      if (broker.name === TAKHIN) await evict(broker, payload.name);
      await consumeAll(broker, payload.name);
    }));
    peaks.push(memoryUsage(broker.pid).residentBytesMax / MIB);
  }
  await broker.kill();
  await Deno.remove(broker.directory, { recursive: true });
  return peaks;
}

export async function measureMemory(setup: Setup, results: Results): Promise<void> {
  results.remark(
    "Memory: two topics, one with each kind of batch, are concurrently written, evicted and " +
      "read. The baseline has tiered storage disabled, and is measured only at the first size.",
  );
  const sizes = TOTAL_BYTES.map((bytes) => scaled(setup.context, bytes));
  // A larger size could only raise the baseline's peak, so omitting it favors the baseline.
  const [baseline] = await peaksOf(await setup.startBaseline(), sizes.slice(0, 1));
  const tiered = await peaksOf(await setup.startTiered(), sizes);
  for (const [i, size] of sizes.entries()) {
    const name = `memory, ${Number((size / GIB).toFixed(2))} GiB`;
    const peak = { name: `${name}, peak`, unit: "MiB", digits: 0 };
    results.record(peak, TAKHIN, tiered[i]);
    results.record(peak, BASELINE, baseline);
    const added = { ...peak, name: `${name}, added`, target: atMost(ADDED_MIB_MAX) };
    results.record(added, TAKHIN, tiered[i] - baseline);
  }
}
