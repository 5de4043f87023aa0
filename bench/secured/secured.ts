/** Compares three secured nodes of Takhin with Kafka, a baseline commit and the floor. */
import { sleep } from "../../tests/support/sleep.ts";
import { BASELINE, withBaseline } from "../brokers/baseline.ts";
import {
  inRounds,
  MIB,
  type Part,
  type PartContext,
  scaled,
  scaledSeconds,
  scaledTime,
  selectedLoads,
  withoutWarmup,
} from "../parts/part.ts";
import {
  atLeast,
  atMost,
  atMostOfKafka,
  type Figure,
  KAFKA,
  RAW,
  Results,
  TAKHIN,
} from "../results.ts";
import { Floor } from "./floor.ts";
import { LoadedCluster } from "./loaded_cluster.ts";
import {
  BULK,
  type Contender,
  type Measured,
  PARTITIONS,
  secondsPerGib,
  startWindow,
  type Workload,
} from "./workload.ts";

const paced = (recordsPerSecond: number, shape: Partial<Workload>): Workload => ({
  ...BULK,
  name: `${recordsPerSecond.toLocaleString("en-US")} records/s`,
  recordsPerSecond,
  warmupSeconds: 0.5,
  ...shape,
});

const UNBATCHED = { recordBytes: 500, lingerMs: 5 };
const LIGHT = paced(200, { ...UNBATCHED, seconds: 5 });
const SMALL = paced(100_000, { recordBytes: 100, inFlight: 100_000, warmupSeconds: 2, seconds: 5 });

/** Bulk is last, so that its files are deleted before their writeback can disturb another workload. */
const WORKLOADS = [paced(1000, { ...UNBATCHED, seconds: 2.5 }), LIGHT, SMALL, BULK];

const LOW_LATENCY = {
  recordBytes: 100,
  lingerMs: 1,
  // Once it falls behind, the idempotent producer of librdkafka 2.0 takes most of a core.
  clientConfigs: { "enable.idempotence": "false" },
  seconds: 2,
};
const LADDER = {
  name: "low latency",
  steps: [50, 100, 200, 500, 100_000].map((rate) => paced(rate, LOW_LATENCY)),
};
const P99_MS_MAX = 10;

const WARMUP_ROUNDS = 2;
const warmupSecondsOf = (name: string) => name === KAFKA ? 150 : name === RAW ? 6 : 36;

/** The floor's short runs leave more time for the brokers. */
const FLOOR_TIME = { warmupSeconds: 0.2, seconds: 1.5 };

const SETTLED_CORES = 0.3;
const SETTLE_STEP_MS = 200;
const SETTLE_STEPS_MAX = 8;

/** Waits for the background work of the previous run, such as the JVM's compiler queue. */
async function settle(contenders: readonly Contender[]): Promise<void> {
  for (let step = 0; step < SETTLE_STEPS_MAX; step++) {
    const endWindow = startWindow(contenders.flatMap(({ pids }) => pids), 0);
    await sleep(SETTLE_STEP_MS);
    if (endWindow(0).cores < SETTLED_CORES) return;
  }
}

function figuresOf(
  workload: Workload,
  { windows: [usage], p50, p99 }: Measured,
): [Figure, number][] {
  const rate = { name: "records consumed", unit: "1/s", digits: 0 };
  if (workload === BULK) {
    const cpu = { name: "CPU", unit: "s/GiB", target: atMostOfKafka(0.6), change: atMost(0.75) };
    return [
      [rate, usage.recordsPerSecond],
      [cpu, secondsPerGib(usage.cores, usage)],
      [{ name: "resident memory", unit: "MiB", digits: 0 }, usage.residentBytes / MIB],
    ];
  }
  const change = (share: number) => workload === LIGHT ? atMost(share) : undefined;
  const figures: [Figure, number][] = [
    [{ name: "CPU", unit: "cores", digits: 2, change: change(0.8) }, usage.cores],
    [{ name: "p50", unit: "ms" }, p50],
    [{ name: "p99", unit: "ms", change: change(1) }, p99],
  ];
  // The records in flight at the edges of the window make the measured rate vary around the offered one.
  const achieved = { ...rate, target: atLeast(98_000), better: "neither" } as const;
  return workload === SMALL ? [[achieved, usage.recordsPerSecond], ...figures] : figures;
}

/** Starts the other contenders, alternates between them and `ours`, and stops them. */
async function compare(context: PartContext, ours: LoadedCluster, results: Results): Promise<void> {
  const workloads = selectedLoads(context, WORKLOADS);
  if (workloads.length === 0) return;
  await using running = new AsyncDisposableStack();
  const clusters = [ours];
  for (const kind of (await withBaseline(context.brokers, context.directory)).slice(1)) {
    clusters.push(running.use(await LoadedCluster.secured(context, kind)));
  }
  const floor = await Floor.start(context.directory, running);
  const warmUp = async (contender: Contender, workload: Workload) => {
    const seconds = warmupSecondsOf(contender.name) / WARMUP_ROUNDS / workloads.length;
    await contender.run({
      ...workload,
      warmupSeconds: 0,
      seconds: scaledSeconds(context, seconds),
    });
  };
  const measure = async (contender: Contender, workload: Workload) => {
    using _memory = workload === BULK ? context.supplyWarmMemory() : null;
    await settle(clusters);
    const time = scaledTime(context, contender === floor ? FLOOR_TIME : workload);
    const measured = await contender.run({ ...workload, ...time });
    for (const [figure, value] of figuresOf(workload, measured)) {
      results.record(
        { ...figure, name: `${workload.name}: ${figure.name}` },
        contender.name,
        value,
      );
    }
  };
  const warmupRounds = scaled(context, WARMUP_ROUNDS);
  for (let round = 0; round < warmupRounds + context.rounds; round++) {
    await using topics = new AsyncDisposableStack();
    for (const cluster of clusters) topics.use(await cluster.createTopic());
    for (const workload of workloads) {
      const all = workload === SMALL ? clusters : [...clusters, floor];
      for (const i of all.keys()) {
        await (round < warmupRounds ? warmUp : measure)(all[(i + round) % all.length], workload);
      }
    }
  }
}

async function climbLadder(
  context: PartContext,
  ours: LoadedCluster,
  results: Results,
): Promise<void> {
  await using _topic = await ours.createTopic();
  const isWarm = selectedLoads(context, WORKLOADS).length > 0;
  const warmupSeconds = scaledSeconds(context, isWarm ? 5 : warmupSecondsOf(TAKHIN));
  await ours.run({ ...LADDER.steps.at(-1)!, warmupSeconds, windows: 0 });
  await inRounds(withoutWarmup(context), [ours], async () => {
    let highest = 0;
    for (const step of LADDER.steps) {
      const { p99 } = await ours.run({ ...step, ...scaledTime(context, step) });
      results.record({ name: `${LADDER.name}, ${step.name}: p99`, unit: "ms" }, TAKHIN, p99);
      if (p99 < P99_MS_MAX) highest = step.recordsPerSecond;
    }
    const name = `${LADDER.name}: highest of these rates with p99 under ${P99_MS_MAX} ms`;
    results.record({ name, unit: "1/s", digits: 0 }, TAKHIN, highest);
  });
}

function describe(context: PartContext): string {
  const line = ({ name, recordBytes, lingerMs, inFlight, seconds }: Workload) =>
    `- **${name}:** ${recordBytes} B, linger.ms=${lingerMs}, up to ${inFlight} records in flight, ` +
    `${scaledSeconds(context, seconds)} s per round.`;
  const warmup = (name: string) => scaled(context, warmupSecondsOf(name));
  return [
    "Three combined nodes with TLS on every listener, client certificates between nodes, " +
    "SASL/PLAIN and a prefixed ACL for clients, replication factor 3 and min.insync.replicas=2. " +
    `One idempotent producer writes to random partitions of ${PARTITIONS}, and one consumer must ` +
    "receive every record. Both use kcat's librdkafka, with socket.nagle.disable=true and a " +
    "consumer queue that never fills. CPU and memory are the sums of the three nodes. " +
    "Latency is end to end from the time at which a record was due, and includes linger.ms. " +
    `All clusters stay up, after a warm-up of ${warmup(KAFKA)} s for Kafka and ${
      warmup(TAKHIN)
    } s ` +
    "for Takhin. Three JVMs on a few cores may still be compiling then, which favors Takhin.\n",
    ...WORKLOADS.map(line),
    `${line({ ...LADDER.steps[0], name: LADDER.name })} Takhin runs alone, and the producer has ` +
    "librdkafka's defaults: the sticky partitioner, acks=all and no idempotence.\n",
    `${BASELINE} is the previous release of Takhin. The ${RAW} column is the floor: three minimal Deno ` +
    "processes that only receive, encrypt, forward, write and acknowledge the same bytes, with " +
    "Takhin's TLS library. They have a separate client, no partitions and no fetch requests.",
  ].join("\n");
}

export const secured: Part = async (context) => {
  const results = new Results("Three secured nodes", describe(context));
  await using ours = await LoadedCluster.secured(context, context.brokers[0]);
  await compare(context, ours, results);
  if (selectedLoads(context, [LADDER]).length > 0) await climbLadder(context, ours, results);
  return results;
};
