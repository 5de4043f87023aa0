/** The steps and the checks of a history in which one node is slow. */
import type { PartitionChange } from "../../checks/metadata_watcher.ts";
import type { PacedProducer } from "../../clients/paced_producer.ts";
import type { LeaderChangeCost } from "../../core/leader_change_cost.ts";
import type { Machine } from "../../core/machine.ts";
import type { Simulation } from "../../core/simulation.ts";
import { type NodeFault, SLOWNESS_KINDS, SlowNodeFault } from "../../faults/slow_node.ts";
import {
  boundChangeRates,
  boundLeaderMoves,
  checkEarlyShrinks,
  demotedBy,
  forbidFencing,
  LEADERSHIP_MOVED,
  SLOW_BROKER_DETECTED,
  slowBrokerReports,
  untilNoneIsNamed,
} from "./checks.ts";
import type { ClusterFactory, WatchedCluster } from "./cluster.ts";
import { KafkaFailovers } from "./kafka_failovers.ts";
import { type LayoutOptions, replicasOf, shrinkObstacle } from "./layout.ts";
import { evenLoad, evenTraffic, Load, type ProducerSpec } from "./load.ts";

export const EARLY_SHRINK = "slow nodes: early shrink";
export const EARLY_MOVE = "slow nodes: early move";
export const SLOW_NODE_REPORTED = "slow nodes: /health named the slow broker";
export const CRASH_AFTER_SHRINK = "slow nodes: crash after an early shrink";

const CRASH_DELAYS_MS_MAX = [0, 20, 500];

/** The time within which a recovered node rejoins an ISR that needs it. It is below any probation. */
const REJOIN_MS_MAX = 7000;

/**
 * After these times, `replica.lag.time.max.ms` and `takhin.log.dir.io.timeout.ms` may shrink an ISR
 * to any size. They allow for clock drift, and for a follower's last fetch before the fault.
 */
const LAG_TIMEOUT_MS = 28_000;
const IO_TIMEOUT_MS = 14_000;

/** A slow broker returns after this time, which doubles at each relapse. */
const PROBATION_MS_MIN = 10_000;
const PROBATION_MS_MAX = 300_000;

/** The time for retransmissions, reconnects and catching up. */
const CATCH_UP_MS_MAX = 15_000;

/** Returns the longest probation of a broker that has been named this often. */
export function probationMs(detections: number): number {
  const relapses = Math.max(0, detections - 1);
  return Math.min(PROBATION_MS_MIN * 2 ** relapses, PROBATION_MS_MAX);
}

export function randomNode(cluster: WatchedCluster): Machine {
  const { sim, layout } = cluster;
  return sim.chance(35) ? cluster.controller : cluster.node(sim.pick(layout.brokerIds));
}

/** Consecutive seeds cycle through the kinds. The seed also picks the node. */
export function randomFault(cluster: WatchedCluster): SlowNodeFault {
  const { sim, network, machines, layout } = cluster;
  const kind = SLOWNESS_KINDS[sim.seed % SLOWNESS_KINDS.length];
  const machine = randomNode(cluster);
  const peers = machines.filter((each) => each !== machine);
  sim.count(`slow nodes: ${kind}`);
  return new SlowNodeFault(network, kind, machine, peers, evenTraffic(layout));
}

export interface HistoryOptions {
  readonly layout?: LayoutOptions;
  readonly config?: Readonly<Record<string, string>>;
  /** If it is set, the latency of writes has no bound. */
  readonly leaderChangeCost?: LeaderChangeCost | null;
  /** Returns the producers that run in addition to `evenLoad`. */
  readonly extraLoad?: (cluster: WatchedCluster) => ProducerSpec[];
  /** The default is `randomFault`. */
  readonly createFault?: (cluster: WatchedCluster) => NodeFault;
}

export class SlowNodeHistory {
  private readonly sim: Simulation;
  readonly fault: NodeFault;
  private readonly failovers: KafkaFailovers;
  private stoppedId: number | null = null;
  private hasStoppedController = false;
  private detections = 0;
  private crashedId: number | null = null;
  /** Each period of slowness, stop and crash is one fault. */
  private faultCount = 0;
  /** Whether a fault has lasted for long enough that a timeout may change ISRs and leaders. */
  private hasTimedOut = false;

  private constructor(
    readonly cluster: WatchedCluster,
    private readonly load: Load,
    { createFault = randomFault, leaderChangeCost = null }: HistoryOptions,
  ) {
    this.sim = cluster.sim;
    this.fault = createFault(cluster);
    this.failovers = new KafkaFailovers(cluster);
    checkEarlyShrinks(cluster, () => !this.hasTimedOut);
    boundChangeRates(cluster);
    boundLeaderMoves(cluster, () => this.faultCount);
    forbidFencing(
      cluster,
      (id) => [this.fault.machine.id, this.stoppedId, this.crashedId].includes(id),
    );
    if (leaderChangeCost === null) {
      load.boundLatency((producer) => this.crashedId === null && this.canAvoidSlowNode(producer));
    }
    this.observe();
  }

  static async start(
    sim: Simulation,
    createCluster: ClusterFactory,
    options: HistoryOptions = {},
  ): Promise<SlowNodeHistory> {
    const { hasAcksOneTopic = sim.chance(30) } = options.layout ?? {};
    // A preferred election returns leaderships to a flapping node, but may lose acks=1 records.
    const rebalanceSeconds = hasAcksOneTopic ? "300" : sim.pick(["300", "5"]);
    const cluster = createCluster({ ...options.layout, hasAcksOneTopic }, {
      "leader.imbalance.check.interval.seconds": rebalanceSeconds,
      ...options.config,
    });
    for (const broker of cluster.brokers) {
      broker.leaderChangeCost = options.leaderChangeCost ?? null;
    }
    await cluster.start();
    const producers = [...evenLoad(cluster.layout), ...options.extraLoad?.(cluster) ?? []];
    return new SlowNodeHistory(cluster, await Load.start(cluster, producers), options);
  }

  private observe(): void {
    const { sim, cluster, cluster: { watcher }, fault: { machine: { id: slowId } } } = this;
    cluster.onLogLine(SLOW_BROKER_DETECTED, (line) => {
      this.detections++;
      const isSlowNode = line.includes(`"broker":${slowId},`);
      sim.count(`slow nodes: ${isSlowNode ? "the slow" : "a healthy"} broker was named`);
    });
    cluster.onLogLine(LEADERSHIP_MOVED, () => sim.count(EARLY_MOVE));
    watcher.changeListeners.push((change) => {
      if (this.isEarlyShrink(change)) sim.count(EARLY_SHRINK);
    });
  }

  private isEarlyShrink(change: PartitionChange): boolean {
    return !this.hasTimedOut && demotedBy(change).length > 0;
  }

  /** Whether the partition does not need the slow node, as a leader or in its ISR. */
  private canAvoidSlowNode({ topicPartition, options: { acks } }: PacedProducer): boolean {
    const { cluster, cluster: { layout }, fault: { machine: { id } } } = this;
    const topic = cluster.topic(topicPartition.topic);
    const replicas = replicasOf(layout, topic, topicPartition.partition)
      .filter((replica) => replica !== this.stoppedId);
    if (acks === "1") return replicas[0] !== id;
    if (!replicas.includes(id)) return replicas.length >= topic.minIsr;
    if (replicas[0] === id && this.mayKeepLeaderships) return false;
    return this.hasHealthyQuorum && shrinkObstacle(layout, topic, replicas, [id]) === null;
  }

  /** Whether the controller lacks the reports that justify a move, as `docs/reference/limits.md` states. */
  private get mayKeepLeaderships(): boolean {
    const { fault, cluster: { layout } } = this;
    // A paused leader cannot redirect its producers.
    if (fault.kind === "pause") return true;
    // A voter reaches a new controller only after it has stored the new epoch.
    const isVoter = layout.voterIds.includes(fault.machine.id);
    if (fault.isDiskFault) return isVoter && this.hasStoppedController;
    // A leader does not see its producers wait, and a single late link may be either end's fault.
    return fault.kind === "slowInbound" && this.followedLeaders.size < 2;
  }

  /** The other brokers whose acks=all writes the slow node replicates. */
  private get followedLeaders(): Set<number> {
    const { cluster: { layout, watcher }, fault: { machine: { id } } } = this;
    const partitions = layout.topics.filter(({ acks }) => acks === "all").flatMap((topic) =>
      watcher.image.topicsByName.get(topic.name)!.partitions
        .filter(({ replicas }) =>
          replicas.filter((each) => each !== this.stoppedId).length >= topic.minIsr
        )
    );
    const followed = partitions.filter(({ leader, replicas }) =>
      leader !== id && replicas.includes(id)
    );
    return new Set(followed.map(({ leader }) => leader));
  }

  /** Whether the controller can commit a change without the slow node. */
  private get hasHealthyQuorum(): boolean {
    const { voterIds } = this.cluster.layout;
    const healthy = voterIds.filter((id) => id !== this.fault.machine.id && id !== this.stoppedId);
    return healthy.length > voterIds.length / 2;
  }

  /** Applies the fault until `until` resolves. */
  async inject(until: Promise<unknown>): Promise<void> {
    const { sim, fault } = this;
    const timeoutMs = fault.isDiskFault ? IO_TIMEOUT_MS : LAG_TIMEOUT_MS;
    const timer = sim.clock.schedule(timeoutMs, () => this.hasTimedOut = true);
    this.faultCount++;
    if (fault.kind === "kill") this.failovers.onFailed(fault.machine.id);
    await fault.inject(until.then(() => {}));
    timer.cancel();
    const reports = slowBrokerReports(this.cluster);
    if (reports.some(({ slowId }) => slowId === fault.machine.id)) sim.count(SLOW_NODE_REPORTED);
  }

  /** Shuts a healthy broker down gracefully, and returns it. */
  async stopOtherBroker(): Promise<Machine> {
    const { sim, cluster, fault } = this;
    const machine = sim.pick(cluster.brokers.filter((each) => each !== fault.machine));
    this.stoppedId = machine.id;
    this.faultCount++;
    this.hasStoppedController = machine === cluster.controller;
    await cluster.within(`node ${machine.id} shuts down`, machine.stop());
    this.failovers.onFailed(machine.id);
    return machine;
  }

  /**
   * Crashes a member of the first ISR that shrinks early, and returns it. Returns null if no ISR
   * shrinks before `until` resolves.
   */
  async crashAfterEarlyShrink(until: Promise<void>): Promise<Machine | null> {
    const { sim, cluster } = this;
    const shrunk = new Promise<PartitionChange>((resolve) =>
      cluster.watcher.changeListeners.push((each) => {
        if (this.isEarlyShrink(each)) resolve(each);
      })
    );
    const change = await Promise.race([shrunk, until.then(() => null)]);
    if (change === null) return null;
    await sim.sleep(sim.between(0, sim.pick(CRASH_DELAYS_MS_MAX)));
    const victim = cluster.node(sim.pick(change.after.isr));
    this.crashedId = victim.id;
    this.faultCount++;
    victim.crash(sim.chance(70) && !this.isLastReplica(victim) ? "power lost" : "killed");
    this.failovers.onFailed(victim.id);
    sim.count(CRASH_AFTER_SHRINK);
    return victim;
  }

  /** Waits until every ISR has replaced the crashed broker, as far as its minimum requires. */
  untilIsrsRecoverFrom(crashed: Machine): Promise<void> {
    const { cluster } = this;
    const problems = () =>
      cluster.layout.topics.flatMap(({ name, minIsr }) =>
        cluster.watcher.image.topicsByName.get(name)!.partitions.flatMap((partition, index) => {
          const { isr, elr, replicas } = partition;
          const isAlive = (id: number) => id !== crashed.id;
          // A partition whose only complete replica has crashed must wait for it.
          if (![...isr, ...elr].some(isAlive)) return [];
          const sizeMin = Math.min(minIsr, replicas.filter(isAlive).length);
          return isr.filter(isAlive).length < sizeMin ? [`${name}-${index} has ISR [${isr}]`] : [];
        })
      );
    return cluster.until("the slow broker rejoins the ISRs that need it", problems, REJOIN_MS_MAX);
  }

  /** With `min.insync.replicas=1`, fencing can leave the only copy of a record in one page cache. */
  private isLastReplica({ id }: Machine): boolean {
    return [...this.cluster.watcher.image.topicsByName.values()].some(({ partitions }) =>
      partitions.some(({ isr, elr }) => [...isr, ...elr].every((each) => each === id))
    );
  }

  /** Waits for the recovery, with or without load, and checks the records. */
  async finish(): Promise<void> {
    const { sim, cluster, load } = this;
    if (sim.chance(60)) await load.stop();
    const deadlineMs = sim.nowMs + probationMs(this.detections) + CATCH_UP_MS_MAX;
    await cluster.untilIsrsAreFull(deadlineMs - sim.nowMs);
    await untilNoneIsNamed(cluster, deadlineMs);
    await load.stop();
    await load.verify((record) => this.failovers.mayLose(record));
  }
}
