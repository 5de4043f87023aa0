/** Compares three secured nodes of Takhin with Kafka, a baseline commit and the floor. */
import { BASELINE } from "../brokers/baseline.ts";
import {
  HEADLINE_SECONDS,
  MIB,
  type Part,
  type PartContext,
  scaled,
  scaledSeconds,
  scaledTime,
  selectedLoads,
} from "../parts/part.ts";
import {
  atLeast,
  atMost,
  atMostOfKafka,
  KAFKA,
  RAW,
  type Reading,
  Results,
  TAKHIN,
} from "../results.ts";
import { settle, startContenders } from "./contenders.ts";
import {
  BULK,
  type Contender,
  type Measured,
  paced,
  PARTITIONS,
  secondsPerGib,
  UNBATCHED,
  type Workload,
} from "./workload.ts";

const LIGHT = paced(200, { ...UNBATCHED, seconds: HEADLINE_SECONDS });
const SMALL = paced(100_000, {
  recordBytes: 100,
  inFlight: 100_000,
  warmupSeconds: 2,
  seconds: HEADLINE_SECONDS,
});
const LARGE: Workload = { ...BULK, seconds: HEADLINE_SECONDS };

/** Bulk is last, because the topic is deleted after it. */
const WORKLOADS = [LIGHT, SMALL, LARGE];

const WARMUP_ROUNDS = 2;

function warmupSecondsOf(name: string): number {
  if (name === KAFKA) return 150;
  return name === RAW ? 6 : 36;
}

/** The floor's short runs leave more time for the brokers. */
const FLOOR_TIME = { warmupSeconds: 0.2, seconds: 1.5 };

function figuresOf(
  workload: Workload,
  { windows: [usage], latencies }: Measured,
): Reading[] {
  const rate = { name: "records consumed", unit: "1/s", digits: 0 };
  if (workload === LARGE) {
    const cpu = { name: "CPU", unit: "s/GiB", target: atMostOfKafka(0.6), change: atMost(1) };
    return [
      { figure: rate, value: usage.recordsPerSecond },
      { figure: cpu, value: secondsPerGib(usage.cores, usage) },
      {
        figure: { name: "resident memory", unit: "MiB", digits: 0 },
        value: usage.residentBytes / MIB,
      },
    ];
  }
  const change = workload === LIGHT ? atMost(1) : undefined;
  const { p50, p99 } = latencies.percentiles();
  const figures: Reading[] = [
    { figure: { name: "CPU", unit: "cores", digits: 2, change }, value: usage.cores },
    { figure: { name: "p50", unit: "ms" }, value: p50 },
    { figure: { name: "p99", unit: "ms", change }, value: p99 },
  ];
  // The records in flight at the edges of the window make the measured rate vary around the offered one.
  const achieved = { ...rate, target: atLeast(98_000), better: "neither" } as const;
  if (workload !== SMALL) return figures;
  return [{ figure: achieved, value: usage.recordsPerSecond }, ...figures];
}

/** Starts the contenders, alternates between them, and stops them. */
async function compare(context: PartContext, results: Results): Promise<void> {
  const workloads = selectedLoads(context, WORKLOADS);
  await using running = new AsyncDisposableStack();
  const { clusters, floor } = await startContenders(context, running);
  const warmUp = async (contender: Contender, workload: Workload) => {
    const seconds = warmupSecondsOf(contender.name) / WARMUP_ROUNDS / workloads.length;
    await contender.run({
      ...workload,
      warmupSeconds: 0,
      seconds: scaledSeconds(context, seconds),
    });
  };
  const measure = async (contender: Contender, workload: Workload) => {
    using _memory = workload === LARGE ? context.supplyWarmMemory() : null;
    await settle(clusters);
    const time = scaledTime(context, contender === floor ? FLOOR_TIME : workload);
    const measured = await contender.run({ ...workload, ...time });
    for (const { figure, value } of figuresOf(workload, measured)) {
      results.record(
        { ...figure, name: `${workload.name}: ${figure.name}` },
        contender.name,
        value,
      );
    }
  };
  const warmupRounds = scaled(context, WARMUP_ROUNDS);
  for (let round = 0; round < warmupRounds + context.rounds; round++) {
    const topics = new Map<Contender, AsyncDisposable>();
    for (const cluster of clusters) topics.set(cluster, await cluster.createTopic());
    for (const workload of workloads) {
      const all = workload === SMALL ? clusters : [...clusters, floor];
      for (const i of all.keys()) {
        // Each round starts with another contender.
        const contender = all[(i + round) % all.length];
        if (round < warmupRounds) await warmUp(contender, workload);
        else await measure(contender, workload);
        // A bulk run leaves about 10 GB, whose writeback would slow the next contender.
        if (workload === workloads.at(-1)) await topics.get(contender)?.[Symbol.asyncDispose]();
      }
    }
  }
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
    `All clusters stay up, after a warm-up of ${warmup(KAFKA)} s for Kafka and ` +
    `${warmup(TAKHIN)} s ` +
    "for Takhin. Three JVMs on a few cores may still be compiling then, which favors Takhin.\n",
    ...WORKLOADS.map(line),
    `\n${BASELINE} is the previous release of Takhin. The ${RAW} column is the floor: three minimal Deno ` +
    "processes that only receive, encrypt, forward, write and acknowledge the same bytes, with " +
    "Takhin's TLS library. They have a separate client, no partitions and no fetch requests.",
  ].join("\n");
}

export const secured: Part = async (context) => {
  const results = new Results("Three secured nodes", describe(context));
  await compare(context, results);
  return results;
};
