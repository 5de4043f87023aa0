/** Measures the cost of many topics, and the throughput when producing to all of them. */
import { sleep } from "../../tests/support/sleep.ts";
import type { Broker } from "../brokers/broker.ts";
import { memoryUsage } from "../brokers/process_usage.ts";
import { produceClosedLoop } from "../loads/generator.ts";
import { atLeast, atLeastOfKafka, atMostOfKafka, Results } from "../results.ts";
import {
  HEADLINE_SECONDS,
  inRounds,
  MIB,
  type Part,
  scaled,
  scaledTime,
  withBrokers,
} from "./part.ts";
import { warmUp } from "./warm_up.ts";

const TOPICS = 200;
const PARTITIONS = 10;
/** Kafka's controller allows at most 10,000 metadata records per request. */
const TOPICS_PER_REQUEST = 100;

const LOAD = {
  partitions: PARTITIONS,
  recordBytes: 1024,
  recordsPerBatch: 1,
  partitionsPerRequest: 100,
  connections: 10,
  inFlight: 1,
  acks: -1,
} as const;

const TIME = { warmupSeconds: 1, seconds: HEADLINE_SECONDS } as const;
const WARMUP_TIME = { warmupSeconds: 0, seconds: 5 } as const;

/** The delay before memory is sampled. */
const SETTLE_MS = 3_000;

const KIB = 1024;

async function createAll(broker: Broker, names: readonly string[]): Promise<void> {
  for (let first = 0; first < names.length; first += TOPICS_PER_REQUEST) {
    await broker.createTopics(names.slice(first, first + TOPICS_PER_REQUEST), PARTITIONS);
  }
}

export const topics: Part = async (context) => {
  const time = scaledTime(context, TIME);
  const count = scaled(context, TOPICS);
  const results = new Results(
    "Many topics",
    `Creates ${count} topics of ${PARTITIONS} partitions on a new broker (one round). ` +
      `Then ${LOAD.connections} connections produce to all ` +
      `topics for ${time.seconds} s. Each request writes ${LOAD.recordBytes} B to each of ` +
      `${LOAD.partitionsPerRequest} partitions.`,
  );
  const names = Array.from({ length: count }, (_, i) => `topic-${i}`);
  const measureCreation = async (broker: Broker) => {
    await sleep(SETTLE_MS);
    const before = memoryUsage(broker.pid).residentBytes;
    const startMs = performance.now();
    await createAll(broker, names);
    const created = { name: "create all", unit: "ms", digits: 0 };
    results.record(created, broker.name, performance.now() - startMs);
    await sleep(SETTLE_MS);
    const added = memoryUsage(broker.pid).residentBytes - before;
    const perPartition = {
      name: "resident memory added per partition",
      unit: "KiB",
      target: atMostOfKafka(0.25),
    };
    results.record(perPartition, broker.name, added / (count * PARTITIONS) / KIB);
  };
  await withBrokers(context, async (brokers) => {
    for (const broker of brokers) await measureCreation(broker);
    await warmUp(context, brokers);
    await inRounds(context, brokers, async (broker, _round, isMeasured) => {
      const duration = isMeasured ? time : scaledTime(context, WARMUP_TIME);
      const load = { ...LOAD, ...duration, port: broker.port, topics: names };
      const { megabytesPerSecond } = await produceClosedLoop(load);
      if (!isMeasured) return;
      const throughput = {
        name: "produce to all",
        unit: "MB/s",
        target: atLeastOfKafka(1),
        change: atLeast(1.4),
      };
      results.record(throughput, broker.name, megabytesPerSecond);
      const resident = { name: "resident memory after producing", unit: "MiB", digits: 0 };
      results.record(resident, broker.name, memoryUsage(broker.pid).residentBytes / MIB);
    });
  });
  return results;
};
