/**
 * Checks whether memory or latency grows over time while a broker runs at half its maximum
 * throughput.
 */
import { sleep } from "../../tests/support/sleep.ts";
import type { Broker } from "../brokers/broker.ts";
import { memoryUsage, stealSeconds } from "../brokers/process_usage.ts";
import { endToEnd } from "../loads/generator.ts";
import { producerPerformance } from "../loads/performance_tools.ts";
import { below, median, Results, TAKHIN } from "../results.ts";
import { MIB, type Part, type PartContext, scaled, withBrokers } from "./part.ts";

const RECORD_BYTES = 1024;
/** The run is divided into this many periods, with one sample each. */
const PERIODS = 24;

/** The initial fraction of the run that is ignored: 5 of 24 periods. */
const SETTLING_FRACTION = 5 / 24;
/** The fraction of the remaining samples that is compared at each end. */
const COMPARED_FRACTION = 1 / 4;

/**
 * The tolerance for memory growth and latency drift, which covers the normal variation between
 * periods.
 */
const MEMORY_GROWTH_MAX = 1.05;
const LATENCY_DRIFT_MAX = 1.2;

/** Limits the log size, so that the disk does not fill up. */
const RETENTION = { "retention.bytes": "1000000000", "segment.bytes": "250000000" } as const;

/** Returns the maximum MB/s of one Java producer. This also warms up the broker. */
async function maxThroughput(context: PartContext, broker: Broker): Promise<number> {
  const topic = "full-load";
  await broker.createTopic(topic);
  const recordCount = scaled(context, 500_000);
  const load = { topic, recordCount, recordBytes: RECORD_BYTES, acks: "all" } as const;
  const rate = await producerPerformance(context.kafka, broker, load);
  await broker.deleteTopic(topic);
  return rate;
}

/** Samples resident memory in MiB and CPU steal time in percent, once per period. */
async function observe(broker: Broker, periodSeconds: number) {
  const memory: number[] = [];
  const stolen: number[] = [];
  while (memory.length < PERIODS) {
    const before = stealSeconds();
    await sleep(periodSeconds * 1000);
    const share = (stealSeconds() - before) / (periodSeconds * navigator.hardwareConcurrency);
    stolen.push(share * 100);
    memory.push(memoryUsage(broker.pid).residentBytes / MIB);
  }
  return { memory, stolen };
}

/** Returns the medians of the first and last samples after the settling period. */
function initialAndFinalMedians(values: readonly number[]): [start: number, end: number] {
  const settled = values.slice(Math.floor(values.length * SETTLING_FRACTION));
  const compared = Math.max(1, Math.floor(settled.length * COMPARED_FRACTION));
  return [median(settled.slice(0, compared)), median(settled.slice(-compared))];
}

/** Returns the ratio of the final median to the initial median. */
export function growth(values: readonly number[]): number {
  const [start, end] = initialAndFinalMedians(values);
  return end / start;
}

function plotByMinute(
  results: Results,
  broker: string,
  periodSeconds: number,
  memory: readonly number[],
  latency: readonly number[],
): void {
  const byMinute = (values: readonly number[]) => [{
    broker,
    points: values.map((value, i) => [(i + 1) * periodSeconds / 60, value] as const),
  }];
  const x = { label: "minutes" };
  const title = "Soak: resident memory";
  results.draw({ name: "soak-memory", title, x, y: { label: "MiB" }, lines: byMinute(memory) });
  results.draw({
    name: "soak-latency",
    title: "Soak: end-to-end latency, p99 per period",
    x,
    y: { label: "microseconds" },
    lines: byMinute(latency),
  });
}

export const soak: Part = async (context) => {
  const seconds = scaled(context, context.soakMinutes * 60);
  const periodSeconds = seconds / PERIODS;
  const results = new Results(
    "Soak",
    `The built-in load generator runs once, for ${seconds} s, at half the throughput of ` +
      "one ProducerPerformance, with a consumer that keeps up. The first fifth of the run is " +
      "ignored. The ratios compare the last quarter of the rest with its first quarter. " +
      "A run of a few minutes shows only fast leaks; `--minutes` extends it.",
  );
  const kind = context.brokers.filter(({ name }) => name === TAKHIN);
  await withBrokers({ ...context, brokers: kind }, async ([broker]) => {
    const megabytesPerSecond = await maxThroughput(context, broker) / 2;
    await broker.createTopic("soak", 1, RETENTION);
    const [{ memory, stolen }, { periods }] = await Promise.all([
      observe(broker, periodSeconds),
      endToEnd({
        port: broker.port,
        topics: ["soak"],
        partitions: 1,
        recordBytes: RECORD_BYTES,
        recordsPerBatch: 16,
        acks: -1,
        warmupSeconds: 0,
        seconds,
        megabytesPerSecond,
        periodSeconds,
      }),
    ]);
    const latency = periods.map(({ p99 }) => p99);
    const record = (name: string, unit: string, value: number, digits = 0) =>
      results.record({ name, unit, digits }, broker.name, value);
    record("load", "MB/s", megabytesPerSecond);
    record("final resident memory", "MiB", memory.at(-1)!);
    record("final p99", "us", latency.at(-1)!);
    const [stolenFirst, stolenLast] = initialAndFinalMedians(stolen);
    record("CPU steal time, start", "% of CPU time", stolenFirst, 1);
    record("CPU steal time, end", "% of CPU time", stolenLast, 1);
    results.record(
      {
        name: "resident memory, end / start",
        unit: "",
        digits: 2,
        target: below(MEMORY_GROWTH_MAX, `no growth (under ${MEMORY_GROWTH_MAX})`),
      },
      broker.name,
      growth(memory),
    );
    results.record(
      {
        name: "p99, end / start",
        unit: "",
        digits: 2,
        target: below(LATENCY_DRIFT_MAX, `no drift (under ${LATENCY_DRIFT_MAX})`),
      },
      broker.name,
      growth(latency),
    );
    plotByMinute(results, broker.name, periodSeconds, memory, latency);
  });
  return results;
};
