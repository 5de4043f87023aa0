/** Measures a broker's resident memory when idle, and while clients produce and consume 1 GB. */
import type { Broker } from "../brokers/broker.ts";
import { memoryUsage } from "../brokers/process_usage.ts";
import { kcatConsume } from "../loads/kcat.ts";
import { producerPerformance } from "../loads/performance_tools.ts";
import { atMostOfKafka, Results, type Target } from "../results.ts";
import { inRoundsWithFreshBrokers, MIB, type Part, scaled, sleep } from "./part.ts";

/** The delay before idle memory is sampled. */
const SETTLE_MS = 5_000;

const RECORD_BYTES = 1024;
const RECORD_COUNT = 1_000_000;
const TOPIC = "memory";

const IDLE_TARGET = atMostOfKafka(0.25);
const LOADED_TARGET = atMostOfKafka(0.4);

export const memory: Part = async (context) => {
  const recordCount = scaled(context, RECORD_COUNT);
  const results = new Results(
    "Memory",
    `Resident memory ${SETTLE_MS / 1000} s after startup, and after ${recordCount} records of ` +
      `${RECORD_BYTES} B were produced with ProducerPerformance and consumed with kcat. Kafka ` +
      "uses the default heap size of its start script (1 GiB).",
  );
  const record = (broker: Broker, name: string, bytes: number, target: Target) => {
    results.record({ name, unit: "MiB", digits: 0, target }, broker.name, bytes / MIB);
  };
  await inRoundsWithFreshBrokers(context, async (broker) => {
    await sleep(SETTLE_MS);
    record(broker, "idle (VmRSS)", memoryUsage(broker.pid).residentBytes, IDLE_TARGET);
    await broker.createTopic(TOPIC);
    const load = { topic: TOPIC, recordCount, recordBytes: RECORD_BYTES, acks: "all" } as const;
    await producerPerformance(context.kafka, broker, load);
    await kcatConsume(broker, TOPIC);
    const { residentBytes, residentBytesMax } = memoryUsage(broker.pid);
    record(broker, "after the run (VmRSS)", residentBytes, LOADED_TARGET);
    record(broker, "peak during the run (VmHWM)", residentBytesMax, LOADED_TARGET);
    await broker.deleteTopic(TOPIC);
  });
  return results;
};
