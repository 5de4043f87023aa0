/** Compares producers whose records are fsynced before they are acknowledged. */
import { mustRun } from "../../tests/support/processes/run.ts";
import type { Broker, BrokerKind } from "../brokers/broker.ts";
import { takhin, WITH_FSYNC } from "../brokers/takhin.ts";
import { produceClosedLoop } from "../loads/generator.ts";
import { compileTimedProducer, type TimedProducer } from "../loads/timed_producer.ts";
import { atLeastOfKafka, atMostOfKafka, Results, TAKHIN, WITHOUT_FSYNC } from "../results.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import {
  inRounds,
  type Load,
  MB,
  type Part,
  type PartContext,
  scaledTime,
  selectedLoads,
  type Time,
  withBrokers,
  withoutWarmup,
} from "./part.ts";
import { warmUp } from "./warm_up.ts";

const PARTITION_COUNTS = [1, 48, 2000];
const TIME = { warmupSeconds: 2, seconds: 4 } as const;

/** As in the Java client: batches of 16 kB, requests of up to 1 MB, and five of them in flight. */
const JAVA_SHAPE = {
  recordBytes: 1000,
  recordsPerBatch: 16,
  partitionsPerRequest: 60,
  inFlight: 5,
};
const AWAITED = { recordBytes: 100, recordsPerBatch: 1, partitionsPerRequest: 1, inFlight: 1 };

/** Creating and deleting more partitions for each round would take longer than the rounds. */
const RECREATED_PARTITIONS_MAX = 100;

interface Target extends Time {
  readonly broker: Broker;
  readonly topic: string;
  readonly partitions: number;
}

interface DurableLoad extends Load {
  readonly unit: "1/s" | "MB/s";
  readonly run: (target: Target) => Promise<{ rate: number; p99Ms: number }>;
}

function generated(
  shape: typeof JAVA_SHAPE,
  connections: number,
  { broker, topic, ...rest }: Target,
) {
  const target = { port: broker.port, topics: [topic], acks: -1 } as const;
  return produceClosedLoop({ ...shape, ...rest, ...target, connections });
}

function loadsOf(partitions: number, librdkafka: TimedProducer): DurableLoad[] {
  const prefix = `${partitions} ${partitions === 1 ? "partition" : "partitions"}`;
  const bulk = (connections: number) => async (target: Target) => {
    const { megabytesPerSecond, p99Ms } = await generated(JAVA_SHAPE, connections, target);
    return { rate: megabytesPerSecond, p99Ms };
  };
  const loads: DurableLoad[] = [
    {
      name: "one record at a time",
      unit: "1/s",
      async run(target) {
        const { requestsPerSecond, p99Ms } = await generated(AWAITED, 1, target);
        return { rate: requestsPerSecond, p99Ms };
      },
    },
    { name: "bulk, 1 producer", unit: "MB/s", run: bulk(1) },
    { name: "bulk, 8 producers", unit: "MB/s", run: bulk(8) },
    {
      name: "bulk, librdkafka",
      unit: "MB/s",
      async run({ broker, ...rest }) {
        const { recordBytes } = JAVA_SHAPE;
        const result = await librdkafka(broker, { ...rest, recordBytes, isKeyed: true });
        return { rate: result.recordsPerSecond * recordBytes / MB, p99Ms: result.p99Ms };
      },
    },
  ];
  return loads.map((load) => ({ ...load, name: `${prefix}, ${load.name}` }));
}

function withFsync(kind: BrokerKind): BrokerKind {
  return kind.with(() =>
    kind.name === TAKHIN ? WITH_FSYNC : { "log.flush.interval.messages": "1" }
  );
}

async function measure(
  context: PartContext,
  brokers: readonly Broker[],
  partitions: number,
  loads: readonly DurableLoad[],
  results: Results,
): Promise<void> {
  const time = scaledTime(context, TIME);
  const isReused = partitions > RECREATED_PARTITIONS_MAX;
  const reusedTopic = `durable-${partitions}`;
  if (isReused) { for (const broker of brokers) await broker.createTopic(reusedTopic, partitions); }
  for (const [i, { name, unit, run }] of loads.entries()) {
    await inRounds(withoutWarmup(context), brokers, async (broker, round) => {
      const topic = isReused ? reusedTopic : `${reusedTopic}-${i}-${round}`;
      if (!isReused) await broker.createTopic(topic, partitions);
      // The disk must not be busy with the previous broker's records.
      await mustRun(["sync", "--file-system", broker.directory]);
      using _memory = context.supplyWarmMemory();
      const { rate, p99Ms } = await run({ ...time, broker, topic, partitions });
      if (!isReused) await broker.deleteTopic(topic);
      const isBulk = unit === "MB/s";
      const target = atLeastOfKafka(isBulk ? 2 : 1);
      results.record({ name, unit, digits: isBulk ? 1 : 0, target }, broker.name, rate);
      const latency = { name: `${name}: p99`, unit: "ms", digits: 2, target: atMostOfKafka(1) };
      results.record(latency, broker.name, p99Ms);
    });
  }
}

export const durable: Part = async (context) => {
  const time = scaledTime(context, TIME);
  const librdkafka = await compileTimedProducer();
  const results = new Results(
    "Durable writes",
    "One node that fsyncs before it acknowledges a write with acks=all: Takhin with its defaults, " +
      "and Kafka with `log.flush.interval.messages=1`. Without librdkafka, a generator sends " +
      `prebuilt requests: one record of ${AWAITED.recordBytes} B at a time, or in bulk as the Java ` +
      "client does, with batches of 16 kB, requests of up to 1 MB and five in flight per producer. " +
      `librdkafka has its defaults, and sends records of ${JAVA_SHAPE.recordBytes} B with random ` +
      `keys, so its latency includes its full queue. A round takes ${time.seconds} s.`,
  );
  const kinds = [...context.brokers.map(withFsync), takhin(WITHOUT_FSYNC, PROJECT)];
  await withBrokers({ ...context, brokers: kinds }, async (brokers) => {
    await warmUp(context, brokers);
    for (const partitions of PARTITION_COUNTS) {
      const loads = selectedLoads(context, loadsOf(partitions, librdkafka));
      if (loads.length > 0) await measure(context, brokers, partitions, loads, results);
    }
  });
  return results;
};
