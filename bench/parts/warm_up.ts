/** An unmeasured workload that warms up the brokers before short measurements. */
import type { Broker } from "../brokers/broker.ts";
import { consumeFromStart, produceClosedLoop } from "../loads/generator.ts";
import { startCpuMeter } from "./cpu.ts";
import { type PartContext, scaledSeconds } from "./part.ts";
import { repeatUntilSteady } from "./steady_state.ts";

/** A typical Kafka client workload: one connection sends full batches to one partition. */
export const TYPICAL_LOAD = {
  recordBytes: 1000,
  recordsPerBatch: 16,
  partitions: 1,
  connections: 1,
  inFlight: 5,
} as const;

const PRODUCE_SECONDS = 4;
const CONSUME_SECONDS = 1;

/**
 * Repeats `pass` on each broker until the CPU cost that it returns stops falling. A scaled-down run
 * does one pass.
 */
export async function warmUpWith<B extends { readonly name: string }>(
  { scale }: PartContext,
  brokers: readonly B[],
  pass: (broker: B, topic: string) => Promise<number>,
): Promise<void> {
  for (const broker of brokers) {
    const run = () => pass(broker, `warm-up-${crypto.randomUUID()}`);
    const costs = scale < 1 ? [await run()] : await repeatUntilSteady(run);
    console.log(`warm-up of ${broker.name}: ${costs.map((cost) => cost.toFixed(1)).join(", ")}`);
  }
}

/** Runs the typical workload on each broker, and consumes its records. */
export function warmUp(context: PartContext, brokers: readonly Broker[]): Promise<void> {
  return warmUpWith(context, brokers, async (broker, topic) => {
    using _memory = context.supplyWarmMemory();
    await broker.createTopic(topic);
    const target = { port: broker.port, topics: [topic] };
    const cpuPerGib = startCpuMeter(broker);
    const { totalBytes } = await produceClosedLoop({
      ...TYPICAL_LOAD,
      ...target,
      warmupSeconds: 0,
      seconds: scaledSeconds(context, PRODUCE_SECONDS),
      partitionsPerRequest: 1,
      acks: -1,
    });
    const { total } = cpuPerGib(totalBytes);
    await consumeFromStart({ ...target, seconds: scaledSeconds(context, CONSUME_SECONDS) });
    await broker.deleteTopic(topic);
    return total;
  });
}
