/** Measures a broker's resident memory when idle, and while clients produce and consume 1 GB. */
import { sleep } from "../../tests/support/sleep.ts";
import { memoryUsage } from "../brokers/process_usage.ts";
import { kcatConsume } from "../loads/kcat.ts";
import { producerPerformance } from "../loads/performance_tools.ts";
import { atMost, atMostOfKafka, type Figure, Results } from "../results.ts";
import { inRoundsWithFreshBrokers, MIB, type Part, scaled } from "./part.ts";

/** The delay before idle memory is sampled. */
const SETTLE_MS = 5_000;

const RECORD_BYTES = 1024;
const RECORD_COUNT = 1_000_000;
const TOPIC = "memory";

const mebibytes = (name: string, share: number): Figure => ({
  name,
  unit: "MiB",
  digits: 0,
  target: atMostOfKafka(share),
});
const IDLE = { ...mebibytes("idle (VmRSS)", 0.25), change: atMost(1.05) };
const AFTER = mebibytes("after the run (VmRSS)", 0.4);
const PEAK = mebibytes("peak during the run (VmHWM)", 0.4);

export const memory: Part = async (context) => {
  const recordCount = scaled(context, RECORD_COUNT);
  const results = new Results(
    "Memory",
    `Resident memory ${SETTLE_MS / 1000} s after startup, and after ${recordCount} records of ` +
      `${RECORD_BYTES} B were produced with ProducerPerformance and consumed with kcat (one round). Kafka ` +
      "uses the default heap size of its start script (1 GiB).",
  );
  await inRoundsWithFreshBrokers(context, async (broker, round) => {
    await sleep(SETTLE_MS);
    results.record(IDLE, broker.name, memoryUsage(broker.pid).residentBytes / MIB);
    if (round > 0) return;
    await broker.createTopic(TOPIC);
    const load = { topic: TOPIC, recordCount, recordBytes: RECORD_BYTES, acks: "all" } as const;
    await producerPerformance(context.kafka, broker, load);
    await kcatConsume(broker, TOPIC);
    const { residentBytes, residentBytesMax } = memoryUsage(broker.pid);
    results.record(AFTER, broker.name, residentBytes / MIB);
    results.record(PEAK, broker.name, residentBytesMax / MIB);
  });
  return results;
};
