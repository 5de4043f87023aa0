/**
 * Benchmarks three nodes on one machine with replication factor 3: throughput, latency, memory,
 * startup and idle CPU.
 */
import { BrokerCluster } from "../brokers/cluster.ts";
import { cpuSeconds, memoryUsage } from "../brokers/process_usage.ts";
import { endToEnd } from "../loads/generator.ts";
import { producerPerformance } from "../loads/performance_tools.ts";
import { atLeastOfKafka, atMostOfKafka, type Figure, Results } from "../results.ts";
import {
  createEmptyDirectory,
  inRounds,
  MIB,
  type Part,
  scaled,
  scaledTime,
  sleep,
} from "./part.ts";

const PARTITIONS = 6;
const RECORD_BYTES = 1024;
const RECORD_COUNT = 400_000;

const MEGABYTES_PER_SECOND = 5;
const LATENCY_RECORDS = { recordBytes: 100, recordsPerBatch: 100 };
const LATENCY_TIME = { warmupSeconds: 5, seconds: 15 };

/** The delay before idle CPU is measured, and the duration of that measurement. */
const SETTLE_MS = 5_000;
const IDLE_MS = 10_000;

const FIRST_WRITE: Figure = {
  name: "time from launch to the first acks=all write",
  unit: "ms",
  digits: 0,
  target: atMostOfKafka(0.2),
};
const IDLE_CPU: Figure = {
  name: "idle CPU, share of one core",
  unit: "%",
  target: atMostOfKafka(0.3),
};
const MEMORY: Figure = {
  name: "memory after the run (VmRSS of all nodes)",
  unit: "MiB",
  digits: 0,
  target: atMostOfKafka(0.3),
};
const PRODUCE: Figure = {
  name: `Java, 1 KiB, ${PARTITIONS} partitions`,
  unit: "MB/s",
  target: atLeastOfKafka(1.3),
};
const latencyFigure = (percentile: string): Figure => ({
  name: `end-to-end latency at ${MEGABYTES_PER_SECOND} MB/s, ${percentile}`,
  unit: "us",
  digits: 0,
  target: percentile === "p99" ? atMostOfKafka(0.5) : undefined,
});

export const cluster: Part = async (context) => {
  const recordCount = scaled(context, RECORD_COUNT);
  const time = scaledTime(context, LATENCY_TIME);
  const results = new Results(
    "Three nodes",
    "A new three-node cluster on one machine with replication factor 3, acks=all and " +
      `min.insync.replicas=2. ProducerPerformance writes ${recordCount} records, then the ` +
      `built-in load generator runs for ${time.seconds} s at ${MEGABYTES_PER_SECOND} MB/s.`,
  );
  const withoutWarmup = { rounds: context.rounds, warmupRounds: 0 };
  await inRounds(withoutWarmup, context.brokers, async (kind) => {
    const directory = await createEmptyDirectory(context, kind);
    {
      await using nodes = await BrokerCluster.start(kind, directory);
      const { name, brokers } = nodes;
      const sum = (usage: (pid: number) => number) =>
        brokers.reduce((total, { pid }) => total + usage(pid), 0);
      results.record(FIRST_WRITE, name, nodes.firstWriteMs);
      await sleep(SETTLE_MS);
      const before = sum(cpuSeconds);
      await sleep(IDLE_MS);
      results.record(IDLE_CPU, name, (sum(cpuSeconds) - before) / (IDLE_MS / 1000) * 100);
      await nodes.createTopic("produced", PARTITIONS);
      const load = {
        topic: "produced",
        recordCount,
        recordBytes: RECORD_BYTES,
        acks: "all",
      } as const;
      results.record(PRODUCE, name, await producerPerformance(context.kafka, nodes, load));
      results.record(MEMORY, name, sum((pid) => memoryUsage(pid).residentBytes) / MIB);
      await nodes.createTopic("timed", 1);
      const { port } = await nodes.leaderOf("timed");
      const { p50, p99 } = await endToEnd({
        ...LATENCY_RECORDS,
        ...time,
        port,
        topics: ["timed"],
        partitions: 1,
        acks: -1,
        megabytesPerSecond: MEGABYTES_PER_SECOND,
        periodSeconds: time.seconds,
      });
      results.record(latencyFigure("p50"), name, p50);
      results.record(latencyFigure("p99"), name, p99);
    }
    await Deno.remove(directory, { recursive: true });
  });
  return results;
};
