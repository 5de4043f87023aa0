/** Measures the time from a record's scheduled send until a waiting consumer receives it. */
import type { Broker } from "../brokers/broker.ts";
import { stealSeconds } from "../brokers/process_usage.ts";
import { endToEnd } from "../loads/generator.ts";
import { atMostOfKafka, below, both, inEveryRound, Results, type Target } from "../results.ts";
import {
  inRounds,
  type Load,
  type Part,
  type PartContext,
  scaledTime,
  selectedLoads,
  type Time,
  withoutWarmup,
  withWarmBrokers,
} from "./part.ts";

const PERCENTILES = ["p50", "p99", "p999"] as const;

interface LatencyLoad extends Load {
  readonly recordBytes: number;
  readonly recordsPerBatch: number;
  readonly megabytesPerSecond: number;
  /** A workload with targets is measured for longer. */
  readonly targets?: Partial<Record<(typeof PERCENTILES)[number], Target>>;
}

const RECORDS = { recordBytes: 1024, recordsPerBatch: 16 } as const;
const LONG_TIME: Time = { warmupSeconds: 1, seconds: 6 };
const SHORT_TIME: Time = { warmupSeconds: 0.5, seconds: 3 };
const UNDER_10_MS = below(10_000, "under 10 ms");

const atRate = (megabytesPerSecond: number): LatencyLoad => ({
  ...RECORDS,
  name: `${megabytesPerSecond} MB/s`,
  megabytesPerSecond,
});

const BY_RATE: readonly LatencyLoad[] = [
  {
    ...atRate(20),
    essential: true,
    targets: {
      p50: atMostOfKafka(0.7),
      p99: both(atMostOfKafka(0.5), UNDER_10_MS),
      p999: atMostOfKafka(0.5),
    },
  },
  atRate(5),
  atRate(60),
];

const STANDING_TARGET: LatencyLoad = {
  name: "100,000 records/s",
  recordBytes: 100,
  recordsPerBatch: 100,
  megabytesPerSecond: 10,
  targets: { p99: inEveryRound(UNDER_10_MS) },
};

const figureName = (load: string, percentile: string) =>
  `${load}, ${percentile.replace("p999", "p99.9")}`;

/** `results` is null in a warm-up round. */
async function measure(
  context: PartContext,
  broker: Broker,
  topic: string,
  { name, targets, essential: _, ...shape }: LatencyLoad,
  results: Results | null,
): Promise<void> {
  const time = scaledTime(context, targets ? LONG_TIME : SHORT_TIME);
  await broker.createTopic(topic);
  const stolenBefore = stealSeconds();
  const result = await endToEnd({
    ...shape,
    ...time,
    port: broker.port,
    topics: [topic],
    partitions: 1,
    acks: -1,
    periodSeconds: time.seconds,
  });
  const stolenMs = (stealSeconds() - stolenBefore) * 1000;
  await broker.deleteTopic(topic);
  if (results === null) return;
  for (const percentile of PERCENTILES) {
    const figure = { name: figureName(name, percentile), unit: "us", digits: 0 };
    results.record({ ...figure, target: targets?.[percentile] }, broker.name, result[percentile]);
  }
  if (targets === undefined) return;
  const recordNoise = (what: string, unit: string, value: number) =>
    results.record(
      { name: `${name}, ${what}`, unit, digits: 0, better: "neither" },
      broker.name,
      value,
    );
  recordNoise("generator send delay, p99", "us", result.sendDelayP99);
  recordNoise("CPU steal time", "ms", stolenMs);
}

export const latency: Part = async (context) => {
  const { seconds, warmupSeconds } = scaledTime(context, LONG_TIME);
  const results = new Results(
    "End-to-end latency",
    "The built-in load generator sends records on a fixed schedule, regardless of responses. " +
      "Latency runs from the scheduled send time until a waiting consumer (fetch.min.bytes=1) " +
      `receives the record. One partition, acks=all, batches of ${RECORDS.recordsPerBatch} ` +
      `records of ${RECORDS.recordBytes} B, or ${STANDING_TARGET.recordsPerBatch} records of ` +
      `${STANDING_TARGET.recordBytes} B at ${STANDING_TARGET.name}. Each round runs for ${seconds} s ` +
      `after a ${warmupSeconds} s warm-up, and half as long at 5 and 60 MB/s. Steal time is how long ` +
      "the hypervisor withheld the cores during a round.",
  );
  await withWarmBrokers(context, async (brokers) => {
    for (const [i, load] of selectedLoads(context, [...BY_RATE, STANDING_TARGET]).entries()) {
      await inRounds(
        i === 0 ? context : withoutWarmup(context),
        brokers,
        (broker, round, isMeasured) =>
          measure(context, broker, `latency-${i}-${round}`, load, isMeasured ? results : null),
      );
    }
  });
  const loads = selectedLoads(context, BY_RATE);
  if (loads.length > 1) {
    results.plot({
      name: "latency-by-load",
      title: "End-to-end latency by load",
      x: { label: "MB/s", log: true },
      y: { label: "microseconds", log: true },
      lines: (["p50", "p99"] as const).map((percentile) => ({
        name: percentile,
        dashed: percentile === "p50",
        points: loads.toSorted((a, b) => a.megabytesPerSecond - b.megabytesPerSecond).map((
          { name, megabytesPerSecond },
        ) => ({
          x: megabytesPerSecond,
          figure: figureName(name, percentile),
        })),
      })),
    });
  }
  return results;
};
