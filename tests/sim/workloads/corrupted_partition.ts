/** Corrupts one replica of a partition at a time, and checks which records must survive. */
import { ErrorCode } from "../../../protocol/errors.ts";
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { inspectLog } from "../../../storage/recovery/inspect_log.ts";
import { repairLog } from "../../../storage/recovery/repair_log.ts";
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import { valuesIn } from "../../support/wire_records.ts";
import { describeBatch, internalsOf, isSameBytes, readBatches } from "../core/internals.ts";
import { InvariantViolationError, type Simulation } from "../core/simulation.ts";
import { ADMIN_TIMEOUT_MS, type AdminClient } from "../clients/admin_client.ts";
import { type Corruption, ReplicaFiles } from "../faults/corruption.ts";
import type { Machine } from "../core/machine.ts";
import { type AcknowledgedRecord, PaddedProducer } from "../clients/padded_producer.ts";
import {
  describeStates,
  isLastReplica,
  mayBeLost,
  type PartitionState,
  statesSince,
} from "../checks/partition_history.ts";
import type { SimulatedCluster } from "../clusters/simulated_cluster.ts";

const UNCLEAN_ELECTION = 1;

/** The time that an offline replica has to recover before the operator acts, in milliseconds. */
const OPERATOR_DELAY_MS = 1000;

interface TrackedRecord extends AcknowledgedRecord {
  /** The replicas that are known to have stored the record. */
  readonly holders: readonly number[];
}

/** The time between two points at which all replicas are intact and identical. */
interface Round {
  /** The only machine whose replica is corrupted in this round. */
  readonly victim: Machine;
  readonly corruptions: Corruption[];
  /** The committed metadata offset at the start of the round. */
  readonly metadataOffset: number;
  hasUncleanElection: boolean;
}

export class CorruptedPartition {
  readonly name: string;
  readonly producer: PaddedProducer;
  private readonly sim: Simulation;
  private records: TrackedRecord[] = [];
  private round!: Round;

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly admin: AdminClient,
    readonly topicPartition: TopicPartition,
  ) {
    this.sim = cluster.sim;
    this.name = `${topicPartition.topic}-${topicPartition.partition}`;
    this.producer = new PaddedProducer(
      cluster.createClient(),
      topicPartition,
      (record) => this.track(record),
    );
  }

  private replicaOn({ broker }: Machine) {
    if (broker === null) return undefined;
    return internalsOf(broker).replicas.find(
      this.topicPartition.topic,
      this.topicPartition.partition,
    );
  }

  private track(record: AcknowledgedRecord): void {
    const leader = this.replicaOn(this.cluster.machines.find(({ id }) => id === record.leader)!);
    const holders = leader?.isLeader ? leader.image!.isr : [record.leader];
    this.records.push({ ...record, holders });
  }

  /** The cluster must be healthy. */
  startRound(): void {
    const victim = this.sim.pick(this.cluster.machines);
    const metadataOffset = internalsOf(victim.broker!).metadata.loader.image.offset;
    this.round = { victim, corruptions: [], metadataOffset, hasUncleanElection: false };
    this.sim.log(`the replica of ${this.name} on node ${victim.id} may be corrupted`);
  }

  get isCorrupted(): boolean {
    return this.round.corruptions.length > 0;
  }

  /** The corruptions that the victim has not removed from its disk. */
  private get remaining(): Corruption[] {
    const { corruptions, victim } = this.round;
    // A new corruption is added only after the previous one is gone, and may have the same bytes.
    return corruptions.slice(-1).filter((corruption) => corruption.remainsOn(victim.disk));
  }

  /** Called before a machine starts. */
  maybeCorrupt(machine: Machine): void {
    const { sim, round } = this;
    if (machine !== round.victim || this.remaining.length > 0) return;
    const files = new ReplicaFiles(sim, machine.disk, this.name);
    const corruption = sim.chance(70) ? files.corruptSegment() : null;
    if (corruption !== null) round.corruptions.push(corruption);
    if (sim.chance(20)) files.corruptDerivedFile();
  }

  private get states(): PartitionState[] {
    const [broker] = this.cluster.machines.flatMap(({ broker }) => broker ?? [])
      .sort((a, b) =>
        internalsOf(b).metadata.raft.highWatermark - internalsOf(a).metadata.raft.highWatermark
      );
    return statesSince(broker, this.topicPartition, this.round.metadataOffset);
  }

  private violation(problem: string): InvariantViolationError {
    return new InvariantViolationError(`${this.name}: ${problem}\n${describeStates(this.states)}`);
  }

  /** Does the operator's part of the repair, if there is one. All nodes must be serving. */
  async repair(): Promise<void> {
    const { sim, round, round: { victim } } = this;
    await this.finishRangeRepair();
    // Zeros after the end of a log are preallocated space.
    const logEndOffset = this.replicaOn(victim)?.log.logEndOffset ?? 0;
    const undetected = this.remaining.filter(({ firstOffset }) => firstOffset < logEndOffset);
    if (undetected.length > 0) {
      if (undetected.some(({ isScanned }) => isScanned)) {
        throw this.violation(`node ${victim.id} has opened a corrupt log`);
      }
      sim.count("corruption found by a forced scan");
      await victim.stop();
      new ReplicaFiles(sim, victim.disk, this.name).removeIndexes();
      await victim.start();
      await this.finishRangeRepair();
    }
    const deadline = sim.nowMs + OPERATOR_DELAY_MS;
    while (this.replicaOn(victim) === undefined && sim.nowMs < deadline) await sim.sleep(10);
    if (this.replicaOn(victim) !== undefined) return;
    if (!this.states.some((state) => isLastReplica(state, victim.id))) {
      throw this.violation(
        `the replica on node ${victim.id} is offline although others are intact`,
      );
    }
    sim.count("unclean election after corruption");
    round.hasUncleanElection = true;
    await this.electUnclean();
  }

  /** Waits for the victim's repair, and accepts the loss if no other replica has the records. */
  private async finishRangeRepair(): Promise<void> {
    const { cluster, sim, name, round: { victim } } = this;
    const isLost = () =>
      this.replicaOn(victim)?.log.segments.closed.some(({ integrity }) => integrity.isLost) ??
        false;
    await cluster.until(
      () => `${name} is not repaired on node ${victim.id}`,
      () => !this.replicaOn(victim)?.log.isUnderRepair || isLost(),
    );
    if (!isLost()) return;
    await victim.stop();
    repairLog(victim.disk, sim.clock, inspectLog(victim.disk, `/data/${name}`));
    await victim.start();
  }

  private async electUnclean(): Promise<void> {
    const { topic, partition } = this.topicPartition;
    await this.admin.request(
      ElectLeaders,
      2,
      {
        electionType: UNCLEAN_ELECTION,
        topicPartitions: [{ topic, partitions: [partition] }],
        timeoutMs: ADMIN_TIMEOUT_MS,
      },
      (done) => done.errorCode || done.replicaElectionResults[0].partitionResult[0].errorCode,
      { accepted: [ErrorCode.ELECTION_NOT_NEEDED] },
    );
  }

  /** Ends a round. The cluster must be healthy and idle. */
  check(): void {
    const { machines } = this.cluster;
    const logs = machines.map((machine) => new Map(readBatches(this.replicaOn(machine)!.log)));
    const offsets = new Set(logs.flatMap((log) => [...log.keys()]));
    for (const offset of offsets) {
      const batches = logs.map((log) => log.get(offset));
      if (batches.every((batch) => batch !== undefined && isSameBytes(batch, batches[0]))) continue;
      const found = batches.map((batch, i) => `node ${machines[i].id} has ${describeBatch(batch)}`);
      throw this.violation(`ISR members differ at offset ${offset}: ${found.join("; ")}`);
    }
    const isStored = ({ offset, value }: TrackedRecord) =>
      valuesIn(logs[0].get(offset) ?? null)[0] === value;
    this.checkLost(this.records.filter((record) => !isStored(record)));
    const holders = machines.map(({ id }) => id);
    this.records = this.records.filter(isStored).map((record) => ({ ...record, holders }));
  }

  private checkLost(lost: readonly TrackedRecord[]): void {
    const { victim, corruptions, hasUncleanElection } = this.round;
    if (lost.length === 0) return;
    const { states } = this;
    const firstOffset = Math.min(...corruptions.map((corruption) => corruption.firstOffset));
    for (const { offset, holders, leaderEpoch } of lost) {
      const intact = holders.filter((id) => id !== victim.id);
      // The operator may have elected any replica other than the corrupted one.
      if (hasUncleanElection && intact.length < this.cluster.machines.length - 1) continue;
      if (offset >= firstOffset && mayBeLost(states, victim.id, intact, leaderEpoch)) continue;
      throw this.violation(
        `${lost.length} acknowledged records are lost; nodes [${intact}] held offset ${offset}, ` +
          `and only node ${victim.id} was corrupted, from offset ${firstOffset}`,
      );
    }
    this.sim.count("records lost with the last replica");
  }
}
