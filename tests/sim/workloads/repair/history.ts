/**
 * Replicas are damaged under load, while their nodes run, restart and are killed. Every batch keeps
 * an intact copy, so no consumer may skip a record, and all replicas must end up intact without an
 * operator.
 */
import { ConfigResourceType } from "../../../../cluster/image/metadata_image.ts";
import { requireSameBatches, verifiedBatches } from "../../../support/damage/log_files.ts";
import { checkProduced } from "../../checks/records.ts";
import { AdminClient } from "../../clients/admin_client.ts";
import { Consumer } from "../../clients/consumer.ts";
import { OffsetCommitter } from "../../clients/offset_committer.ts";
import { Producer } from "../../clients/producer.ts";
import type { SimulatedCluster } from "../../clusters/simulated_cluster.ts";
import type { Machine } from "../../core/machine.ts";
import { InvariantViolationError, type Simulation } from "../../core/simulation.ts";
import { FaultInjector, type FaultKind } from "../../faults/fault_injector.ts";
import type { Scenario } from "../scenario.ts";
import { DamageInjector } from "./damage_injector.ts";

const RECORDS = { topic: "b", partition: 0 } as const;
const TOPICS = [RECORDS.topic, "__consumer_offsets"] as const;

/** None of these faults loses data. */
const KINDS: readonly FaultKind[] = [
  "kill",
  "kill",
  "killAll",
  "killAtDiskWrite",
  "restart",
  "restartAll",
];

const FAULTS_PER_ROUND = 3;
const DAMAGE_GAP_MS_MAX = 800;
const INITIAL_RECORDS = 80;

/** These groups commit once, so each of their records determines a response. */
const IDLE_GROUPS = 20;

const REPAIR_POLL_MS = 100;
const REPAIR_MS_MAX = 20_000;

class RepairHistory {
  private readonly sim: Simulation;
  private readonly producer: Producer;
  private readonly groups: OffsetCommitter[] = [];
  /** The topics that have been damaged on each machine. */
  private readonly damaged = new Map<Machine, Set<string>>();

  constructor(private readonly cluster: SimulatedCluster) {
    this.sim = cluster.sim;
    this.producer = new Producer(cluster.createClient({ thinkTimeMsMax: 80 }), "p", RECORDS);
    for (const topic of TOPICS) cluster.invariants.corruptedTopics.add(topic);
    for (const machine of cluster.machines) {
      const topics = new Set<string>();
      this.damaged.set(machine, topics);
      machine.isExpectedError = (line) => topics.values().some((it) => line.includes(`${it}-0`));
    }
  }

  async run(faults: number, kinds: readonly FaultKind[]): Promise<void> {
    const { cluster } = this;
    await this.prepare();
    for (let remaining = faults; remaining > 0; remaining -= FAULTS_PER_ROUND) {
      await this.runRound(Math.min(remaining, FAULTS_PER_ROUND), kinds);
      await this.untilRepaired();
    }
    cluster.invariants.checkEnd();
    await checkProduced(cluster.createClient(), this.producer);
    for (const group of this.groups) await group.run(() => true);
  }

  private async prepare(): Promise<void> {
    const { cluster, sim, producer } = this;
    cluster.start({
      "log.initial.task.delay.ms": sim.pick(["100", "2000"]),
      "log.index.interval.bytes": sim.pick(["300", "4096"]),
      "log.flush.offset.checkpoint.interval.ms": sim.pick(["200", "60000"]),
      "replica.high.watermark.checkpoint.interval.ms": sim.pick(["200", "5000"]),
      "takhin.log.scrub.interval.ms": sim.pick(["1000", "3000"]),
    }, 0);
    await cluster.untilHealthy();
    const admin = new AdminClient(cluster.createClient());
    for (const topic of TOPICS) {
      const bytes = sim.pick(["1024", "1024", "3000"]);
      await admin.alterConfig(ConfigResourceType.TOPIC, topic, "internal.segment.bytes", bytes);
    }
    const filling = sim.watch(producer.run(() => producer.acknowledged.length >= INITIAL_RECORDS));
    for (let i = 0; i < IDLE_GROUPS; i++) {
      const group = new OffsetCommitter(admin.client, `idle-${i}`, RECORDS);
      while (!await group.commit()) await admin.client.backOff();
      this.groups.push(group);
    }
    await filling;
    await this.untilRepaired();
  }

  private async runRound(faults: number, kinds: readonly FaultKind[]): Promise<void> {
    const { cluster, sim } = this;
    let isOver = false;
    const isDone = () => isOver;
    const running = [
      ...TOPICS.map((topic) => this.injectDamage(topic, isDone)),
      this.producer.run(isDone),
      this.reread(isDone),
      this.fetchOffsets(isDone),
    ].map((work) => sim.watch(work));
    await sim.sleep(sim.between(0, DAMAGE_GAP_MS_MAX));
    await new FaultInjector(cluster, [], kinds).run(faults);
    cluster.endFaults();
    await sim.sleep(sim.between(0, DAMAGE_GAP_MS_MAX));
    isOver = true;
    await cluster.untilHealthy();
    await Promise.all(running);
    for (const group of this.groups) await group.fetch();
  }

  private async injectDamage(topic: string, isDone: () => boolean): Promise<void> {
    const { sim, cluster: { machines } } = this;
    const onDamage = (machine: Machine) => void this.damaged.get(machine)!.add(topic);
    const injector = new DamageInjector(sim, machines, topic, onDamage);
    while (!isDone()) {
      injector.inject();
      await sim.sleep(sim.between(1, 4 * DAMAGE_GAP_MS_MAX));
    }
  }

  /** Fetches from random offsets. The only producer has each sequence number at the same offset. */
  private async reread(isDone: () => boolean): Promise<void> {
    const { cluster, sim, producer: { acknowledged, name } } = this;
    const client = cluster.createClient({ thinkTimeMsMax: 30 });
    while (!isDone()) {
      const consumer = new Consumer(client, RECORDS, false);
      const start = consumer.position = sim.between(0, acknowledged.length - 1);
      consumer.mayFetchCorruption = true;
      consumer.fetchBytesMax = sim.pick([1, 500, 5000]);
      await consumer.read();
      for (const [i, { offset, value }] of consumer.records.entries()) {
        if (offset === start + i && value === `${name}/${offset}`) continue;
        sim.fail(`a consumer skipped offset ${start + i}, and got ${value} at offset ${offset}`);
      }
      await client.think();
    }
  }

  private async fetchOffsets(isDone: () => boolean): Promise<void> {
    for (let i = 0; !isDone(); i++) {
      await this.groups[i % IDLE_GROUPS].fetch();
      await this.sim.sleep(this.sim.between(1, 30));
    }
  }

  private async untilRepaired(): Promise<void> {
    const { cluster, sim } = this;
    const deadlineMs = sim.nowMs + REPAIR_MS_MAX;
    for (let problem = this.findDamage(); problem !== null; problem = this.findDamage()) {
      if (sim.nowMs > deadlineMs) throw new InvariantViolationError(problem);
      await sim.sleep(REPAIR_POLL_MS);
    }
    await cluster.untilIdle();
  }

  private findDamage(): string | null {
    const { machines } = this.cluster;
    for (const directory of TOPICS.map((topic) => `/data/${topic}-0`)) {
      for (const { id, disk } of machines) {
        try {
          const [actual, first] = [disk, machines[0].disk].map((it) =>
            verifiedBatches(it, directory)
          );
          requireSameBatches(actual, first);
        } catch (error) {
          return `${directory} on node ${id} was not repaired: ${(error as Error).message}`;
        }
      }
    }
    return null;
  }
}

export const repairScenario: Scenario = (cluster, faults, kinds = KINDS) =>
  new RepairHistory(cluster).run(faults, kinds);
