/** Compares `takhin/streams` with Kafka Streams. Both read the same topics of the same Takhin node. */
import { joinPath } from "../../lib/fs/files.ts";
import {
  inRounds,
  type Part,
  type PartContext,
  scaled,
  selectedLoads,
  withBrokers,
  withoutWarmup,
} from "../parts/part.ts";
import { atLeastOfKafka, atMost, atMostOfKafka, KAFKA, Results, TAKHIN } from "../results.ts";
import {
  type ApplicationProcess,
  type Contender,
  HEAP_MIB,
  kafkaContenders,
  takhinContenders,
} from "./contenders.ts";
import { PARTITIONS } from "./topics.ts";
import { type Measurement, Trials } from "./trial.ts";
import { VOCABULARY, windowedJoin, wordCount, WORDS_PER_LINE, type Workload } from "./workloads.ts";

const WORDS = 1_500_000;
const JOIN_RECORDS = 400_000;
const WINDOWS = 300_000;
const GROWTH_FACTOR = 10;

/** A JVM is warm once it spends less of its CPU time on compilation. */
const WARM_COMPILING_PERCENT = 15;
const WARMUP_RUNS_MAX = 4;

const SETTINGS = { "group.initial.rebalance.delay.ms": "0" };

const LOADS = [
  { name: "word count", create: wordCount, records: WORDS },
  { name: "join", create: windowedJoin, records: JOIN_RECORDS },
];

/** Two contenders that share a row. One measurement can appear in several pairs. */
interface Pair {
  readonly name: string;
  readonly ours: Contender;
  readonly theirs: Contender | undefined;
  /** Set if the two run under different conditions. The rows then have no target. */
  readonly isUnequal?: boolean;
}

const describe = (context: PartContext) =>
  `\`takhin/streams\` and Kafka Streams ${context.kafka.version} process the same backlog in ` +
  `${PARTITIONS} partitions of the same Takhin node, with equivalent topologies. Both are ` +
  "exactly-once, and otherwise have their defaults, including one thread and a commit interval " +
  "of 100 ms. Every run's output is read back and checked.\n\n" +
  `- **Word count** splits lines of ${WORDS_PER_LINE} words, repartitions the ` +
  `${scaled(context, WORDS)} words and counts them. They follow a Zipf distribution over ` +
  `${VOCABULARY} keys. Kafka's cache merges a word's updates between commits, whereas Takhin ` +
  "writes every update, which is more work for the library, the broker and consumers.\n" +
  `- **Join** matches orders and payments within 10 s: ${scaled(context, JOIN_RECORDS)} records ` +
  "of about 65 B, with 1000 pairs per second of event time. Takhin writes a tombstone for each " +
  "expired record, whereas Kafka leaves expiry to the changelog's retention.\n" +
  '- **Stores.** "Default stores" compares Takhin\'s in-memory stores with RocksDB, "on disk" LMDB ' +
  'with RocksDB, and "in memory" the in-memory stores of both. All state fits in memory.\n' +
  `- **Runtimes.** The JVM and Deno both have a heap limit of ${HEAP_MIB} MiB, and no other tuning. ` +
  '"Node.js" and "no heap limit" repeat "default stores" on Node.js and on Deno without any ' +
  "option, while the JVM keeps its limit.\n" +
  "- **Per core** is words or input records per second of the application's CPU time (all " +
  "threads), from the start of its tasks to its last commit. Memory is its peak RSS in that run.\n" +
  "- **Warm-up.** A process runs a new application in every round, and is idle during the others' " +
  "turns. Takhin has one unmeasured run. A JVM has them until its JIT compiler takes less than " +
  `${WARM_COMPILING_PERCENT} % of a run's CPU time, or ${WARMUP_RUNS_MAX} at most. The compiler's ` +
  "remaining time is subtracted for Kafka, but not for Takhin.\n" +
  "- **Expired windows** is a windowed count with final results, in which each record has a new " +
  `key. It compares one process's peak after ${scaled(context, WINDOWS)} windows and after ` +
  `${GROWTH_FACTOR} times as many, in one round.`;

async function warmUp(
  context: PartContext,
  trials: Trials,
  workload: Workload,
  process: ApplicationProcess,
): Promise<void> {
  for (let run = 0; run < scaled(context, WARMUP_RUNS_MAX); run++) {
    const measurement = await trials.measure(process, workload);
    log("warm-up", process.name, measurement);
    if (measurement.compilingPercent < WARM_COMPILING_PERCENT) return;
  }
}

/** Returns each contender's measurements, one per round. */
async function measureRounds(
  context: PartContext,
  trials: Trials,
  workload: Workload,
  pairs: readonly Pair[],
): Promise<Map<Contender, Measurement[]>> {
  const contenders = new Set(pairs.flatMap(({ ours, theirs }) => theirs ? [ours, theirs] : [ours]));
  await using processes = new AsyncDisposableStack();
  const entries = Array.from(contenders, (contender) => ({
    contender,
    process: processes.use(trials.launch(contender, workload.id)),
    measurements: [] as Measurement[],
  }));
  for (const { process } of entries) await warmUp(context, trials, workload, process);
  await inRounds(withoutWarmup(context), entries, async ({ process, measurements }, round) => {
    measurements.push(await trials.measure(process, workload));
    log(`round ${round + 1}`, process.name, measurements[round]);
  });
  return new Map(entries.map(({ contender, measurements }) => [contender, measurements]));
}

function log(round: string, name: string, measurement: Measurement): void {
  const figures = Object.entries(measurement).map(([key, value]) => `${key} ${value.toFixed(1)}`);
  console.log(`${round}, ${name}: ${figures.join(", ")}`);
}

const FIGURES = [
  { key: "perCore", name: "per core", unit: "1/s", digits: 0, target: atLeastOfKafka(1) },
  { key: "peakMiB", name: "peak memory", unit: "MiB", digits: 0, target: atMostOfKafka(0.5) },
] as const;

/** These are reported only for the first pair. */
const DETAILS = [
  { key: "rate", name: "throughput", unit: "1/s", digits: 0 },
  {
    key: "compilingPercent",
    name: "subtracted compilation",
    unit: "%",
    digits: 0,
    better: "neither",
  },
  { key: "brokerCpuUs", name: "CPU of the broker", unit: "us/record", digits: 2 },
  { key: "outputRecords", name: "output", unit: "records", digits: 0, better: "neither" },
] as const;

function recordPairs(
  results: Results,
  load: string,
  pairs: readonly Pair[],
  measured: ReadonlyMap<Contender | undefined, readonly Measurement[]>,
): void {
  for (const pair of pairs) {
    for (const { key, ...figure } of pair === pairs[0] ? [...FIGURES, ...DETAILS] : FIGURES) {
      const name = `${load}, ${pair.name}: ${figure.name}`;
      const named = { ...figure, name, ...pair.isUnequal ? { target: undefined } : {} };
      for (const each of measured.get(pair.ours)!) results.record(named, TAKHIN, each[key]);
      for (const each of measured.get(pair.theirs) ?? []) results.record(named, KAFKA, each[key]);
    }
  }
}

async function recordGrowth(
  context: PartContext,
  results: Results,
  trials: Trials,
  { name, contender }: { readonly name: string; readonly contender: Contender },
): Promise<void> {
  const windows = scaled(context, WINDOWS);
  const [first, last] = await trials.measureGrowth(contender, [windows, GROWTH_FACTOR * windows]);
  const memory = { unit: "MiB", digits: 0 };
  results.record({ name: `${name}: peak memory`, ...memory }, TAKHIN, first);
  results.record(
    { name: `${name}: after ${GROWTH_FACTOR} times as many`, ...memory },
    TAKHIN,
    last,
  );
  const growth = { name: `${name}: growth`, unit: "x", digits: 2, target: atMost(1.2) };
  results.record(growth, TAKHIN, last / first);
}

export const streams: Part = async (context) => {
  const { directory, brokers, kafka } = context;
  const results = new Results("Stream processing", describe(context));
  const ours = await takhinContenders(joinPath(directory, "package"));
  const theirs = brokers.some(({ name }) => name === KAFKA)
    ? await kafkaContenders(kafka, joinPath(directory, "classes"))
    : undefined;
  const pairs = [
    { name: "default stores", ours: ours.memory, theirs: theirs?.rocksdb },
    { name: "on disk", ours: ours.lmdb, theirs: theirs?.rocksdb },
    { name: "in memory", ours: ours.memory, theirs: theirs?.memory },
    { name: "Node.js", ours: ours.node, theirs: theirs?.rocksdb },
    { name: "no heap limit", ours: ours.unlimited, theirs: theirs?.rocksdb, isUnequal: true },
  ];
  const growthLoads = [
    { name: "expired windows, in memory", contender: ours.memory },
    { name: "expired windows, on disk", contender: ours.lmdb },
  ];
  await withBrokers(
    { ...context, brokers: [brokers[0].with(() => SETTINGS)] },
    ([broker]) =>
      broker.withClient(async (client) => {
        const trials = new Trials(broker, client, directory);
        for (const { name, create, records } of LOADS) {
          const selected = pairs.filter((pair) => `${name}, ${pair.name}`.includes(context.only));
          if (selected.length === 0) continue;
          const workload = create(scaled(context, records));
          await trials.prepare(workload);
          recordPairs(
            results,
            name,
            selected,
            await measureRounds(context, trials, workload, selected),
          );
        }
        for (const load of selectedLoads(context, growthLoads)) {
          await recordGrowth(context, results, trials, load);
        }
      }),
  );
  return results;
};
