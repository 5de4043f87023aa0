/** Three nodes under a steady load, with one fault on a random node at least every two minutes. */
import { ClusterClient } from "../../client/cluster.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { untilPasses } from "../../tests/support/damage/until_passes.ts";
import { pick } from "../../tests/support/damage/file_damage.ts";
import { requireSameBatches, verifiedBatches } from "../../tests/support/damage/log_files.ts";
import { NamespaceNetwork } from "../../tests/support/network/namespace_network.ts";
import { createSites } from "../../tests/support/processes/node_site.ts";
import { HOST } from "../../tests/support/processes/ports.ts";
import { outputOf } from "../../tests/support/processes/run.ts";
import { ProgramError } from "../../tests/support/processes/spawn.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { whyMountUnavailable } from "../../tests/support/small_disk.ts";
import { addTopics } from "../../tests/support/topics.ts";
import { UnsupportedError } from "../programs.ts";
import { atLeast, atMost, type Figure, Results, TAKHIN } from "../results.ts";
import { DAY_SECONDS, FAULTS, NETWORK_FAULTS } from "./fault_kinds.ts";
import { compileInterposer, FaultyNode } from "./faulty_node.ts";
import { PacedWriter, RECORD_BYTES, RECORDS_PER_SECOND, TIMELY_MS } from "./paced_writer.ts";

export const FAULT_RUN_MINUTES = 40;
const PERIOD_MINUTES_MAX = 2;
const NODE_IDS = [1, 2, 3];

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

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);

class FaultRun {
  /** The network faults that affected no packet. */
  private missedFaults = 0;

  constructor(
    private readonly network: NamespaceNetwork,
    private readonly nodes: readonly FaultyNode[],
    private readonly writers: readonly PacedWriter[],
    private readonly results: Results,
  ) {}

  /** Draws without replacement, so that all kinds occur equally often. */
  async injectFaults(
    kinds: readonly string[],
    count: number,
    periodMs: number,
    random: SeededRandom,
  ): Promise<void> {
    const { network } = this;
    const topics = TOPICS.map(({ name }) => name);
    const startMs = performance.now();
    const until = (periods: number) =>
      sleep(Math.max(0, startMs + periods * periodMs - performance.now()));
    const remaining: string[] = [];
    for (let i = 0; i < count; i++) {
      if (remaining.length === 0) remaining.push(...kinds);
      const [kind] = remaining.splice(random.below(remaining.length), 1);
      const node = pick(random, this.nodes);
      const peers = this.nodes.filter((each) => each !== node);
      await until(i + 0.1);
      const details = await FAULTS[kind]({ node, peers, network, topics, random });
      console.log(`faults: ${kind} on node ${node.id} ${details ?? ""}`);
      await sleep(periodMs / 2);
      if (kind in NETWORK_FAULTS && await network.affectedPackets() === 0) {
        console.log("  no packet was affected");
        this.missedFaults++;
      }
      await network.heal();
      await Promise.all(this.nodes.map((each) => each.heal()));
      await until(i + 1);
      this.recordOutage(kind);
    }
  }

  private writersOf(type: string): PacedWriter[] {
    return this.writers.filter(({ topic }) => topic.startsWith(type));
  }

  private record(figure: Figure, value: number): void {
    this.results.record({ digits: 0, ...figure }, TAKHIN, value);
  }

  /** Attributes the writes of the period that has just ended to its fault. */
  private recordOutage(kind: string): void {
    for (const { name, label } of TOPIC_TYPES) {
      const periods = this.writersOf(name).map((writer) => writer.endPeriod());
      const slowestMs = periods.map(({ slowestMs }) => Math.round(slowestMs));
      const late = sum(periods.map(({ late }) => late));
      console.log(
        `  ${label}: ${late} late; slowest by preferred leader: ${slowestMs.join(", ")} ms`,
      );
      this.record({ name: `${kind}: slowest write, ${label}`, unit: "ms" }, Math.max(...slowestMs));
      this.record({ name: `${kind}: late writes, ${label}`, unit: "records" }, late);
    }
  }

  /** Throws if a replica stays damaged or a record is lost. */
  async verify(): Promise<void> {
    const { nodes, writers } = this;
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
    const missed = this.missedFaults + sum(nodes.map(({ missedFaults }) => missedFaults));
    this.record({ name: "faults without effect", unit: "faults", target: atMost(0) }, missed);
    const exits = sum(nodes.map(({ exits }) => exits));
    this.record({ name: "unexpected exits", unit: "exits", target: atMost(0) }, exits);
  }
}

/** `only` selects kinds of faults, and `scale` shortens the periods. FAULT_SEED repeats a schedule. */
export async function faultResults(
  directory: string,
  { only, scale, faultMinutes }: {
    readonly only: string;
    readonly scale: number;
    readonly faultMinutes: number;
  },
): Promise<Results> {
  const reason = await whyMountUnavailable() ?? await NamespaceNetwork.whyUnavailable();
  if (reason !== null) throw new UnsupportedError(`cannot inject faults: ${reason}`);
  const kinds = Object.keys(FAULTS).filter((kind) => kind.includes(only));
  if (kinds.length === 0) {
    throw new ProgramError(`--only ${only} selects none of ${Object.keys(FAULTS).join(", ")}`);
  }
  const seed = Number(Deno.env.get("FAULT_SEED") ?? Date.now() % 1_000_000);
  console.log(`faults: FAULT_SEED=${seed}; the nodes' logs are in ${directory}`);
  // Every kind occurs equally often, so a short run has more frequent faults instead of fewer kinds.
  const count = kinds.length * Math.ceil(faultMinutes / PERIOD_MINUTES_MAX / kinds.length);
  const periodMs = Math.round(scale * faultMinutes * 60_000 / count);
  const library = await compileInterposer(directory);
  await using stack = new AsyncDisposableStack();
  const network = stack.use(await NamespaceNetwork.create());
  await network.connectCaller();
  const hosts = await Array.fromAsync(NODE_IDS, () => network.addHost());
  const addresses = hosts.map(({ address }) => address);
  const sites = await createSites(directory, NODE_IDS.length, configsFor(periodMs), addresses);
  const nodes: FaultyNode[] = [];
  for (const id of NODE_IDS) {
    nodes.push(stack.use(await FaultyNode.create(id, sites[id - 1], hosts[id - 1], library)));
  }
  await Promise.all(nodes.map((node) => node.start()));
  const bootstrapServers = nodes.map(({ host, site }) => `${host.address}:${site.port}`).join();
  await addTopics(stack.use(new ClusterClient({ bootstrapServers })), TOPICS);
  const writers = TOPICS.map(({ name }) => stack.use(new PacedWriter(bootstrapServers, name)));
  // If the images are in memory (tmpfs), fsync costs nothing.
  const backing = await outputOf([
    "findmnt",
    "--noheadings",
    "--output=FSTYPE",
    "--target",
    directory,
  ]);
  const results = new Results(
    "Availability under faults",
    "Three nodes, each with a network namespace and ext4 on a loop device, get " +
      `${count} faults (seed ${seed}), one every ${periodMs / 1000} s. ` +
      `The devices' images share one ${backing.trim()} file system. ` +
      `A fault lasts ${periodMs / 2000} s, which is also the scrub interval. Each of ` +
      `${TOPICS.length} partitions gets ${RECORDS_PER_SECOND} records of ${RECORD_BYTES} bytes per ` +
      "second with acks=all and min.insync.replicas=2. Latency counts from the scheduled send time, " +
      `and a write is late after ${TIMELY_MS / 1000} s.`,
  );
  const run = new FaultRun(network, nodes, writers, results);
  // The faults must end before the cleanup, because they start nodes.
  let isDone = false;
  const outcomes = await Promise.allSettled([
    run.injectFaults(kinds, count, periodMs, new SeededRandom(Math.imul(seed, 0x9e3779b1)))
      .finally(() => isDone = true),
    ...writers.map((writer) => writer.run(() => isDone)),
  ]);
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  await run.verify();
  return results;
}
