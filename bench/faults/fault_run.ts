/** Applies a schedule of faults to one cluster under load. */
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { sleep } from "../../tests/support/sleep.ts";
import { addTopics } from "../../tests/support/topics.ts";
import type { Configs } from "../brokers/broker.ts";
import type { ClientPrograms } from "./client_programs.ts";
import { activeControllerOf, findProblem } from "./cluster_state.ts";
import { BLOCKED_PEERS, FAULTS, NETWORK_FAULTS } from "./fault_kinds.ts";
import { type FaultyCluster, POLL_INTERVAL_MS } from "./faulty_cluster.ts";
import type { FaultyNode } from "./faulty_node.ts";
import { type ClientRecords, OnePartitionClients } from "./one_partition_clients.ts";
import { PacedLoad } from "./paced_load.ts";
import { describeWrites, type Log } from "./progress.ts";
import type { Role, Schedule, ScheduledFault } from "./schedule.ts";
import {
  DEFAULT_TIMEOUT_WORKLOADS,
  MAIN_WORKLOADS,
  namesOf,
  TOPIC_NAMES,
  TOPICS,
  topicsOf,
  type Workload,
} from "./topics.ts";
import { type Period, slowestOf } from "./write_log.ts";

/** The unmeasured load before the first fault, during which the JVM compiles the write path. */
const WARMUP_MS = 10_000;

/** The limits on one wait for recovery, and on all of them, in case a cluster never recovers. */
const RECOVERY_MS_MAX = 120_000;
const RECOVERY_TOTAL_MS_MAX = 300_000;

export interface AppliedFault extends ScheduledFault {
  /** The writes that are due in this period count, and are attributed to the fault. */
  readonly period: Period;
  /** The time after the period until the cluster had recovered. Its writes do not count. */
  readonly wait: Period;
  /** False if it affected no packet or call, or if the cluster had not recovered before it. */
  readonly hadEffect: boolean;
  /** Empty unless the fault isolates the node from its peers. */
  readonly onePartition: readonly ClientRecords[];
}

export interface ClientSetup {
  readonly programs: ClientPrograms;
  /** Additional librdkafka configs for the producers of `MAIN_WORKLOADS`. */
  readonly mainConfigs: Configs;
  /** Receives the clients' logs. */
  readonly directory: string;
}

export class FaultRun implements AsyncDisposable {
  readonly mainLoads: PacedLoad[] = [];
  readonly defaultTimeoutLoads: PacedLoad[] = [];
  readonly applied: AppliedFault[] = [];
  /** How often a node was restarted because the cluster did not recover. */
  forcedRestarts = 0;
  /** The node whose last fault is the oldest is first. */
  private nodesByLastFault: readonly FaultyNode[];
  private isRecovered = true;
  private readonly log: Log;

  constructor(readonly cluster: FaultyCluster, private readonly clients: ClientSetup) {
    this.nodesByLastFault = cluster.nodes;
    this.log = cluster.log;
  }

  /** The producers that run during all faults. */
  get loads(): PacedLoad[] {
    return [...this.mainLoads, ...this.defaultTimeoutLoads];
  }

  /** Starts the nodes and the producers. Throws `ProgramError`. */
  async start(): Promise<void> {
    const { cluster } = this;
    await cluster.requireStartup(() => findProblem(cluster, []));
    using client = cluster.createClient();
    await addTopics(client, TOPICS);
    await cluster.requireStartup(() => findProblem(cluster, TOPIC_NAMES));
    for (const workload of MAIN_WORKLOADS) {
      this.mainLoads.push(this.startLoad(workload, this.clients.mainConfigs));
    }
    for (const workload of DEFAULT_TIMEOUT_WORKLOADS) {
      this.defaultTimeoutLoads.push(this.startLoad(workload));
    }
    for (const load of this.loads) await load.untilWriting();
    await sleep(WARMUP_MS);
    await cluster.requireStartup(() => findProblem(cluster, TOPIC_NAMES));
  }

  private startLoad(workload: Workload, configs?: Configs): PacedLoad {
    const { cluster: { bootstrapServers }, clients: { programs, directory } } = this;
    const command = programs.producers[workload.client];
    return new PacedLoad({ command, configs, bootstrapServers, workload, directory });
  }

  /** Applies all faults, and then stops the producers. */
  async applyAll({ faults, periodMs }: Schedule): Promise<void> {
    for (const [i, fault] of faults.entries()) {
      const node = await this.selectNode(fault.role);
      await using clients = fault.kind === BLOCKED_PEERS ? this.startClientsOf(node) : null;
      await clients?.warmUp();
      this.log(
        `fault ${i + 1} of ${faults.length}: ${fault.kind} on node ${node.id} (${fault.role})`,
      );
      this.applied.push(await this.runPeriod(fault, node, periodMs, clients));
    }
    await Promise.all(this.loads.map((load) => load.stop()));
  }

  private startClientsOf({ id: leaderId }: FaultyNode): OnePartitionClients {
    const { cluster: { bootstrapServers }, clients: { programs, directory } } = this;
    const [source] = this.mainLoads;
    return new OnePartitionClients({ programs, bootstrapServers, leaderId, source, directory });
  }

  private async runPeriod(
    fault: ScheduledFault,
    node: FaultyNode,
    periodMs: number,
    clients: OnePartitionClients | null,
  ): Promise<AppliedFault> {
    const startMs = Date.now();
    const period = { startMs, endMs: startMs + periodMs };
    const hadEffect = await this.apply(fault, node, periodMs / 2);
    while (Date.now() < period.endMs) {
      this.cluster.restartNodes();
      await sleep(Math.min(POLL_INTERVAL_MS, period.endMs - Date.now()));
    }
    // The second half of the period gives these clients the time to complete their records.
    const onePartition = clients?.dueIn({ startMs, endMs: startMs + periodMs / 2 }) ?? [];
    const wait = await this.waitForRecovery(period, node);
    for (const load of this.loads) {
      load.requireRunning();
      this.log(`  ${describeWrites(load, period)}`);
    }
    for (const { label, records } of onePartition) {
      this.log(`  ${label}: longest delay ${Math.round(slowestOf(records).latencyMs)} ms`);
    }
    return { ...fault, period, wait, hadEffect, onePartition };
  }

  private async selectNode(role: Role): Promise<FaultyNode> {
    const controllerId = await activeControllerOf(this.cluster);
    if (controllerId === null) {
      this.log("the cluster has no active controller");
      this.isRecovered = false;
    }
    const hasRole = ({ id }: FaultyNode): boolean =>
      (id === controllerId) === (role === "active controller");
    const node = this.nodesByLastFault.find(hasRole) ?? this.nodesByLastFault[0];
    this.nodesByLastFault = [...this.nodesByLastFault.filter((each) => each !== node), node];
    return node;
  }

  /** Injects a fault and undoes it after `durationMs`. Returns whether it had an effect. */
  private async apply(
    { kind, seed }: ScheduledFault,
    node: FaultyNode,
    durationMs: number,
  ): Promise<boolean> {
    const { network, nodes } = this.cluster;
    const peers = nodes.filter((each) => each !== node);
    const random = new SeededRandom(seed);
    const topics = namesOf(topicsOf(MAIN_WORKLOADS));
    const details = await FAULTS[kind]({ node, peers, network, topics, random });
    if (details !== undefined) this.log(`  ${details}`);
    await sleep(durationMs);
    const isMissed = kind in NETWORK_FAULTS
      ? await network.affectedPackets() === 0
      : node.hasMissedFault;
    await this.cluster.heal();
    this.log(isMissed ? "  fault ended; it affected no packet or call" : "  fault ended");
    return this.isRecovered && !isMissed;
  }

  /**
   * Waits for full ISRs, preferred leaders, and the outcomes of the period's writes. If that times
   * out, it restarts the faulty node, as an operator would, and waits once more.
   */
  private async waitForRecovery(period: Period, node: FaultyNode): Promise<Period> {
    const check = async (): Promise<string | null> => {
      const problem = await findProblem(this.cluster, TOPIC_NAMES);
      const isPending = this.loads.some((load) => load.hasPendingWrites(period));
      return problem ?? (isPending ? "writes are pending" : null);
    };
    const deadlineMs = period.endMs + RECOVERY_TOTAL_MS_MAX - this.waitedMs;
    const timeoutMs = (): number => Math.min(RECOVERY_MS_MAX, deadlineMs - Date.now());
    let problem = await this.cluster.untilResolved(check, timeoutMs());
    if (problem !== null && timeoutMs() > 0) {
      this.log(`  restarting node ${node.id}, because ${problem}`);
      this.forcedRestarts++;
      await node.kill();
      problem = await this.cluster.untilResolved(check, timeoutMs());
    }
    const wait = { startMs: period.endMs, endMs: Date.now() };
    const seconds = Math.round((wait.endMs - wait.startMs) / 1000);
    this.isRecovered = problem === null;
    if (problem !== null) this.log(`  not recovered after a further ${seconds} s: ${problem}`);
    else if (seconds > 0) this.log(`  recovered after a further ${seconds} s`);
    return wait;
  }

  /** The total time that the run has waited for recovery between periods. */
  get waitedMs(): number {
    return this.applied.reduce((total, { wait }) => total + wait.endMs - wait.startMs, 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const load of this.loads) await load[Symbol.asyncDispose]();
  }
}
