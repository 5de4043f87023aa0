/** The faults of an agreement history. Each ends with all nodes started, but not necessarily caught up. */
import type { MemoryFiles } from "../../../../lib/testing/memory_files.ts";
import { CLIENT_PORT, type Machine } from "../../core/machine.ts";
import type { Simulation } from "../../core/simulation.ts";
import type { AgreementCluster } from "./cluster.ts";
import type { Model } from "./model.ts";
import { DELETE_RETENTION_MS, TOPICS } from "./variant.ts";
import type { Workload } from "./workload.ts";

export const FAULT_KINDS = ["kill", "powerFailure", "absence", "rollback", "replacedDisk"] as const;
export type FaultKind = typeof FAULT_KINDS[number];

const ABSENCE_MS_MIN = 2 * DELETE_RETENTION_MS;
const ABSENCE_MS_MAX = 12 * DELETE_RETENTION_MS;
const RESTART_MS_MAX = 300;
const REPEATS_MAX = 4;
const REPEAT_INTERVAL_MS_MAX = 800;

/** A stall can include a segment roll. */
const FSYNC_STALL_MS_MAX = 500;

const CATCH_UP_STALLS_MAX = 14;
const CATCH_UP_STALL_MS_MAX = 250;

/** Long enough for a retransmission and a few fetches. */
const CATCH_UP_BURST_MS = 25;

interface Snapshot {
  readonly disk: MemoryFiles;
  readonly atMs: number;
}

export class Faults {
  private readonly sim: Simulation;
  private readonly snapshots = new Map<Machine, Snapshot>();

  constructor(
    private readonly cluster: AgreementCluster,
    private readonly model: Model,
    private readonly workload: Workload,
    private readonly kinds: readonly FaultKind[],
  ) {
    this.sim = cluster.sim;
  }

  async injectOne(): Promise<void> {
    const { sim, cluster: { machines } } = this;
    // A single node with an empty disk is a new cluster.
    const kinds = this.kinds.filter((kind) => kind !== "replacedDisk" || machines.length > 1);
    if (kinds.length === 0) return;
    if (sim.chance(30)) await this.takeSnapshot(sim.pick(machines));
    const kind = kinds.includes("powerFailure") && sim.chance(25)
      ? "powerFailure"
      : sim.pick(kinds);
    sim.log(`fault: ${kind}`);
    sim.count(`fault: ${kind}`);
    await this[kind](sim.pick(machines));
    // The next failure can interrupt the recovery, or undo its repairs.
    for (let n = 0; kind === "powerFailure" && n < REPEATS_MAX && sim.chance(50); n++) {
      await sim.sleep(sim.between(0, REPEAT_INTERVAL_MS_MAX));
      sim.count("repeated power failure");
      await this.powerFailure();
    }
  }

  private async kill(machine: Machine): Promise<void> {
    const victims = this.sim.chance(30) ? this.running : [machine];
    for (const victim of victims) victim.crash("killed");
    this.workload.disrupt(20);
    await this.restart(victims);
  }

  /** Each file keeps its fsynced bytes and an independent prefix of the rest. */
  private async powerFailure(): Promise<void> {
    const { sim, model, running, cluster: { machines } } = this;
    if (sim.chance(70)) {
      sim.log("all page caches are written back");
      model.onWriteback();
      await Promise.all(machines.map(({ disk }) => disk.syncDisk("/")));
      await sim.sleep(sim.between(0, sim.pick([100, 500, 1500])));
    }
    if (sim.chance(40)) {
      // Otherwise, an fsync is so fast that a response which does not wait for it goes unnoticed.
      for (const { disk } of running) disk.diskDelay = new Promise(() => {});
      sim.log("all fsyncs stall");
      await sim.sleep(sim.between(0, FSYNC_STALL_MS_MAX));
    }
    model.onPowerFailure();
    for (const machine of machines) {
      if (machine.isUp) machine.crash("power lost");
      else machine.dropUnsyncedWrites();
    }
    this.workload.disrupt(40);
    await this.restart(running);
  }

  private async absence(machine: Machine): Promise<void> {
    const { sim, cluster: { network } } = this;
    if (sim.chance(20)) {
      sim.log(`node ${machine.id} is isolated`);
      network.isolated.add(machine.address);
    } else await this.stopOrKill(machine);
    if (!machine.isUp && sim.chance(30)) await this.takeSnapshot(machine);
    await this.outlastRetention();
    if (sim.chance(30)) await this.interfere(machine);
    network.heal();
    await this.catchUp(machine);
  }

  private async rollback(machine: Machine): Promise<void> {
    const { sim, cluster } = this;
    if (!this.snapshots.has(machine)) await this.takeSnapshot(machine);
    await this.outlastRetention();
    await this.loseDisk(machine, () => {
      const { disk, atMs } = this.snapshots.get(machine)!;
      sim.log(`node ${machine.id} is rolled back to its snapshot of ${atMs}`);
      machine.disk = disk.copy();
      if (cluster.machines.length > 1) return;
      this.model.onRollback(atMs);
      // No node remembers the later producer IDs and epochs, so a restore includes the applications.
      this.workload.disrupt(100);
    });
    if (cluster.machines.length === 1) cluster.clients.forEach((client) => client.resetEpochs());
  }

  private replacedDisk(machine: Machine): Promise<void> {
    return this.loseDisk(machine, () => machine.wipe());
  }

  /** Replication tolerates the loss of one disk at a time, so the cluster is healthy before and after. */
  private async loseDisk(machine: Machine, replace: () => void): Promise<void> {
    await this.cluster.untilHealthy();
    await this.stopOrKill(machine);
    replace();
    await this.sim.sleep(this.sim.between(1, RESTART_MS_MAX));
    await this.catchUp(machine);
    await this.cluster.untilHealthy();
  }

  /** Starts a node, which may fetch one batch at a time over a link that stalls. */
  private async catchUp(machine: Machine): Promise<void> {
    const { sim, cluster: { network, machines } } = this;
    const isSlow = machines.length > 1 && sim.chance(60);
    machine.config["replica.fetch.max.bytes"] = isSlow ? "1" : null;
    await Promise.race([machine.start(), sim.sleep(ABSENCE_MS_MAX)]);
    if (!isSlow) return;
    sim.log(`node ${machine.id} catches up slowly`);
    sim.count("slow catch-up");
    for (let stalls = sim.between(1, CATCH_UP_STALLS_MAX); stalls > 0; stalls--) {
      for (const peer of this.peersOf(machine)) {
        network.block(peer.address, machine.address, CLIENT_PORT);
      }
      await sim.sleep(sim.between(0, CATCH_UP_STALL_MS_MAX));
      if (sim.chance(25)) await this.interfere(machine);
      network.heal();
      await sim.sleep(CATCH_UP_BURST_MS);
    }
  }

  /** Changes leaders or crashes nodes while one node lags. */
  private async interfere(lagging: Machine): Promise<void> {
    const { sim, cluster, kinds } = this;
    const peers = this.peersOf(lagging);
    if (peers.length === 0) return;
    if (kinds.includes("powerFailure") && sim.chance(20)) return await this.powerFailure();
    if (kinds.includes("kill") && sim.chance(30)) return await this.kill(sim.pick(this.running));
    sim.count("leader change while a node lags");
    await cluster.requestElection(sim.pick(peers), TOPICS.filter(() => sim.chance(70)));
  }

  private get running(): Machine[] {
    return this.cluster.machines.filter(({ isUp }) => isUp);
  }

  private peersOf(machine: Machine): Machine[] {
    return this.cluster.machines.filter((each) => each !== machine);
  }

  /** Like a snapshot of a frozen file system, it includes the page cache. */
  private async takeSnapshot(machine: Machine): Promise<void> {
    const disk = machine.disk.copy();
    this.snapshots.set(machine, { disk, atMs: this.sim.nowMs });
    await disk.syncDisk("/");
  }

  private outlastRetention(): Promise<void> {
    return this.sim.sleep(this.sim.between(ABSENCE_MS_MIN, ABSENCE_MS_MAX));
  }

  private async stopOrKill(machine: Machine): Promise<void> {
    if (this.sim.chance(50)) await machine.stop();
    machine.crash("killed");
  }

  private async restart(machines: readonly Machine[]): Promise<void> {
    await Promise.all(machines.map(async (machine) => {
      await this.sim.sleep(this.sim.between(1, RESTART_MS_MAX));
      machine.start();
    }));
  }
}
