/** Measures the tail latency of three secured nodes, with and without the machine's own pauses. */
import {
  HEADLINE_SECONDS,
  inRounds,
  MIB,
  type Part,
  type PartContext,
  scaledSeconds,
  scaledTime,
  selectedLoads,
  withoutWarmup,
} from "../parts/part.ts";
import {
  atMost,
  atMostOfKafka,
  below,
  KAFKA,
  RAW,
  type Reading,
  Results,
  TAKHIN,
} from "../results.ts";
import { NODES } from "../brokers/cluster.ts";
import { settle, startContenders } from "./contenders.ts";
import { AFTER_PAUSE_MS, BEFORE_PAUSE_MS, type Pause } from "./latencies.ts";
import { PAUSE_MS_MIN, PauseProbe } from "./pause_probe.ts";
import { type Measured, paced, UNBATCHED, type Workload } from "./workload.ts";

const TIME = { warmupSeconds: 2, seconds: HEADLINE_SECONDS };

const BATCHED = paced(100_000, {
  ...TIME,
  partitions: 6,
  recordBytes: 100,
  inFlight: 100_000,
  lingerMs: 2,
  isSticky: true,
});
const WORKLOADS = [BATCHED, paced(1000, { ...UNBATCHED, ...TIME })];

/** If pauses affect more of a round, the rest does not represent it. */
const OMITTED_PERCENT_MAX = 50;

function warmupSecondsOf(name: string): number {
  if (name === KAFKA) return 90;
  return name === RAW ? 5 : 45;
}

function figuresOf(
  workload: Workload,
  { windows: [usage], latencies }: Measured,
  pauses: readonly Pause[],
): Reading[] {
  const all = latencies.percentiles();
  const calm = latencies.percentiles(pauses);
  const isBatched = workload === BATCHED;
  const p99 = isBatched ? { target: atMostOfKafka(1) } : { change: atMost(0.5) };
  const calmP99 = isBatched ? { target: below(10, "under 10 ms") } : {};
  const omittedPercent = 100 - 100 * calm.count / all.count;
  const withoutPauses: Reading[] = [
    { figure: { name: "p99 without pauses", unit: "ms", ...calmP99 }, value: calm.p99 },
    { figure: { name: "p99.9 without pauses", unit: "ms" }, value: calm.p999 },
  ];
  return [
    { figure: { name: "p50", unit: "ms" }, value: all.p50 },
    { figure: { name: "p99", unit: "ms", ...p99 }, value: all.p99 },
    { figure: { name: "p99.9", unit: "ms" }, value: all.p999 },
    ...omittedPercent <= OMITTED_PERCENT_MAX ? withoutPauses : [],
    {
      figure: { name: "records omitted for pauses", unit: "%", better: "neither" },
      value: omittedPercent,
    },
    { figure: { name: "CPU", unit: "cores", digits: 2 }, value: usage.cores },
    {
      figure: { name: "resident memory", unit: "MiB", digits: 0 },
      value: usage.residentBytes / MIB,
    },
  ];
}

function describe(context: PartContext): string {
  const line = ({ name, recordBytes, lingerMs, partitions, isSticky }: Workload) =>
    `- **${name}:** ${recordBytes} B, linger.ms=${lingerMs}, ${partitions} partitions, ` +
    `${isSticky ? "the sticky partitioner" : "a random partition for each record"}.`;
  const seconds = (unscaled: number) => `${scaledSeconds(context, unscaled)} s`;
  return [
    'The clusters, clients and floor of "Three secured nodes". Each workload starts with a warm-up ' +
    `of ${seconds(warmupSecondsOf(KAFKA))} for Kafka and ${seconds(warmupSecondsOf(TAKHIN))} for ` +
    `Takhin, and a round takes ${seconds(TIME.seconds)}.\n`,
    ...WORKLOADS.map(line),
    "\nA real-time thread on each core sleeps 1 ms at a time. No other process can delay it, so a " +
    `delay of at least ${PAUSE_MS_MIN} ms is a pause of the machine or its kernel. The figures without ` +
    `pauses omit the records that were due from ${BEFORE_PAUSE_MS} ms before one to ` +
    `${AFTER_PAUSE_MS} ms after it, and rounds in which those are over ${OMITTED_PERCENT_MAX}%.`,
  ].join("\n");
}

export const securedLatency: Part = async (context) => {
  const results = new Results("Latency of three secured nodes", describe(context));
  await using probe = await PauseProbe.start(context.directory);
  await using running = new AsyncDisposableStack();
  const { clusters, floor } = await startContenders(context, running);
  const contenders = [...clusters, floor];
  for (const workload of selectedLoads(context, WORKLOADS)) {
    await using topics = new AsyncDisposableStack();
    for (const each of clusters) topics.use(await each.createTopic(NODES, workload.partitions));
    for (const each of contenders) {
      const warmup = { warmupSeconds: 0, seconds: warmupSecondsOf(each.name) };
      await each.run({ ...workload, ...scaledTime(context, warmup) });
    }
    await inRounds(withoutWarmup(context), contenders, async (contender) => {
      await settle(clusters);
      const measured = await contender.run({ ...workload, ...scaledTime(context, TIME) });
      for (const { figure, value } of figuresOf(workload, measured, probe.pauses)) {
        const name = `${workload.name}: ${figure.name}`;
        results.record({ ...figure, name }, contender.name, value);
      }
    });
  }
  return results;
};
