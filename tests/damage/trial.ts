/**
 * Damages files of one node, the victim, and checks the outcome. Until the damage, all trials with
 * the same seed and placement have the same history, so they also have the same files.
 */
import { ConnectionError } from "../../client/cluster.ts";
import { crc32c } from "../../lib/crypto/crc32c.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BALLAST_FILE } from "../../storage/space/ballast.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import { CORRUPTION_REPORT } from "../sim/checks/false_alarms.ts";
import { healthProblems } from "../sim/checks/health.ts";
import { isSameBytes } from "../sim/core/internals.ts";
import type { Machine } from "../sim/core/machine.ts";
import { type DamagedDisk, type DamageName, DAMAGES } from "./damages.ts";
import type { Fixture } from "./fixture.ts";
import type { Target } from "./listing.ts";
import { DATA_DIRECTORY, type MatrixCluster, SCRUB_INTERVAL_MS } from "./matrix_cluster.ts";
import { probesOf, WrongResultError } from "./probes.ts";
import { type LogName, verifyReplica } from "./replica_files.ts";
import { type Topic, TOPICS, writeRound, type Written } from "./workload.ts";

export interface Placement {
  /** A leader leads every partition and the metadata log, and a follower leads none. */
  readonly role: "leader" | "follower" | "single";
  readonly state: "running" | "stopped";
}

export interface Cell {
  /** `ROLE/STATE/SCOPE/KIND/DAMAGE` */
  readonly name: string;
  readonly target: Target;
  readonly damage: DamageName;
}

/** The service manager restarts a node that exits, up to this many times. */
const RESTARTS_MAX = 2;

/** Transaction markers and high watermarks arrive within this time after a write. */
const SETTLE_MS = 50;

/** A probe retries for this long, which covers the loading of a coordinator. */
const RETRY_MS = 300;

/** A scrub pass starts and ends within this time. */
const SCRUB_MS = 1.5 * SCRUB_INTERVAL_MS;

const LOST_START = /^log has lost its first records.*"log":"(.+?)-0","offsets":"[^"]*?(\d+)"/;

export function topicOf({ target }: Cell): Topic | undefined {
  return TOPICS.find((topic) => topic === target.scope);
}

export function randomFor(seed: number, name: string): SeededRandom {
  return new SeededRandom(Math.imul(crc32c(new TextEncoder().encode(name)) + seed, 0x9e3779b1));
}

export class Trial {
  /** The first problem of each log. */
  readonly problems = new Map<LogName, string>();
  /** The topics for which a single node returned an error and named the damage. */
  readonly reported = new Set<Topic>();
  readonly changes = new Map<Cell, string>();
  private readonly written: Written;
  /** The victim's error lines and exit errors. */
  private readonly errors: string[] = [];
  /** The topics that have lost all their records, so that nothing is left to probe. */
  private readonly emptied = new Set<Topic>();
  private victim!: Machine;
  /** A copy of the victim's disk right after the damage. */
  private damaged: MemoryFiles | null = null;
  private restarts = 0;
  private phase = "before the damage";

  constructor(
    private readonly cluster: MatrixCluster,
    private readonly fixture: Fixture,
    private readonly placement: Placement,
    private readonly cells: readonly Cell[],
  ) {
    this.written = structuredClone(fixture.written);
    for (const machine of cluster.machines) {
      machine.logListeners.push((level, line) => this.observe(machine, level, line));
    }
  }

  private observe(machine: Machine, level: string, line: string): void {
    const isDamaged = machine === this.victim && this.changes.size > 0;
    if (isDamaged && level === "error") this.errors.push(line);
    const [, name, lastOffset] = LOST_START.exec(line) ?? [];
    if (isDamaged && name !== undefined) this.onLostStart(name as Topic, Number(lastOffset) + 1);
    if (isDamaged || !CORRUPTION_REPORT.test(line)) return;
    this.cluster.sim.fail(`intact node ${machine.id} reported corruption: ${line}`);
  }

  /** Only a single node may give up records, and only those of segments that have no byte left. */
  private onLostStart(topic: Topic, startOffset: number): void {
    const prefix = `${DATA_DIRECTORY}/${topic}-0/`;
    const firstLeft = this.damaged!.paths.find((path) =>
      path.startsWith(prefix) && path.endsWith(".log") &&
      this.damaged!.readFile(path).some((byte) => byte !== 0)
    );
    if (
      !this.cluster.isSingleNode || startOffset > parseInt(firstLeft?.slice(prefix.length) ?? "")
    ) {
      this.fail(topic, `the node gave up the offsets below ${startOffset}`);
    }
    this.reported.add(topic);
    const written = this.written.topics.get(topic);
    if (written !== undefined) written.startOffset = startOffset;
    if (firstLeft === undefined) this.emptied.add(topic);
  }

  /** Brings the victim into its role and state, and returns its disk. */
  async arrange(): Promise<DamagedDisk> {
    const { cluster, cluster: { machines, client, sim }, placement: { role, state } } = this;
    await cluster.start();
    const leader = cluster.activeController;
    const victim = this.victim = role === "follower" ? this.peerOf(leader) : leader;
    await this.elect(leader);
    // Until its first scrub, a node checks reads more closely than it does later.
    if (state === "running") await sim.sleep(SCRUB_MS);
    await writeRound(client, this.written);
    await sim.sleep(SETTLE_MS);
    // This read creates the cache files of tiered storage.
    await client.withRetries(probesOf(client, this.written, "tiered")[0]);
    if (state === "stopped") await this.stopVictim();
    const history = this.fixture.histories[machines.indexOf(victim)];
    return { disk: victim.disk, history };
  }

  /** Consecutive seeds cycle through a graceful shutdown, a kill, and a shutdown of all nodes. */
  private async stopVictim(): Promise<void> {
    const { victim, cluster: { sim, machines, isSingleNode } } = this;
    // A single node cannot tell damage after its recovery point from a torn write (ADR 6).
    if (isSingleNode || sim.seed % 3 === 1) return await victim.stop();
    if (sim.seed % 3 === 2) return victim.crash("killed");
    // The node that stops last remains the leader.
    const order = [victim, ...machines.filter((each) => each !== victim)];
    if (this.placement.role === "leader") order.reverse();
    for (const machine of order) await machine.stop();
  }

  private peerOf(machine: Machine): Machine {
    return this.cluster.machines.find((each) => each !== machine)!;
  }

  async run(disk: DamagedDisk): Promise<void> {
    const { cluster: { sim, machines, isSingleNode }, victim, cells } = this;
    for (const cell of cells) {
      const { target, damage, name } = cell;
      const change = DAMAGES[damage].inflict(target, disk, randomFor(sim.seed, name));
      this.changes.set(cell, `${target.path}: ${change}`);
      sim.log(`DAMAGE on node ${victim.id}: ${target.path}: ${change}`);
    }
    const damaged = this.damaged = disk.disk.copy();
    disk.disk.evict();
    victim.mayExit = cells.length > 0;
    for (const machine of machines) machine.isExpectedError = () => cells.length > 0;
    const check = () => isSingleNode ? this.checkSingleNode() : this.checkRepaired();
    this.enter("immediately");
    for (const machine of machines) machine.start();
    await this.startVictim();
    // Before the repair, clients may get errors, but no incorrect results. In half of the trials,
    // the scrubber must find the damage without a client's help.
    const variant = randomFor(sim.seed, `${cells[0]?.target.kind} ${cells[0]?.damage}`);
    if (variant.below(2) === 0) await this.probe(0);
    this.enter("after a scrub");
    await sim.sleep(SCRUB_MS);
    await check();
    // Caches and open descriptors can hide the damage, and a repair or a report must be durable.
    this.enter("after a restart");
    await victim.stop();
    await this.startVictim();
    if (isSingleNode) await sim.sleep(SCRUB_MS);
    await check();
    if (!isSingleNode) this.checkReplaced(damaged);
  }

  /** Covers the files whose format the matrix does not know: none may keep its damaged content. */
  private checkReplaced(damaged: MemoryFiles): void {
    const { disk } = this.victim;
    for (const { target: { path, isSet }, damage } of this.cells) {
      if (isSet || damage === "deleted" || !damaged.exists(path) || !disk.exists(path)) continue;
      if (path.endsWith(BALLAST_FILE) && damage !== "shortened") continue; // Only its size matters.
      const content = disk.readFile(path);
      if (damage === "eio" || !isSameBytes(content, damaged.readFile(path))) continue;
      throw new Error(`${path} still has the damaged content`);
    }
  }

  private enter(phase: string): void {
    this.phase = phase;
    this.cluster.sim.log(`PHASE: ${phase}`);
  }

  private fail(log: LogName, problem: string): void {
    this.cluster.sim.log(`PROBLEM: ${log}: ${problem}`);
    if (!this.problems.has(log)) this.problems.set(log, `${this.phase}: ${problem}`);
  }

  /** The topics without a problem so far. */
  private get topics(): Topic[] {
    return TOPICS.filter((topic) => !this.problems.has(topic));
  }

  private async startVictim(): Promise<void> {
    const { cluster, victim } = this;
    const [problem] = await cluster.poll(() => {
      this.supervise();
      return victim.isUp && victim.broker === null ? ["the node does not become ready"] : [];
    });
    if (problem !== undefined) throw new Error(`${this.phase}: ${problem}`);
  }

  /** Acts as the service manager. */
  private supervise(): void {
    const { victim, victim: { exitError }, cluster } = this;
    if (exitError !== null) {
      this.errors.push(exitError.message);
      if (this.cells.some((cell) => topicOf(cell) && cell.target.kind !== "directory")) {
        throw new Error(`${this.phase}: a partition's file stopped the node: ${exitError.message}`);
      }
      if (this.restarts++ >= RESTARTS_MAX) {
        if (cluster.isSingleNode) return;
        throw new Error(`${this.phase}: the node keeps exiting: ${exitError.message}`);
      }
    }
    victim.start();
  }

  private async elect(machine: Machine): Promise<void> {
    for (const topic of await this.cluster.elect(machine, this.topics)) {
      this.fail(topic, `node ${machine.id} does not become the leader`);
    }
  }

  /** Runs the probes of all topics. Returns the last error that a client got for each. */
  private async probe(retryMs?: number): Promise<Map<Topic, Error>> {
    const { client } = this.cluster;
    const errors = new Map<Topic, Error>();
    await Promise.all(
      this.topics.filter((topic) => !this.emptied.has(topic)).map(async (topic) => {
        const wasReported = this.reported.has(topic);
        for (const probe of probesOf(client, this.written, topic)) {
          try {
            await client.withRetries(probe, errors.has(topic) ? 0 : retryMs);
          } catch (error) {
            // The log start offset has advanced during this probe.
            if (this.reported.has(topic) !== wasReported) return;
            if (error instanceof WrongResultError) return this.fail(topic, error.message);
            if (!(error instanceof KafkaError || error instanceof ConnectionError)) throw error;
            errors.set(topic, error);
          }
        }
      }),
    );
    return errors;
  }

  private async checkRepaired(): Promise<void> {
    const { cluster, victim, written } = this;
    for (const [log, problem] of await cluster.poll(() => this.unrepaired())) {
      this.fail(log, `not repaired: ${problem}`);
    }
    await this.elect(victim);
    if (this.problems.size === 0) await writeRound(cluster.client, written);
    await cluster.sim.sleep(SETTLE_MS);
    for (const [topic, error] of await this.probe()) this.fail(topic, `clients get ${error}`);
  }

  private unrepaired(): [LogName, string][] {
    const { cluster, victim, written } = this;
    this.supervise();
    const logs: LogName[] = [...TOPICS, CLUSTER_METADATA_TOPIC];
    const unhealthy = healthProblems(cluster.machines).map((problem): [LogName, string] => [
      TOPICS.find((topic) => problem.includes(` ${topic}-0`)) ?? CLUSTER_METADATA_TOPIC,
      problem,
    ]).filter(([log]) => !this.problems.has(log));
    if (unhealthy.length > 0) return unhealthy;
    const [repaired, intact] = [victim, this.peerOf(victim)]
      .map(({ disk }) => ({ files: disk, path: DATA_DIRECTORY }));
    return logs.filter((log) => !this.problems.has(log)).flatMap((log): [LogName, string][] => {
      try {
        verifyReplica(log, repaired, intact, written);
        return [];
      } catch (error) {
        return [[log, (error as Error).message]];
      }
    });
  }

  private async checkSingleNode(): Promise<void> {
    await this.startVictim();
    const errors = await this.probe(RETRY_MS);
    await this.startVictim();
    for (const [topic, error] of errors) {
      if (this.isNamed(topic)) this.reported.add(topic);
      else this.fail(topic, `no error names the damage, but clients get ${error}`);
    }
  }

  /** Whether the node has named the damaged partition, or else the damaged file. */
  private isNamed(topic: Topic): boolean {
    const own = this.cells.filter(({ target }) => target.scope === topic);
    return (own.length > 0 ? own : this.cells).some(({ target }) => {
      const [name] = target.path.slice(DATA_DIRECTORY.length + 1).split("/");
      return this.errors.some((line) => line.includes(name));
    });
  }
}
