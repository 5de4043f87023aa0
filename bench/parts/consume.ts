/** Measures consumer throughput from files and from memory, and the broker's CPU cost. */
import { ProgramError } from "../../tests/support/processes/spawn.ts";
import type { Broker } from "../brokers/broker.ts";
import { diskReadBytes } from "../brokers/process_usage.ts";
import { consumerPerformance } from "../loads/performance_tools.ts";
import { rdkafkaConsume, rdkafkaProduce, requireRdkafka } from "../loads/rdkafka.ts";
import { javaConsumeWindow, rdkafkaConsumeWindow } from "../loads/window.ts";
import { atLeast, atLeastOfKafka, atMostOfKafka, Results } from "../results.ts";
import { measureTransfer, recordTransfer, type Transfer } from "./cpu.ts";
import {
  inRounds,
  type Load,
  type Part,
  type PartContext,
  scaled,
  selectedLoads,
  withWarmBrokers,
} from "./part.ts";

/**
 * The size of the log tail that is read. It fits in Takhin's tail cache, which is 64 MiB for all
 * partitions.
 */
const TAIL_BYTES = 40 * 1024 * 1024;
/** The number of measured passes over the tail. One warm-up pass precedes them. */
const TAIL_PASSES = 20;

/** The total log size, which is much larger than the tail. */
const LOG_BYTES = 1_000_000_000;
const LOG_BYTES_MIN = 100_000_000;

/** A measurement is repeated if the broker read more than this share of the bytes from disk. */
const UNCACHED_SHARE_MAX = 0.01;
const ATTEMPTS_MAX = 6;

interface ConsumeLoad extends Load {
  readonly program: "Java" | "librdkafka";
  readonly from: "files" | "tail";
  readonly recordBytes: number;
}

const TAIL = { from: "tail", recordBytes: 1024 } as const;
const FILES = { from: "files", recordBytes: 1024 } as const;

/** Workloads with the same record size read the same topic. */
const LOADS: readonly ConsumeLoad[] = [
  { name: "tail, librdkafka, 1 KiB", program: "librdkafka", ...TAIL, essential: true },
  { name: "tail, Java, 1 KiB", program: "Java", ...TAIL },
  { name: "files, librdkafka, 1 KiB", program: "librdkafka", ...FILES, essential: true },
  { name: "files, Java, 1 KiB", program: "Java", ...FILES },
  { name: "tail, librdkafka, 100 B", program: "librdkafka", ...TAIL, recordBytes: 100 },
];

const TARGETS = {
  files: { throughput: atLeastOfKafka(1), cpu: atMostOfKafka(1), change: atLeast(1) },
  tail: { throughput: atLeastOfKafka(1.2), cpu: atMostOfKafka(0.8), change: atLeast(1) },
} as const;

/** Reads the whole log once, or its tail repeatedly. Returns MB/s. */
function read(
  context: PartContext,
  broker: Broker,
  topic: string,
  recordCount: number,
  { program, from, recordBytes }: ConsumeLoad,
): Promise<number> {
  if (from === "files") {
    return program === "Java"
      ? consumerPerformance(context.kafka, broker, topic, recordCount)
      : rdkafkaConsume(broker, topic, recordCount);
  }
  const first = recordCount - Math.floor(TAIL_BYTES / recordBytes);
  const window = { topic, first, end: recordCount, passes: scaled(context, TAIL_PASSES) };
  return program === "Java"
    ? javaConsumeWindow(context.kafka, broker, window)
    : rdkafkaConsumeWindow(broker, window);
}

/** Some virtual machines evict pages that were not used for a few seconds. */
async function measureCached(
  broker: Broker,
  bytes: number,
  load: () => Promise<number>,
): Promise<Transfer> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const before = diskReadBytes(broker.pid);
    const transfer = await measureTransfer(broker, bytes, load);
    if (diskReadBytes(broker.pid) - before <= bytes * UNCACHED_SHARE_MAX) return transfer;
  }
  throw new ProgramError(`${broker.name}'s log does not stay in the page cache; free some memory`);
}

export const consume: Part = async (context) => {
  await requireRdkafka();
  const logBytes = Math.max(LOG_BYTES_MIN, scaled(context, LOG_BYTES));
  const passes = scaled(context, TAIL_PASSES);
  const results = new Results(
    "Consume",
    `One consumer reads a partition that is in the page cache: ` +
      `either ${logBytes / 1_000_000} MB from the beginning (files), or the last ${
        TAIL_BYTES >> 20
      } MiB ${passes} ` +
      "times (tail).",
  );
  await withWarmBrokers(context, async (brokers) => {
    const bySize = Map.groupBy(selectedLoads(context, LOADS), ({ recordBytes }) => recordBytes);
    for (const [recordBytes, loads] of bySize) {
      const topic = `consume-${recordBytes}`;
      const readsFiles = loads.some(({ from }) => from === "files");
      const recordCount = Math.floor((readsFiles ? logBytes : LOG_BYTES_MIN) / recordBytes);
      for (const broker of brokers) {
        await broker.createTopic(topic);
        await rdkafkaProduce(broker, { topic, recordCount, recordBytes, acks: "1" });
      }
      for (const load of loads) {
        const { name, from } = load;
        const bytes = from === "files" ? logBytes : TAIL_BYTES * (1 + passes);
        await inRounds(context, brokers, async (broker, _round, isMeasured) => {
          const consumeAll = () => read(context, broker, topic, recordCount, load);
          const transfer = await measureCached(broker, bytes, consumeAll);
          if (isMeasured) recordTransfer(results, name, broker.name, transfer, TARGETS[from]);
        });
      }
      for (const broker of brokers) await broker.deleteTopic(topic);
    }
  });
  return results;
};
