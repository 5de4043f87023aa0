/** Measures producer throughput and the broker's CPU cost. */
import type { Broker } from "../brokers/broker.ts";
import { type ProducerLoad, producerPerformance } from "../loads/performance_tools.ts";
import { rdkafkaProduce, requireRdkafka } from "../loads/rdkafka.ts";
import { atLeast, atLeastOfKafka, atMostOfKafka, Results } from "../results.ts";
import { measureTransfer, recordTransfer } from "./cpu.ts";
import {
  inRounds,
  type Load,
  type Part,
  scaled,
  selectedLoads,
  withoutWarmup,
  withWarmBrokers,
} from "./part.ts";
import { warmUpWith } from "./warm_up.ts";

interface ProduceLoad extends Load, Omit<ProducerLoad, "topic"> {
  readonly program: "Java" | "librdkafka";
  /** Set if an earlier workload has warmed up the same code in the broker. */
  readonly isWarm?: true;
}

const JAVA = { program: "Java", acks: "all" } as const;

const LOADS: readonly ProduceLoad[] = [
  { name: "Java, 1 KiB", ...JAVA, recordBytes: 1024, recordCount: 1_000_000, essential: true },
  { name: "Java, 100 B", ...JAVA, recordBytes: 100, recordCount: 2_000_000, isWarm: true },
  {
    name: "librdkafka, 1 KiB",
    program: "librdkafka",
    acks: "all",
    recordBytes: 1024,
    recordCount: 1_500_000,
    essential: true,
  },
];

const TARGETS = {
  Java: { throughput: atLeastOfKafka(1.5), cpu: atMostOfKafka(0.4), change: atLeast(1) },
  librdkafka: { throughput: atLeastOfKafka(2), cpu: atMostOfKafka(0.5), change: atLeast(1) },
} as const;

export const produce: Part = async (context) => {
  await requireRdkafka();
  const results = new Results(
    "Produce",
    "One partition, with acks=all. Java is ProducerPerformance with the " +
      "client's defaults (idempotent), measured over the second half of its records. " +
      "librdkafka is rdkafka_performance.",
  );
  await withWarmBrokers(context, async (brokers) => {
    for (const [i, unscaled] of selectedLoads(context, LOADS).entries()) {
      const load = { ...unscaled, recordCount: scaled(context, unscaled.recordCount) };
      const { name, program, recordBytes } = load;
      const bytes = recordBytes * load.recordCount;
      const run = async (broker: Broker, topic: string) => {
        using _memory = context.supplyWarmMemory();
        await broker.createTopic(topic);
        const transfer = await measureTransfer(
          broker,
          bytes,
          () =>
            program === "Java"
              ? producerPerformance(context.kafka, broker, { ...load, topic })
              : rdkafkaProduce(broker, { ...load, topic }),
        );
        await broker.deleteTopic(topic);
        return transfer;
      };
      if (!load.isWarm && !context.quick) {
        await warmUpWith(
          context,
          brokers,
          async (broker, topic) => (await run(broker, topic)).total,
        );
      }
      await inRounds(withoutWarmup(context), brokers, async (broker, round) => {
        const transfer = await run(broker, `produce-${i}-${round}`);
        recordTransfer(results, name, broker.name, transfer, TARGETS[program]);
      });
    }
  });
  return results;
};
