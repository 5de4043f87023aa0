/** Measures the time from a record's scheduled send until a waiting consumer receives it. */
import { endToEnd } from "../loads/generator.ts";
import { atMostOfKafka, below, both, Results, type Target } from "../results.ts";
import {
  inRounds,
  type Load,
  type Part,
  scaledTime,
  selectedLoads,
  withoutWarmup,
  withWarmBrokers,
} from "./part.ts";

const RECORDS = { recordBytes: 1024, recordsPerBatch: 16 } as const;

interface LatencyLoad extends Load {
  readonly megabytesPerSecond: number;
}

/** The only rate that has targets. It is measured first, and for longer than the other rates. */
const TARGET_RATE = 20;
const TARGET_RATE_TIME = { warmupSeconds: 1, seconds: 6 } as const;
const OTHER_TIME = { warmupSeconds: 0.5, seconds: 3 } as const;
const LOADS: readonly LatencyLoad[] = [TARGET_RATE, 5, 60].map((megabytesPerSecond) => ({
  name: `${megabytesPerSecond} MB/s`,
  megabytesPerSecond,
  essential: megabytesPerSecond === TARGET_RATE || undefined,
} as LatencyLoad));

const PERCENTILES = [
  ["p50", atMostOfKafka(0.7)],
  ["p99", both(atMostOfKafka(0.5), below(10_000, "under 10 ms"))],
  ["p999", atMostOfKafka(0.5)],
] as const satisfies readonly (readonly [string, Target])[];

const figureName = (load: string, percentile: string) =>
  `${load}, ${percentile.replace("p999", "p99.9")}`;

export const latency: Part = async (context) => {
  const targetRateTime = scaledTime(context, TARGET_RATE_TIME);
  const results = new Results(
    "End-to-end latency",
    "The built-in load generator sends records on a fixed schedule, regardless of responses. " +
      "Latency runs from the scheduled send time until a waiting consumer (fetch.min.bytes=1) " +
      `receives the record. One partition, acks=all, batches of ${RECORDS.recordsPerBatch} ` +
      `records of ${RECORDS.recordBytes} B. Each round runs for ${targetRateTime.seconds} s after a ` +
      `${targetRateTime.warmupSeconds} s warm-up at ${TARGET_RATE} MB/s, and half as long at the other ` +
      "rates.",
  );
  const loads = selectedLoads(context, LOADS);
  await withWarmBrokers(context, async (brokers) => {
    for (const { name, megabytesPerSecond } of loads) {
      const time = megabytesPerSecond === TARGET_RATE
        ? targetRateTime
        : scaledTime(context, OTHER_TIME);
      const rounds = megabytesPerSecond === TARGET_RATE ? context : withoutWarmup(context);
      await inRounds(rounds, brokers, async (broker, round, isMeasured) => {
        const topic = `latency-${megabytesPerSecond}-${round}`;
        await broker.createTopic(topic);
        const result = await endToEnd({
          ...RECORDS,
          ...time,
          port: broker.port,
          topics: [topic],
          partitions: 1,
          acks: -1,
          megabytesPerSecond,
          periodSeconds: time.seconds,
        });
        await broker.deleteTopic(topic);
        if (!isMeasured) return;
        for (const [percentile, bound] of PERCENTILES) {
          const target = megabytesPerSecond === TARGET_RATE ? bound : undefined;
          const figure = { name: figureName(name, percentile), unit: "us", digits: 0, target };
          results.record(figure, broker.name, result[percentile]);
        }
        if (megabytesPerSecond !== TARGET_RATE) return;
        const sendDelay = {
          name: `${name}, generator send delay, p99`,
          unit: "us",
          digits: 0,
          better: "neither",
        } as const;
        results.record(sendDelay, broker.name, result.sendDelayP99);
      });
    }
  });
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
