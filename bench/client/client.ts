/** Compares `takhin/client` with KafkaJS and `@platformatic/kafka`, on one Takhin node. */
import { LATEST, listOffsets } from "../../client/consumer/reader.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { mustRun } from "../../tests/support/processes/run.ts";
import { ProgramError, PROJECT } from "../../tests/support/processes/spawn.ts";
import { Broker } from "../brokers/broker.ts";
import { takhin } from "../brokers/takhin.ts";
import { installWithPeers } from "../npm_package.ts";
import { inRounds, MIB } from "../parts/part.ts";
import { atMost, Results, TAKHIN } from "../results.ts";

/** `@platformatic/kafka` does not run on Node.js 20. */
const PACKAGES = ["node@24.24.0", "kafkajs@2.2.4", "@platformatic/kafka@2.15.0"];
const CLIENTS = [TAKHIN, "kafkajs", "platformatic"];
const SETTINGS = { "group.initial.rebalance.delay.ms": "0" };
const PARTITIONS = [0, 1, 2];
const WARMUP_SHARE = 0.2;

interface Load {
  readonly name: string;
  readonly mode: string;
  /** The default is strings. */
  readonly format?: "json";
  /** Includes the warm-up. */
  readonly records: number;
}

const JSON_LOAD = "JSON records with a header";

const LOADS: readonly Load[] = [
  { name: "produce, arrays", mode: "arrays", records: 500_000 },
  { name: "produce, single calls", mode: "calls", records: 20_000 },
  { name: "consume, iterator", mode: "iterator", records: 400_000 },
  { name: "consume, handler", mode: "handler", records: 400_000 },
  { name: "consume, batches", mode: "batches", records: 400_000 },
  { name: `produce, ${JSON_LOAD}`, mode: "arrays", format: "json", records: 500_000 },
  { name: `consume, ${JSON_LOAD}, iterator`, mode: "iterator", format: "json", records: 400_000 },
  { name: `consume, ${JSON_LOAD}, handler`, mode: "handler", format: "json", records: 400_000 },
  { name: "slow handler", mode: "slow", records: 10_000_000 },
];

const DESCRIPTION =
  `The npm build of \`takhin/client\` is compared with ${PACKAGES.slice(1).join(" and ")}, on ${
    PACKAGES[0]
  }. ` +
  `Records have a string key and a 100-byte string value, in ${PARTITIONS.length} partitions, without compression. ` +
  "Each measurement is the CPU time of all threads of a new process, after a warm-up with the " +
  "first fifth of the records, or with a separate pass for a consumer. The ratio compares Takhin with the better client of the same round.\n\n" +
  "- **Produce** is idempotent with `acks=all`. It awaits 1,000 records at a time, as one array or " +
  "as concurrent calls. The other clients do not batch across calls.\n" +
  "- **Consume** reads the same topic in a new group, with automatic commits. KafkaJS has no " +
  "iterator, and uses `eachMessage` there. `@platformatic/kafka` uses `data` events in place of both handlers.\n" +
  `- **${JSON_LOAD}** have an order of about 110 bytes as their value, and a \`traceparent\` that differs ` +
  "from record to record. They are sent as arrays, and the application reads the value and the header. There is no schema.\n" +
  "- **Slow handler** sleeps after every 500 of 10 million records, in one round.";

/** Returns the application's command. */
async function installClients(directory: string): Promise<string[]> {
  const cwd = await installWithPeers(directory, PACKAGES);
  for (const file of ["application.js", "clients.js"]) {
    await Deno.copyFile(joinPath(PROJECT, `bench/client/${file}`), joinPath(cwd, file));
  }
  return [joinPath(cwd, "node_modules/.bin/node"), joinPath(cwd, "application.js")];
}

const formatOf = (load: Load): string => load.format ?? "string";
const topicOf = (load: Load): string => `${load.mode}-${formatOf(load)}`;

class Trials {
  readonly results = new Results("JavaScript client", DESCRIPTION);

  constructor(
    private readonly broker: Broker,
    private readonly command: readonly string[],
    private readonly rounds: number,
  ) {}

  private async run<T>(client: string, load: Load, mode = load.mode): Promise<T> {
    const warmup = Math.ceil(load.records * WARMUP_SHARE);
    const counts = [warmup, load.records - warmup];
    const args = [client, mode, formatOf(load), this.broker.address, topicOf(load), ...counts];
    return JSON.parse(
      new TextDecoder().decode(await mustRun([...this.command, ...args.map(String)])),
    );
  }

  async measure(load: Load): Promise<void> {
    const { broker } = this;
    const isProducing = load.name.startsWith("produce");
    await broker.createTopic(topicOf(load), PARTITIONS.length);
    if (!isProducing) await this.run(TAKHIN, load, "arrays");
    await (load.mode === "slow" ? this.measureMemory(load) : this.compareCpu(load));
    const ends = await broker.withClient((client) =>
      listOffsets(client, topicOf(load), PARTITIONS, LATEST)
    );
    const written = ends.values().reduce((sum, end) => sum + end);
    const expected = load.records * (isProducing ? this.rounds * CLIENTS.length : 1);
    if (written !== expected) {
      throw new ProgramError(
        `${load.name}: the topic has ${written} records instead of ${expected}`,
      );
    }
    await broker.deleteTopic(topicOf(load));
  }

  private compareCpu(load: Load): Promise<void> {
    const { results, rounds } = this;
    const cpu = { name: `${load.name}: CPU`, unit: "us/record", digits: 2 };
    const ratio = { name: `${load.name}: ratio`, unit: "x", digits: 2, target: atMost(0.5) };
    const ofRound = new Map<string, number>();
    return inRounds({ rounds, warmupRounds: 0 }, CLIENTS, async (client) => {
      const cpuUs = await this.run<number>(client, load);
      console.log(`${load.name}, ${client}: ${cpuUs.toFixed(2)} us/record`);
      results.record(cpu, client, cpuUs);
      if (ofRound.set(client, cpuUs).size < CLIENTS.length) return;
      const [ours, ...theirs] = CLIENTS.map((each) => ofRound.get(each)!);
      results.record(ratio, TAKHIN, ours / Math.min(...theirs));
      ofRound.clear();
    });
  }

  private async measureMemory(load: Load): Promise<void> {
    const { results } = this;
    const [first, later] = await this.run<number[]>(TAKHIN, load);
    const memory = (phase: string) => ({
      name: `${load.name}: peak memory, ${phase}`,
      unit: "MiB",
      digits: 0,
    });
    results.record(memory("first fifth"), TAKHIN, first / MIB);
    results.record(memory("afterward"), TAKHIN, later / MIB);
    const growth = { name: `${load.name}: growth`, unit: "x", digits: 2, target: atMost(1.2) };
    results.record(growth, TAKHIN, later / first);
  }
}

export async function clientResults(
  rounds: number,
  directory: string,
  { only, scale }: { readonly only: string; readonly scale: number },
): Promise<Results> {
  const command = await installClients(joinPath(directory, "package"));
  const broker = await Broker.start(takhin(TAKHIN, PROJECT, () => SETTINGS), directory);
  try {
    const trials = new Trials(broker, command, rounds);
    for (const load of LOADS.filter(({ name }) => name.includes(only))) {
      await trials.measure({ ...load, records: Math.ceil(load.records * scale) });
    }
    return trials.results;
  } finally {
    await broker.stop();
  }
}
