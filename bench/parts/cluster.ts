/**
 * Benchmarks three nodes on one machine with replication factor 3: throughput, latency, memory,
 * startup and idle CPU.
 */
import { sleep } from "../../tests/support/sleep.ts";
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
  type PartContext,
  scaled,
  scaledTime,
} from "./part.ts";

const PARTITIONS = 6;
const RECORD_BYTES = 1024;
const RECORD_COUNT = 150_000;

const MEGABYTES_PER_SECOND = 5;
const LATENCY_RECORDS = { recordBytes: 100, recordsPerBatch: 100 };
const LATENCY_TIME = { warmupSeconds: 1, seconds: 4 };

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

/** Runs the workloads of one round on new topics. */
async function measureRound(context: PartContext, nodes: BrokerCluster, round: number) {
  const [topic, timed] = [`produced-${round}`, `timed-${round}`];
  await nodes.createTopic(topic, PARTITIONS);
  const recordCount = scaled(context, RECORD_COUNT);
  const load = { topic, recordCount, recordBytes: RECORD_BYTES, acks: "all" } as const;
  const megabytesPerSecond = await producerPerformance(context.kafka, nodes, load);
  await nodes.createTopic(timed, 1);
  const time = scaledTime(context, LATENCY_TIME);
  const { p50, p99 } = await endToEnd({
    ...LATENCY_RECORDS,
    ...time,
    port: (await nodes.leaderOf(timed)).port,
    topics: [timed],
    partitions: 1,
    acks: -1,
    megabytesPerSecond: MEGABYTES_PER_SECOND,
    periodSeconds: time.seconds,
  });
  return { megabytesPerSecond, p50, p99 };
}

export const cluster: Part = async (context) => {
  const results = new Results(
    "Three nodes",
    "One three-node cluster at a time, with replication factor 3, acks=all and " +
      `min.insync.replicas=2. In each round, ProducerPerformance writes ` +
      `${scaled(context, RECORD_COUNT)} records, then the built-in load generator runs for ` +
      `${scaledTime(context, LATENCY_TIME).seconds} s at ${MEGABYTES_PER_SECOND} MB/s. Startup, ` +
      "idle CPU and memory are measured once. Three JVMs that share a few cores take minutes to " +
      "finish compiling, so these figures understate Kafka on separate machines.",
  );
  for (const kind of context.brokers) {
    const directory = await createEmptyDirectory(context, kind);
    await using nodes = await BrokerCluster.start(kind, directory);
    const { name, brokers } = nodes;
    const sum = (usage: (pid: number) => number) =>
      brokers.reduce((total, { pid }) => total + usage(pid), 0);
    results.record(FIRST_WRITE, name, nodes.firstWriteMs);
    await inRounds(context, [nodes], async (_nodes, round, isMeasured) => {
      const { megabytesPerSecond, p50, p99 } = await measureRound(context, nodes, round);
      if (!isMeasured) return;
      results.record(PRODUCE, name, megabytesPerSecond);
      results.record(latencyFigure("p50"), name, p50);
      results.record(latencyFigure("p99"), name, p99);
    });
    results.record(MEMORY, name, sum((pid) => memoryUsage(pid).residentBytes) / MIB);
    await sleep(scaled(context, SETTLE_MS));
    const before = sum(cpuSeconds);
    const idleMs = scaled(context, IDLE_MS);
    await sleep(idleMs);
    results.record(IDLE_CPU, name, (sum(cpuSeconds) - before) / (idleMs / 1000) * 100);
  }
  return results;
};
