/** Injects random process, disk and network faults into a cluster. */
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import { SimulatedCluster } from "../clusters/simulated_cluster.ts";
import { CLIENT_PORT, CONTROLLER_PORT, type Machine } from "../core/machine.ts";
import { FIREWALL_ACTIONS, type Network } from "../core/network.ts";
import type { Simulation } from "../core/simulation.ts";
import { randomIoError } from "./io_errors.ts";
import { ReplicationFault } from "./replication_faults.ts";
import { SLOWNESS_KINDS, SlowNodeFault, type Traffic } from "./slow_node.ts";

/** The maximum durations of a short fault and of a long one. */
const SHORT_MS_MAX = 150;
const LONG_MS_MAX = 1500;

/** The longest outages of a node last this many times as long, so that it is bypassed or its session expires. */
const STRETCHED_MS_MIN = 1000;
const STRETCH_FACTOR = 4;

/** It exceeds the session timeout and a controller election. */
const FENCING_MS = 6000;

/** Some closed ports and slow connects outlast failure detection and a first connection attempt. */
const LINK_FAULTS_MS_MAX = [SHORT_MS_MAX, LONG_MS_MAX, 4000];

/** Roughly the traffic of one node with busy producers. */
const BUSY_TRAFFIC: Traffic = { inbound: 30_000, outbound: 30_000 };

/** The time that a node has to shut down without a quorum, and with one. */
const GRACE_MS = 2200;
const STOP_MS_MAX = 15_000;

/** A dedicated controller may have nothing to write, so a failed disk recovers after this long without a write. */
const IDLE_DISK_MS_MAX = 10_000;

/** The maximum number of disk writes that succeed before the process is killed at one. */
const DISK_WRITES_MAX = 100;
const STARTUP_DISK_WRITES_MAX = 40;

/** A kind that is listed twice is twice as likely. Each kind is a method of `FaultInjector`. */
export const DEFAULT_KINDS = [
  "kill",
  "kill",
  "killAll",
  "killAtDiskWrite",
  "losePower",
  "killAllAndLosePower",
  "leaveOneReplica",
  "wipe",
  "reassign",
  "failDisk",
  "slowDisk",
  "restart",
  "hang",
  "isolate",
  "blockLink",
  "breakConnections",
  "restartAll",
  "interruptStartup",
  "isolateController",
  "failIo",
  "closePort",
  "slowConnects",
] as const;

/** These kinds are only useful with busy producers. */
export const REPLICATION_KINDS = [
  "flapLeadership",
  "shrinkIsrToLeader",
  "loseIsrShrink",
  "slowNode",
] as const;

export type FaultKind =
  | typeof DEFAULT_KINDS[number]
  | typeof REPLICATION_KINDS[number]
  | "deposeLeader";

/** Returns the event that is counted whenever a fault of this kind takes effect. */
export const faultEvent = (kind: FaultKind): string => `fault: ${kind}`;

/** These faults cause elections, truncations and checkpoints, so an I/O fault has writes to hit. */
const CAUSES_OF_WRITES: readonly FaultKind[] = [
  "kill",
  "restart",
  "isolateController",
  "isolateController",
  "reassign",
];

/** An I/O fault that has not occurred after this many other faults is withdrawn. */
const CAUSES_MAX = 2;

/** A cluster of any shape. */
export interface FaultTarget {
  readonly sim: Simulation;
  readonly network: Network;
  /** The current nodes. The list may change during a fault. */
  readonly machines: readonly Machine[];
  readonly activeController: Machine | undefined;
  /** Whether a majority of the voters is running. */
  readonly hasQuorum: boolean;
  /** Whether any one node may lose records, because all of them are replicated. */
  readonly isHealthy: boolean;
}

/** A graceful shutdown may stall only without a quorum. A supervisor then kills the node. */
export async function stopOrKill(cluster: FaultTarget, machine: Machine): Promise<void> {
  const { sim } = cluster;
  const timers = [
    sim.clock.schedule(GRACE_MS, () => cluster.hasQuorum || machine.crash("killed")),
    sim.clock.schedule(STOP_MS_MAX, () => sim.fail(`node ${machine.id} did not shut down`)),
  ];
  await machine.stop();
  for (const timer of timers) timer.cancel();
}

/** Each fault method resolves when the fault has ended, with whether it took effect. */
export class FaultInjector {
  private readonly sim: Simulation;
  private readonly network: Network;
  private readonly machines: readonly Machine[];

  /** @param partitions The partitions whose replicas and leaders may be changed. */
  constructor(
    private readonly cluster: FaultTarget,
    private readonly partitions: readonly TopicPartition[],
    private readonly kinds: readonly FaultKind[] = DEFAULT_KINDS,
  ) {
    this.sim = cluster.sim;
    this.network = cluster.network;
    this.machines = cluster.machines;
  }

  /** Injects `count` faults. Most run one after another, and some overlap. */
  async run(count: number): Promise<void> {
    const { sim } = this;
    const faults: Promise<void>[] = [];
    for (let i = 0; i < count; i++) {
      // Time without faults is the least useful, so this gap is shorter than most faults.
      if (i > 0) await sim.sleep(sim.between(1, SHORT_MS_MAX * (sim.chance(70) ? 1 : 6)));
      const fault = sim.watch(this.inject(sim.pick(this.kinds)));
      faults.push(fault);
      await (sim.chance(70) ? fault : sim.sleep(sim.between(1, LONG_MS_MAX)));
    }
    await Promise.all(faults);
  }

  private async inject(kind: FaultKind): Promise<void> {
    if (await this[kind]()) this.sim.count(faultEvent(kind));
  }

  /** Sleeps for the random duration of a fault. */
  private hold(): Promise<void> {
    return this.sim.sleep(this.randomHoldMs());
  }

  private holdOutage(): Promise<void> {
    const holdMs = this.randomHoldMs();
    return this.sim.sleep(holdMs < STRETCHED_MS_MIN ? holdMs : STRETCH_FACTOR * holdMs);
  }

  private randomHoldMs(): number {
    const { sim } = this;
    return sim.between(1, sim.chance(70) ? SHORT_MS_MAX : LONG_MS_MAX);
  }

  /** The faults that move replicas and leaders assume that every node has a replica. */
  private get threeNodes(): SimulatedCluster {
    if (this.cluster instanceof SimulatedCluster) return this.cluster;
    throw new Error("faults that move replicas or leaders require a SimulatedCluster");
  }

  private get running(): Machine[] {
    return this.machines.filter(({ isUp }) => isUp);
  }

  private pickRunning(): Machine | null {
    const { running } = this;
    return running.length === 0 ? null : this.sim.pick(running);
  }

  /** Waits a limited time for every ISR to be complete. Returns whether it is. */
  private async awaitHealthy(): Promise<boolean> {
    const { sim } = this;
    const deadline = sim.nowMs + LONG_MS_MAX;
    while (!this.cluster.isHealthy && sim.nowMs < deadline) await sim.sleep(SHORT_MS_MAX / 10);
    return this.cluster.isHealthy;
  }

  private async kill(): Promise<boolean> {
    const machine = this.pickRunning();
    if (machine === null) return false;
    machine.crash("killed");
    await this.hold();
    machine.start();
    return true;
  }

  private async killAtDiskWrite(): Promise<boolean> {
    const machine = this.pickRunning();
    if (machine === null) return false;
    await machine.killAtDiskWrite(this.sim.between(0, DISK_WRITES_MAX), this.hold());
    if (machine.isUp) return false;
    machine.start();
    return true;
  }

  private async failDisk(): Promise<boolean> {
    const machine = this.pickRunning();
    if (machine === null) return false;
    await machine.failDisk(this.sim.sleep(IDLE_DISK_MS_MAX));
    const hasExited = machine.exitError !== null;
    await this.hold();
    machine.start();
    return hasExited;
  }

  private async slowDisk(): Promise<boolean> {
    const machine = this.pickRunning();
    await machine?.slowDisk(this.hold());
    return machine !== null;
  }

  /** Two nodes crash, and the only intact one is isolated. The others must wait for its return. */
  private async leaveOneReplica(): Promise<boolean> {
    const { sim, machines, network } = this;
    if (!await this.awaitHealthy()) return false;
    const survivor = sim.pick(machines);
    const [first, second] = machines.filter((machine) => machine !== survivor);
    first.crash("power lost");
    second.crash("killed");
    await this.hold();
    // Usually the survivor is isolated before the others can fetch the records that they lost.
    if (sim.chance(70)) network.isolated.add(survivor.id);
    for (const machine of [first, second]) machine.start();
    await this.hold();
    network.isolated.add(survivor.id);
    await (sim.chance(50) ? this.hold() : sim.sleep(FENCING_MS));
    this.heal();
    return true;
  }

  /** All shutdowns are unclean, so the controller cannot know which node has lost records. */
  private async killAllAndLosePower(): Promise<boolean> {
    return await this.awaitHealthy() && await this.killAll(this.sim.pick(this.machines));
  }

  private async killAll(losingPower?: Machine): Promise<boolean> {
    const { running } = this;
    for (const machine of running) machine.crash(machine === losingPower ? "power lost" : "killed");
    for (const machine of running) {
      await this.sim.sleep(this.sim.between(0, SHORT_MS_MAX));
      machine.start();
    }
    return running.length > 0;
  }

  /** Requires a healthy cluster, because records that every replica loses cannot be recovered. */
  private async losePower(): Promise<boolean> {
    if (!await this.awaitHealthy()) return false;
    const machine = this.sim.pick(this.machines);
    machine.crash("power lost");
    await this.hold();
    machine.start();
    return true;
  }

  /** Replaces the disk of one machine with an empty one. */
  private async wipe(): Promise<boolean> {
    if (!await this.awaitHealthy()) return false;
    const machine = this.sim.pick(this.machines);
    machine.crash("killed");
    machine.wipe();
    await this.hold();
    machine.start();
    return true;
  }

  /** Reassigns a partition, which may move its leader or a coordinator. */
  private async reassign(): Promise<boolean> {
    if (this.partitions.length === 0) return false;
    await this.threeNodes.reassigner.move(this.sim.pick(this.partitions), () => this.hold());
    return true;
  }

  private async restart(): Promise<boolean> {
    if (this.machines.some(({ broker }) => broker === null)) return false;
    const machine = this.sim.pick(this.machines);
    // A slow disk prolongs the shutdown, so metadata changes arrive during it.
    if (this.sim.chance(30)) this.sim.watch(machine.slowDisk(this.hold()));
    await stopOrKill(this.cluster, machine);
    await this.hold();
    machine.start();
    return true;
  }

  /** Stops all nodes, each gracefully or not, and starts them in another order. */
  private async restartAll(): Promise<boolean> {
    const { sim, machines } = this;
    await this.awaitHealthy();
    const gracefulPercent = sim.pick([50, 100, 100]);
    for (const machine of sim.shuffled(machines)) {
      if (sim.chance(gracefulPercent)) await stopOrKill(this.cluster, machine);
      else machine.crash("killed");
    }
    const wereAllDown = this.running.length === 0;
    for (const machine of sim.shuffled(machines)) {
      machine.start();
      await this.hold();
    }
    return wereAllDown;
  }

  /** Restarts a node, and stops it again at a random point of its startup. */
  private async interruptStartup(): Promise<boolean> {
    const { sim } = this;
    const machine = sim.pick(this.machines);
    if (sim.chance(50)) await stopOrKill(this.cluster, machine);
    machine.crash("killed");
    const started = machine.start().then(() => {});
    if (sim.chance(70)) {
      const until = Promise.race([started, sim.sleep(LONG_MS_MAX)]);
      await machine.killAtDiskWrite(sim.between(0, STARTUP_DISK_WRITES_MAX), until);
    } else {
      await sim.sleep(sim.between(0, SHORT_MS_MAX + machine.loadingMsMax));
      await machine.abortStartup();
    }
    const isInterrupted = !machine.isUp;
    await this.hold();
    machine.start();
    return isInterrupted;
  }

  /** The node must either keep working or exit. If it exits, a supervisor restarts it. */
  private async failIo(): Promise<boolean> {
    const { sim } = this;
    const machine = sim.pick(this.machines);
    if (sim.chance(20)) {
      machine.crash("killed");
      machine.start();
    }
    let hasExited = false;
    sim.watch(machine.exited.then(async (error) => {
      hasExited = true;
      if (error === null) return;
      await sim.sleep(sim.between(1, SHORT_MS_MAX));
      machine.start();
    }));
    const withdrawn = Promise.withResolvers<void>();
    const failure = randomIoError(sim);
    let hasFailed = false;
    const failing = machine.failIo((operation, path) => {
      const error = failure(operation, path);
      hasFailed ||= error !== null;
      return error;
    }, withdrawn.promise);
    for (let i = 0; i < CAUSES_MAX && !hasFailed && !hasExited; i++) {
      await this.inject(sim.pick(CAUSES_OF_WRITES));
      await this.hold();
    }
    withdrawn.resolve();
    await failing;
    return hasFailed;
  }

  /** Clients still reach the active controller. The other voters do not, and may elect another. */
  private async isolateController(): Promise<boolean> {
    const { sim, machines, cluster: { activeController: controller } } = this;
    if (controller === undefined) return false;
    for (const other of machines) this.blockBothWays(controller.id, other.id);
    await sim.sleep(sim.between(1, LONG_MS_MAX));
    if (sim.chance(30)) controller.crash("killed");
    this.heal();
    await this.hold();
    controller.start();
    return true;
  }

  private async hang(): Promise<boolean> {
    const machine = this.pickRunning();
    if (machine === null) return false;
    machine.hang();
    await this.holdOutage();
    machine.resume();
    return true;
  }

  /** Isolates a node from its peers, and sometimes from clients too. */
  private async isolate(): Promise<boolean> {
    const { id } = this.sim.pick(this.machines);
    for (const other of this.machines) this.blockBothWays(id, other.id);
    if (this.sim.chance(30)) this.network.isolated.add(id);
    await this.holdOutage();
    this.heal();
    return true;
  }

  private async blockLink(): Promise<boolean> {
    const from = this.sim.pick(this.machines);
    const to = this.sim.pick(this.machines);
    if (this.sim.chance(50)) this.blockBothWays(from.id, to.id);
    else this.blockOneWay(from.id, to.id);
    await this.hold();
    this.heal();
    return from !== to;
  }

  /** A node still reaches its peers, but one or all of them cannot reach one of its ports. */
  private async closePort(): Promise<boolean> {
    const { sim, network } = this;
    const [server, ...peers] = sim.shuffled(this.machines);
    const port = sim.chance(70) ? CLIENT_PORT : CONTROLLER_PORT;
    const action = sim.pick(FIREWALL_ACTIONS);
    for (const { id } of sim.chance(70) ? peers : [peers[0]]) {
      network.closePort(id, server.id, port, action);
    }
    await sim.sleep(sim.between(1, sim.pick(LINK_FAULTS_MS_MAX)));
    this.heal();
    return true;
  }

  /** One node or all of them connect slowly, and have to reopen some of their connections. */
  private async slowConnects(): Promise<boolean> {
    const { sim, network, machines } = this;
    const connectMs = sim.between(1, sim.pick(LINK_FAULTS_MS_MAX));
    for (const from of sim.chance(50) ? machines : [sim.pick(machines)]) {
      for (const to of machines.filter((each) => each !== from)) {
        network.delay(from.id, to.id, { connectMs });
        if (sim.chance(50)) network.resetConnections(from.id, to.id);
      }
    }
    await sim.sleep(connectMs);
    await this.hold();
    this.heal();
    return true;
  }

  /** One node has a slow or lossy link, a slow disk or a blocked port. */
  private async slowNode(): Promise<boolean> {
    const { sim, network } = this;
    const [machine, ...peers] = sim.shuffled(this.machines);
    const fault = new SlowNodeFault(
      network,
      sim.pick(SLOWNESS_KINDS),
      machine,
      peers,
      BUSY_TRAFFIC,
    );
    await fault.inject(sim.sleep(sim.between(1, sim.pick(LINK_FAULTS_MS_MAX))));
    return true;
  }

  private blockBothWays(a: number, b: number): void {
    this.blockOneWay(a, b);
    this.blockOneWay(b, a);
  }

  private blockOneWay(from: number, to: number): void {
    if (from === to) return;
    this.sim.log(`the link from node ${from} to node ${to} is blocked`);
    this.network.block(from, to);
  }

  private heal(): void {
    this.sim.log("the network heals");
    this.network.heal();
  }

  private async breakConnections(): Promise<boolean> {
    let broken = 0;
    for (let i = this.sim.between(1, 10); i > 0; i--) {
      if (this.network.breakOne()) broken++;
      await this.sim.sleep(this.sim.between(0, 20));
    }
    return broken > 0;
  }

  private flapLeadership(): Promise<boolean> {
    return new ReplicationFault(this.threeNodes, this.partitions).flapLeadership();
  }

  private deposeLeader(): Promise<boolean> {
    return new ReplicationFault(this.threeNodes, this.partitions).deposeLeader();
  }

  private async shrinkIsrToLeader(): Promise<boolean> {
    return await this.awaitHealthy() &&
      await new ReplicationFault(this.threeNodes, this.partitions).shrinkIsrToLeader();
  }

  private async loseIsrShrink(): Promise<boolean> {
    return await this.awaitHealthy() &&
      await new ReplicationFault(this.threeNodes, this.partitions).loseIsrShrink();
  }
}
