/** An unmeasured workload that warms up the brokers before short measurements. */
import type { Broker } from "../brokers/broker.ts";
import { produceClosedLoop } from "../loads/generator.ts";
import { type PartContext, scaledTime } from "./part.ts";

/** A typical Kafka client workload: one connection sends full batches to one partition. */
export const TYPICAL_LOAD = {
  recordBytes: 1000,
  recordsPerBatch: 16,
  partitions: 1,
  connections: 1,
  inFlight: 5,
} as const;

/** The time that the JVM needs to JIT-compile Kafka's produce path. */
const SECONDS = 20;
const TOPIC = "warm-up";

/** Runs the typical workload on each broker. A quick run skips this. */
export async function warmUp(context: PartContext, brokers: readonly Broker[]): Promise<void> {
  if (context.running !== undefined) return;
  const time = scaledTime(context, { warmupSeconds: 0, seconds: SECONDS });
  for (const broker of brokers) {
    await broker.createTopic(TOPIC);
    await produceClosedLoop({
      ...TYPICAL_LOAD,
      ...time,
      port: broker.port,
      topics: [TOPIC],
      partitionsPerRequest: 1,
      acks: -1,
    });
    await broker.deleteTopic(TOPIC);
  }
}
