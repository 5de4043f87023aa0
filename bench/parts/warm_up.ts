/** An unmeasured workload that warms up the brokers before short measurements. */
import type { Broker } from "../brokers/broker.ts";
import { consumeFromStart, produceClosedLoop } from "../loads/generator.ts";
import { KAFKA } from "../results.ts";
import { type PartContext, scaledSeconds } from "./part.ts";

/** A typical Kafka client workload: one connection sends full batches to one partition. */
export const TYPICAL_LOAD = {
  recordBytes: 1000,
  recordsPerBatch: 16,
  partitions: 1,
  connections: 1,
  inFlight: 5,
} as const;

/** The time that the JVM needs to JIT-compile Kafka's produce path. V8 needs less. */
const KAFKA_SECONDS = 20;
const TAKHIN_SECONDS = 4;
const CONSUME_SECONDS = 2;
const TOPIC = "warm-up";

/** Runs the typical workload on each broker, and consumes its records. */
export async function warmUp(context: PartContext, brokers: readonly Broker[]): Promise<void> {
  for (const broker of brokers) {
    await broker.createTopic(TOPIC);
    await produceClosedLoop({
      ...TYPICAL_LOAD,
      warmupSeconds: 0,
      seconds: scaledSeconds(context, broker.name === KAFKA ? KAFKA_SECONDS : TAKHIN_SECONDS),
      port: broker.port,
      topics: [TOPIC],
      partitionsPerRequest: 1,
      acks: -1,
    });
    const seconds = scaledSeconds(context, CONSUME_SECONDS);
    await consumeFromStart({ port: broker.port, topics: [TOPIC], seconds });
    await broker.deleteTopic(TOPIC);
  }
}
