/** Measures producer throughput and the broker's CPU cost. */
import type { Broker } from "../brokers/broker.ts";
import { fillPageCache } from "../page_cache.ts";
import { type ProducerLoad, producerPerformance } from "../loads/performance_tools.ts";
import { rdkafkaProduce, requireRdkafka } from "../loads/rdkafka.ts";
import { atLeastOfKafka, atMostOfKafka, Results } from "../results.ts";
import {
  inRounds,
  type Load,
  type Part,
  type PartContext,
  scaled,
  selectedLoads,
  withBrokers,
  withCpu,
} from "./part.ts";

interface ProduceLoad extends Load, Omit<ProducerLoad, "topic"> {
  readonly program: "Java" | "librdkafka";
  /** The number of concurrent producers. Each writes `recordCount` records. */
  readonly producers: number;
}

const JAVA = { program: "Java", producers: 1, acks: "all" } as const;
const LIBRDKAFKA = { program: "librdkafka", producers: 1, recordCount: 2_000_000 } as const;
const KIB = { recordBytes: 1024, recordCount: 1_000_000 } as const;

const LOADS: readonly ProduceLoad[] = [
  { name: "Java, 1 KiB", ...JAVA, ...KIB, essential: true },
  { name: "Java, 1 KiB, 3 producers", ...JAVA, ...KIB, producers: 3, recordCount: 500_000 },
  { name: "Java, 100 B", ...JAVA, recordBytes: 100, recordCount: 4_000_000 },
  { name: "Java, 1 KiB, lz4", ...JAVA, ...KIB, compression: "lz4" },
  { name: "Java, 1 KiB, zstd", ...JAVA, ...KIB, compression: "zstd" },
  { name: "librdkafka, 1 KiB", ...KIB, ...LIBRDKAFKA, acks: "all", essential: true },
  { name: "librdkafka, 1 KiB, acks=1", ...KIB, ...LIBRDKAFKA, acks: "1" },
];

/** The throughput target for each client, as a multiple of Kafka's throughput. */
const THROUGHPUT_MIN = { Java: 1.3, librdkafka: 2 } as const;
const CPU_MAX = 0.5;

/** Returns the combined MB/s of all producers. */
async function produceAll(
  { kafka }: PartContext,
  broker: Broker,
  topic: string,
  load: ProduceLoad,
): Promise<number> {
  if (load.program === "librdkafka") return await rdkafkaProduce(broker, { ...load, topic });
  const each = Array.from(
    { length: load.producers },
    () => producerPerformance(kafka, broker, { ...load, topic }),
  );
  return (await Promise.all(each)).reduce((sum, rate) => sum + rate, 0);
}

export const produce: Part = async (context) => {
  await requireRdkafka();
  const results = new Results(
    "Produce",
    "One partition, with acks=all unless noted. Java is ProducerPerformance with the " +
      "client's defaults (idempotent), measured over the second half of its records. " +
      "librdkafka is rdkafka_performance. CPU is the broker's CPU time.",
  );
  await withBrokers(context, async (brokers) => {
    for (const [i, unscaled] of selectedLoads(context, LOADS).entries()) {
      const load = { ...unscaled, recordCount: scaled(context, unscaled.recordCount) };
      const { name, program, producers, recordBytes } = load;
      const bytes = recordBytes * load.recordCount * producers;
      await inRounds(context, brokers, async (broker, round, isMeasured) => {
        await fillPageCache(context.directory);
        const topic = `produce-${i}-${round}`;
        await broker.createTopic(topic);
        const { result, cpuPerGib } = await withCpu(
          broker,
          bytes,
          () => produceAll(context, broker, topic, load),
        );
        await broker.deleteTopic(topic);
        if (!isMeasured) return;
        const throughput = { name, unit: "MB/s", target: atLeastOfKafka(THROUGHPUT_MIN[program]) };
        results.record(throughput, broker.name, result);
        const target = atMostOfKafka(CPU_MAX);
        const cpu = { name: `${name}: CPU`, unit: "s/GiB", digits: 2, target };
        results.record(cpu, broker.name, cpuPerGib);
      });
    }
  });
  return results;
};
