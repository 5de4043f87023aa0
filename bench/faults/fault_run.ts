/** Three nodes under a steady load, with one fault on a random node every two minutes. */
import { ClusterClient } from "../../client/cluster.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { untilPasses } from "../../tests/support/damage/until_passes.ts";
import { pick } from "../../tests/support/damage/file_damage.ts";
import { requireSameBatches, verifiedBatches } from "../../tests/support/damage/log_files.ts";
import { createSites } from "../../tests/support/processes/node_site.ts";
import { HOST } from "../../tests/support/processes/ports.ts";
import { ProgramError } from "../../tests/support/processes/spawn.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { whyMountUnavailable } from "../../tests/support/small_disk.ts";
import { addTopics } from "../../tests/support/topics.ts";
import { UnsupportedError } from "../programs.ts";
import { atLeast, atMost, type Figure, Results, TAKHIN } from "../results.ts";
import { compileInterposer, FaultyNode } from "./faulty_node.ts";
import { PacedWriter, RECORD_BYTES, RECORDS_PER_SECOND, TIMELY_MS } from "./paced_writer.ts";

export const FAULT_RUN_MINUTES = 30;
const FAULT_COUNT = 15;
const NODE_IDS = [1, 2, 3];
const DAY_SECONDS = 86_400;

/** Each node is the preferred leader of one topic of each type. */
const TOPIC_TYPES = [
  { name: "default", label: "default configs", configs: {}, target: atLeast(99.9) },
  {
    name: "fsync",
    label: "flush.messages=1",
    configs: { "flush.messages": "1" },
    target: undefined,
  },
] as const;

const TOPICS = TOPIC_TYPES.flatMap(({ name, configs }) =>
  NODE_IDS.map((id) => ({
    name: `${name}-${id}`,
    replicas: [[...NODE_IDS.slice(id - 1), ...NODE_IDS.slice(0, id - 1)]],
    configs: { "segment.bytes": `${1 << 20}`, ...configs },
  }))
);

/** May return details for the progress output. */
type Fault = (node: FaultyNode, random: SeededRandom) => Promise<void> | string | void;

const FAULTS: Readonly<Record<string, Fault>> = {
  "damage": (node, random) => node.damage(TOPICS.map(({ name }) => name), random),
  "full disk": (node) => node.fillDisk(),
  "hung fsync": (node) => node.interpose({ isHung: true }),
  "clock step": (node, random) => {
    const clockStepSeconds = pick(random, [8 * DAY_SECONDS, -1800]);
    node.interpose({ clockStepSeconds });
    return `${clockStepSeconds} s`;
  },
  "kill": (node) => node.kill(),
};

/** Background work runs within each period, so that it meets every fault. */
function configsFor(periodMs: number): Record<string, string> {
  return {
    "takhin.http.address": `${HOST}:0`,
    "takhin.registry.address": "",
    "takhin.proxy.address": "",
    "takhin.connect.address": "",
    "log.retention.ms": `${7 * DAY_SECONDS * 1000}`,
    "log.retention.check.interval.ms": `${Math.ceil(periodMs / 8)}`,
    "leader.imbalance.check.interval.seconds": `${Math.ceil(periodMs / 8000)}`,
    "takhin.log.scrub.interval.ms": `${Math.ceil(periodMs / 2)}`,
  };
}

class FaultRun {
  constructor(
    private readonly nodes: readonly FaultyNode[],
    private readonly writers: readonly PacedWriter[],
    private readonly results: Results,
  ) {}

  /** Draws without replacement, so that all kinds occur equally often. */
  async injectFaults(
    kinds: readonly string[],
    periodMs: number,
    random: SeededRandom,
  ): Promise<void> {
    const startMs = performance.now();
    const until = (periods: number) =>
      sleep(Math.max(0, startMs + periods * periodMs - performance.now()));
    const remaining: string[] = [];
    for (let i = 0; i < FAULT_COUNT; i++) {
      if (remaining.length === 0) remaining.push(...kinds);
      const [kind] = remaining.splice(random.below(remaining.length), 1);
      const node = pick(random, this.nodes);
      await until(i + 0.1);
      const details = await FAULTS[kind](node, random);
      console.log(`faults: ${kind} on node ${node.id} ${details ?? ""}`);
      await sleep(periodMs / 2);
      await Promise.all(this.nodes.map((each) => each.heal()));
      await until(i + 1);
      this.recordSlowest(kind);
    }
  }

  private writersOf(type: string): PacedWriter[] {
    return this.writers.filter(({ topic }) => topic.startsWith(type));
  }

  private record(figure: Figure, value: number): void {
    this.results.record({ digits: 0, ...figure }, TAKHIN, value);
  }

  private recordSlowest(kind: string): void {
    for (const { name, label } of TOPIC_TYPES) {
      const slowestMs = Math.max(...this.writersOf(name).map((writer) => writer.slowestMs));
      console.log(`  slowest write with ${label}: ${Math.round(slowestMs)} ms`);
      this.record({ name: `${kind}: slowest write, ${label}`, unit: "ms" }, slowestMs);
    }
    for (const writer of this.writers) writer.slowestMs = 0;
  }

  /** Throws if a replica stays damaged or a record is lost. */
  async verify(): Promise<void> {
    const { nodes, writers } = this;
    const sum = (values: number[]) => values.reduce((total, value) => total + value, 0);
    for (const { name, label, target } of TOPIC_TYPES) {
      const total = sum(this.writersOf(name).map(({ acknowledged }) => acknowledged));
      const late = sum(this.writersOf(name).map(({ late }) => late));
      console.log(`faults: ${late} of ${total} writes with ${label} were late`);
      this.record(
        { name: `acknowledged writes, ${label}`, unit: "records", better: "neither" },
        total,
      );
      this.record(
        {
          name: `writes within ${TIMELY_MS / 1000} s, ${label}`,
          unit: "%",
          digits: 3,
          better: "higher",
          target,
        },
        100 * (1 - late / total),
      );
    }
    for (const writer of writers) {
      await untilPasses(`identical replicas of ${writer.topic}`, () => {
        const logs = nodes.map((it) => verifiedBatches(systemFiles, it.directoryOf(writer.topic)));
        for (const log of logs.slice(1)) requireSameBatches(log, logs[0]);
      });
      const lost = await writer.countLost();
      if (lost !== 0) throw new ProgramError(`${writer.topic} lost ${lost} acknowledged records`);
    }
    this.results.remark("No record was lost, and all replicas ended up intact and identical.");
    const missed = sum(nodes.map(({ missedFaults }) => missedFaults));
    this.record({ name: "faults without effect", unit: "faults", target: atMost(0) }, missed);
    const exits = sum(nodes.map(({ exits }) => exits));
    this.record({ name: "unexpected exits", unit: "exits", target: atMost(0) }, exits);
  }
}

/** `only` selects kinds of faults, and `scale` shortens the periods. FAULT_SEED repeats a schedule. */
export async function faultResults(
  directory: string,
  { only, scale }: { readonly only: string; readonly scale: number },
): Promise<Results> {
  const reason = await whyMountUnavailable();
  if (reason !== null) throw new UnsupportedError(`cannot mount a tmpfs: ${reason}`);
  const kinds = Object.keys(FAULTS).filter((kind) => kind.includes(only));
  if (kinds.length === 0) {
    throw new ProgramError(`--only ${only} selects none of ${Object.keys(FAULTS).join(", ")}`);
  }
  const seed = Number(Deno.env.get("FAULT_SEED") ?? Date.now() % 1_000_000);
  console.log(`faults: FAULT_SEED=${seed}; the nodes' logs are in ${directory}`);
  const periodMs = Math.round(scale * FAULT_RUN_MINUTES * 60_000 / FAULT_COUNT);
  const sites = await createSites(directory, NODE_IDS.length, configsFor(periodMs));
  const library = await compileInterposer(directory);
  await using stack = new AsyncDisposableStack();
  const nodes: FaultyNode[] = [];
  for (const id of NODE_IDS) {
    nodes.push(stack.use(await FaultyNode.create(id, sites[id - 1], library)));
  }
  await Promise.all(nodes.map((node) => node.start()));
  const bootstrapServers = sites.map(({ port }) => `${HOST}:${port}`).join();
  await addTopics(stack.use(new ClusterClient({ bootstrapServers })), TOPICS);
  const writers = TOPICS.map(({ name }) => stack.use(new PacedWriter(bootstrapServers, name)));
  const results = new Results(
    "Availability under faults",
    `Three nodes on tmpfs get ${FAULT_COUNT} faults (seed ${seed}), one every ${
      periodMs / 1000
    } s. ` +
      `A fault lasts ${periodMs / 2000} s, which is also the scrub interval. Each of ` +
      `${TOPICS.length} partitions gets ${RECORDS_PER_SECOND} records of ${RECORD_BYTES} bytes per ` +
      "second with acks=all and min.insync.replicas=2. Latency counts from the scheduled send time.",
  );
  const run = new FaultRun(nodes, writers, results);
  // The faults must end before the cleanup, because they start nodes.
  let isDone = false;
  const outcomes = await Promise.allSettled([
    run.injectFaults(kinds, periodMs, new SeededRandom(Math.imul(seed, 0x9e3779b1)))
      .finally(() => isDone = true),
    ...writers.map((writer) => writer.run(() => isDone)),
  ]);
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  await run.verify();
  return results;
}
