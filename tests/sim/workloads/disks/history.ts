/**
 * Disks fill up or stall while clients write. No node may exit or log an error, reads, offset commits
 * and admin requests must keep working, and writes must resume without a restart.
 */
import { DEMOTION_KEY } from "../../../../cluster/slow_broker/rules.ts";
import { DiskCapacity } from "../../../../lib/testing/disk_capacity.ts";
import { FileSystemError } from "../../../../lib/testing/memory_files.ts";
import { BALLAST_FILE } from "../../../../storage/space/ballast.ts";
import type { Disk } from "../../../../storage/space/disks.ts";
import type { PreparedCluster } from "../../clusters/prepared_cluster.ts";
import { SimulatedCluster } from "../../clusters/simulated_cluster.ts";
import { internalsOf } from "../../core/internals.ts";
import type { Machine } from "../../core/machine.ts";
import { runHistory, Simulation } from "../../core/simulation.ts";
import { DiskWorkload } from "./workload.ts";

const DIRECTORY = "/data";
const DISK_BYTES = 4 * 1024 * 1024;
const BATCH_BYTES = [20_000, 50_000] as const;
/** Deleting this many batches frees enough for the reserve and the ballast. */
const INITIAL_BATCHES = 24;
const IO_TIMEOUT_MS = 1500;
const HISTORY_MS_MAX = 200_000;

const CONFIG = {
  "replica.lag.time.max.ms": "30000",
  "log.retention.ms": "-1",
  "takhin.log.dir.io.timeout.ms": `${IO_TIMEOUT_MS}`,
};

export const DISK_FAULTS = [
  "producersFillAll",
  "producersFillOne",
  "othersFillAll",
  "othersFillOne",
  "startWithoutBallast",
  "deleteWhileDown",
  "stallOne",
  "stallAll",
  "blockMetadata",
] as const;

function diskOf({ broker }: Machine): Disk {
  return internalsOf(broker!).logs.io.disks!.all[0];
}

class DiskHistory {
  private readonly sim: Simulation;
  private readonly machines: readonly Machine[];
  private readonly workload: DiskWorkload;
  private readonly capacities = new Map<Machine, DiskCapacity>();
  /** The topic that fills the disks in the current round. */
  private bulk = "";

  constructor(private readonly cluster: SimulatedCluster) {
    this.sim = cluster.sim;
    this.machines = cluster.machines;
    for (const machine of this.machines) {
      this.capacities.set(machine, new DiskCapacity(DIRECTORY, DISK_BYTES));
      machine.disk.mount(this.capacities.get(machine)!);
    }
    // Demotion usually acts before the disk's timeout, so every other pass over the faults runs without it.
    const pass = Math.floor((this.sim.seed - 1) / DISK_FAULTS.length);
    cluster.start({ ...CONFIG, [DEMOTION_KEY]: String(pass % 2 === 1) }, 0);
    this.workload = new DiskWorkload(cluster);
  }

  async run(rounds: number): Promise<void> {
    const { cluster, sim, workload } = this;
    await cluster.untilHealthy();
    for (let round = 0; round < rounds; round++) {
      // Consecutive seeds start with different faults, so a few histories cover all of them.
      const fault = round === 0
        ? DISK_FAULTS[(sim.seed - 1) % DISK_FAULTS.length]
        : sim.pick(DISK_FAULTS);
      await workload.createTopic(this.bulk = `bulk${round}`);
      for (let batch = 0; batch < INITIAL_BATCHES; batch++) {
        await workload.require(
          "a batch is accepted",
          () => workload.produce(this.bulk, BATCH_BYTES[1], 1),
        );
      }
      await this.untilNoneIsFull();
      await cluster.untilHealthy();
      sim.log(`fault: ${fault}`);
      await this[fault](sim.pick(this.machines));
      await this.untilNoneIsFull();
      await workload.requireWrites();
      await cluster.untilHealthy();
      await workload.deleteTopic(this.bulk);
      for (const capacity of this.capacities.values()) capacity.clear();
    }
    await workload.finish();
  }

  private untilNoneIsFull(): Promise<void> {
    return this.workload.require(
      "no disk is full",
      () => !this.machines.some((each) => diskOf(each).space.isFull),
    );
  }

  private async producersFillAll(): Promise<void> {
    await this.produceUntil(() => this.machines.some((each) => diskOf(each).space.isFull));
    await this.maybeRestart(this.machines);
    await this.workload.requireReadsAndCommits();
    await this.workload.requireTransactionsEnd();
    await this.freeSpace();
  }

  private async producersFillOne(machine: Machine): Promise<void> {
    const { workload, bulk } = this;
    const capacity = this.capacities.get(machine)!;
    capacity.foreignBytes = Math.min(DISK_BYTES / 2, machine.disk.space(DIRECTORY).usableBytes);
    const hasLeft = (): boolean =>
      internalsOf(machine.broker!).replicas.find(bulk, 0)?.image?.isr.includes(machine.id) ===
        false;
    await this.produceUntil(hasLeft);
    await this.maybeRestart([machine]);
    await workload.require(
      "the others accept records",
      () => workload.produce(bulk, BATCH_BYTES[1], 6),
    );
    await workload.requireWrites();
    await this.freeSpace();
  }

  private async othersFillAll(): Promise<void> {
    for (const machine of this.machines) this.exhaust(machine);
    await this.sim.sleep(this.sim.between(0, 1500));
    await this.maybeRestart(this.machines);
    await this.workload.requireReadsAndCommits();
    await this.workload.createTopic(`${this.bulk}-new`);
    await this.workload.deleteTopic(this.bulk);
    for (const capacity of this.capacities.values()) capacity.clear();
  }

  /** The other process keeps taking whatever the node releases. */
  private async othersFillOne(machine: Machine): Promise<void> {
    for (let times = this.sim.between(1, 20); times > 0; times--) {
      this.exhaust(machine);
      await this.sim.sleep(this.sim.between(0, 100));
    }
    await this.maybeRestart([machine]);
    await this.workload.requireWrites();
    await this.workload.requireReadsAndCommits();
    this.capacities.get(machine)!.clear();
  }

  /** An older version leaves no ballast and no free block. */
  private async startWithoutBallast(): Promise<void> {
    await this.stop(this.machines);
    for (const machine of this.machines) {
      machine.disk.remove(`${DIRECTORY}/${BALLAST_FILE}`);
      this.exhaust(machine, "blocks");
    }
    await this.start(this.machines);
    await this.workload.createTopic(`${this.bulk}-new`);
    await this.freeSpace();
  }

  private async deleteWhileDown(machine: Machine): Promise<void> {
    await this.stop([machine]);
    this.exhaust(machine, "blocks");
    await this.workload.deleteTopic(this.bulk);
    await this.start([machine]);
    await this.workload.require(
      "the deleted topic has no files",
      () => !machine.disk.paths.some((path) => path.includes(this.bulk)),
    );
  }

  private async stallOne(machine: Machine): Promise<void> {
    const { workload } = this;
    await workload.setConfig("a", "flush.messages", "1");
    const resume = this.stall(machine);
    await workload.require("the stall is reported", () => diskOf(machine).watchdog.isStalled);
    await workload.requireWrites();
    await workload.requireReadsAndCommits();
    await workload.requireNoStaleLeaders(machine.id);
    resume();
  }

  /** No replica is better off than another, so topics that need no fsync must stay writable. */
  private async stallAll(): Promise<void> {
    const { workload, machines } = this;
    await workload.setConfig("a", "flush.messages", "1000000");
    await workload.requireWrites();
    const resumes = machines.map((machine) => this.stall(machine, true));
    await workload.require(
      "the I/O times out",
      () => machines.every((each) => diskOf(each).watchdog.isTimedOut),
    );
    await this.sim.sleep(IO_TIMEOUT_MS);
    await workload.requireWrites();
    for (const resume of resumes) resume();
  }

  /** The first change that the node cannot store moves the leaders of another node, which is stopping. */
  private async blockMetadata(machine: Machine): Promise<void> {
    const { sim, workload } = this;
    const other = sim.pick(this.machines.filter((each) => each !== machine));
    const unblocked = Promise.withResolvers<void>();
    sim.log(`node ${machine.id} has no space for its metadata log`);
    const blocking = machine.failIo((operation, path) => {
      const isBlocked = operation === "write" && /__cluster_metadata.*\.log$/.test(path);
      return isBlocked ? new FileSystemError("ENOSPC", path) : null;
    }, unblocked.promise);
    await workload.require(`node ${other.id} has stopped`, () => other.stop().then(() => true));
    await this.start([other]);
    await workload.requireWrites();
    await workload.requireNoStaleLeaders(machine.id);
    unblocked.resolve();
    await blocking;
  }

  private stall({ disk, id }: Machine, isWholeDisk = this.sim.chance(70)): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    const { syncDelay } = disk;
    this.sim.log(`${isWholeDisk ? "all I/O" : "the fsyncs of one topic"} on node ${id} hang`);
    if (isWholeDisk) disk.diskDelay = promise;
    else disk.syncDelay = (path) => path.includes("/a-") ? promise : null;
    return () => {
      Object.assign(disk, { diskDelay: null, syncDelay });
      resolve();
    };
  }

  private exhaust(
    machine: Machine,
    resource = this.sim.pick(["blocks", "blocks", "inodes", "quota"]),
  ): void {
    const capacity = this.capacities.get(machine)!;
    const used = machine.disk.usage(capacity);
    this.sim.log(`node ${machine.id} runs out of ${resource}`);
    if (resource === "blocks") capacity.foreignBytes = capacity.bytes - used.bytes;
    else if (resource === "inodes") capacity.foreignInodes = capacity.inodes - used.inodes;
    else capacity.quotaBytes = used.bytes;
  }

  private produceUntil(isDone: () => boolean): Promise<void> {
    const { sim, workload } = this;
    return workload.require("the disk is full", async () => {
      await workload.produce(this.bulk, sim.between(...BATCH_BYTES), sim.between(2, 5));
      return isDone();
    });
  }

  private freeSpace(): Promise<void> {
    const { workload, bulk } = this;
    return this.sim.pick([
      () => workload.deleteTopic(bulk),
      () => workload.deleteRecords(bulk),
      () => workload.setConfig(bulk, "retention.bytes", "0"),
    ])();
  }

  private async maybeRestart(machines: readonly Machine[]): Promise<void> {
    if (this.sim.chance(40)) return;
    await this.stop(machines);
    await this.start(machines);
  }

  private async stop(machines: readonly Machine[]): Promise<void> {
    const isGraceful = this.sim.chance(50);
    await Promise.all(machines.map((each) => isGraceful ? each.stop() : each.crash("killed")));
  }

  private start(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines) machine.start();
    return this.workload.require(
      "the nodes are ready",
      () => machines.every(({ broker }) => broker !== null),
    );
  }
}

export async function simulateDisks(
  seed: number,
  prepared: PreparedCluster,
  rounds = 1,
): Promise<void> {
  const sim = new Simulation(seed, new Map(), prepared.endMs);
  const cluster = new SimulatedCluster(sim, prepared);
  try {
    const replay = `DISK_SEED=${seed} DISK_RUNS=1 DISK_ROUNDS=${rounds}`;
    await runHistory(sim, replay, new DiskHistory(cluster).run(rounds), HISTORY_MS_MAX);
  } finally {
    cluster.abandon();
  }
}
