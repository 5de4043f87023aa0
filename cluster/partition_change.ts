/**
 * Builds the PartitionChangeRecord for a change to a partition's ISR, replicas or leader
 * (`PartitionChangeBuilder` in Kafka). Completes reassignments, maintains the ELR (KIP-966) and
 * elects a leader. Pure.
 */
import { type MetadataRecord, metadataRecord } from "../protocol/metadata_records/mod.ts";
import {
  LeaderRecoveryState,
  NO_LEADER,
  type PartitionImage,
  recoveryCandidates,
} from "./image/metadata_image.ts";

/**
 * The election type: the preferred replica, any ISR member, or the most complete live
 * replica as a last resort.
 */
export type Election = "preferred" | "online" | "unclean";

/**
 * Whether the candidates are comparing their logs for an unclean election (ADR 11). A recovering
 * leader is alone in the ISR, so its failure cannot leave several candidates.
 */
export function isUncleanElectionPending(partition: PartitionImage): boolean {
  return partition.leaderRecoveryState === LeaderRecoveryState.RECOVERING &&
    recoveryCandidates(partition).length > 1;
}

/** Returns false for a slow or unreachable broker, which is elected only as a last resort (ADR 69). */
export type MayLead = (replica: number, isr: readonly number[]) => boolean;

export interface PartitionChangeContext {
  readonly topicId: string;
  readonly partitionId: number;
  readonly isAcceptableLeader: (replica: number) => boolean;
  readonly mayLead?: MayLead;
  /** `min.insync.replicas`. The effective value is capped at the replication factor. */
  readonly minIsr: number;
  readonly elrEnabled: boolean;
  /** Set during a migration: Kafka does not compare logs, so the last leader is the only candidate (ADR 78). */
  readonly usesKafkaRules?: boolean;
  readonly recordVersion: number;
  readonly directoriesAssigned: boolean;
  readonly epochBumpedOnShrink: boolean;
  /** Whether the replicas are known to run on more than one machine. */
  readonly spansMachines?: (replicas: readonly number[]) => boolean;
  /** Returns the log directory for a newly added replica. */
  readonly defaultDirectory: (replica: number) => string;
}

/** The target state of a partition. Omitted fields are unchanged. */
export interface PartitionTarget {
  readonly isr?: readonly number[];
  readonly replicas?: readonly number[];
  readonly removing?: readonly number[];
  readonly adding?: readonly number[];
  readonly election?: Election;
  /** Whether an unclean election also considers fenced replicas, because they may be starting. */
  readonly awaitsFenced?: boolean;
  readonly uncleanShutdownReplicas?: readonly number[];
  /** One of `uncleanShutdownReplicas` that has no data because its disk was replaced. */
  readonly emptiedReplica?: number;
  readonly leaderRecoveryState?: number;
  /** New directories, by replica. */
  readonly directories?: ReadonlyMap<number, string>;
}

/** The record fields that change. The others keep their "no change" defaults. */
interface Change {
  isr?: readonly number[];
  leader?: number;
  leaderRecoveryState?: number;
  replicas?: readonly number[];
  removingReplicas?: readonly number[];
  addingReplicas?: readonly number[];
  directories?: readonly string[];
  eligibleLeaderReplicas?: readonly number[];
  lastKnownElr?: readonly number[];
}

export type PartitionChangeRecord = Extract<MetadataRecord, { type: "PartitionChangeRecord" }>;

/** Returns the change record, or null if nothing changes. */
export function changePartition(
  partition: PartitionImage,
  target: PartitionTarget,
  context: PartitionChangeContext,
): PartitionChangeRecord | null {
  const change = new PartitionChange(partition, target, context).compute();
  if (Object.keys(change).length === 0) return null;
  return metadataRecord("PartitionChangeRecord", context.recordVersion, {
    topicId: context.topicId,
    partitionId: context.partitionId,
    ...change,
  }) as PartitionChangeRecord;
}

function arraysEqual<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === b.length && a.every((item, i) => item === b[i]);
}

class PartitionChange {
  private readonly change: Change = {};
  private isr: readonly number[];
  private replicas: readonly number[];
  private removing: readonly number[];
  private adding: readonly number[];
  private elr: readonly number[] = [];
  private lastKnownElr: readonly number[] = [];

  constructor(
    private readonly partition: PartitionImage,
    private readonly target: PartitionTarget,
    private readonly context: PartitionChangeContext,
  ) {
    this.isr = target.isr ?? partition.isr;
    this.replicas = target.replicas ?? partition.replicas;
    this.removing = target.removing ?? partition.removingReplicas;
    this.adding = target.adding ?? partition.addingReplicas;
  }

  compute(): Change {
    const { change, partition } = this;
    this.completeReassignment();
    this.populateElr();
    if (!this.startComparison()) this.elect();
    this.bumpEpochForRemovedReplicas();
    const clean = change.isr === undefined;
    // A leader elected from the ELR commits alone if the minimum is 1, so the other members fall behind.
    if (!clean || this.canCommit) this.elr = this.lastKnownElr = [];
    if (!arraysEqual(this.elr, partition.elr)) change.eligibleLeaderReplicas = this.elr;
    const isIsrAllowed = this.isr.length > 0 || this.context.elrEnabled;
    if (clean && isIsrAllowed && !arraysEqual(this.isr, partition.isr)) change.isr = this.isr;
    this.bumpEpochForShrunkIsr();
    this.updateLastKnownElr();
    this.updateAssignment();
    const recovery = this.target.leaderRecoveryState;
    if (clean && recovery !== undefined && recovery !== partition.leaderRecoveryState) {
      change.leaderRecoveryState = recovery;
    }
    return change;
  }

  private get canCommit(): boolean {
    return this.isr.length >= Math.min(this.context.minIsr, this.replicas.length);
  }

  /**
   * Completes a reassignment once all adding replicas are in the ISR and the ISR would not become
   * empty.
   */
  private completeReassignment(): void {
    const { removing, adding } = this;
    if (removing.length === 0 && adding.length === 0) return;
    const isr = this.isr.filter((replica) => !removing.includes(replica));
    const replicas = this.replicas.filter((replica) => !removing.includes(replica));
    if (isr.length === 0 || replicas.length === 0) return;
    if (!adding.every((replica) => isr.includes(replica))) return;
    const shrinks = adding.length < removing.length;
    if (shrinks && !replicas.every((replica) => isr.includes(replica))) return;
    this.isr = isr;
    this.replicas = replicas;
    this.removing = [];
    this.adding = [];
  }

  /**
   * Nothing is committed while the ISR is below the minimum, so replicas that leave it join the
   * ELR. After an unclean shutdown they join the last known ELR instead.
   */
  private populateElr(): void {
    const { partition, replicas, isr, context: { elrEnabled } } = this;
    if (!elrEnabled || this.canCommit) return;
    const isOutOfIsr = (replica: number) => replicas.includes(replica) && !isr.includes(replica);
    const left = [...new Set([...partition.elr, ...partition.isr])].filter(isOutOfIsr);
    const unclean = this.target.uncleanShutdownReplicas ?? [];
    this.elr = left.filter((replica) => !unclean.includes(replica));
    const lastLeader = partition.leader === NO_LEADER ? partition.lastKnownElr : [];
    const candidates = this.context.usesKafkaRules
      ? lastLeader
      : [...partition.lastKnownElr, ...left];
    this.lastKnownElr = [...new Set(candidates.filter(isOutOfIsr))]
      .filter((replica) => !this.elr.includes(replica) && replica !== this.target.emptiedReplica);
  }

  /** A leader must be in the ISR, or in the ELR if the ISR is empty. */
  private isValidLeader(replica: number): boolean {
    const eligible = this.isr.includes(replica) ||
      (this.isr.length === 0 && this.elr.includes(replica));
    return eligible && this.context.isAcceptableLeader(replica);
  }

  private electedLeader(): { leader: number; unclean: boolean } {
    const { partition, replicas } = this;
    const election = this.target.election ?? "online";
    const preferred = replicas[0];
    const isHealthy = (replica: number) =>
      this.isValidLeader(replica) && this.context.mayLead?.(replica, this.isr) !== false;
    if (election === "preferred" && isHealthy(preferred)) {
      return { leader: preferred, unclean: false };
    }
    if (this.isValidLeader(partition.leader)) return { leader: partition.leader, unclean: false };
    const online = replicas.find(isHealthy) ??
      replicas.find((replica) => this.isValidLeader(replica));
    if (online !== undefined) {
      return { leader: online, unclean: isUncleanElectionPending(partition) };
    }
    if (this.canElectLastKnownLeader()) {
      return { leader: this.lastKnownElr[0], unclean: true };
    }
    if (election === "unclean") {
      // There is only one live replica, or the metadata cannot list candidates because ELR is disabled.
      const alive = replicas.find(this.context.isAcceptableLeader);
      if (alive !== undefined) return { leader: alive, unclean: true };
    }
    return { leader: NO_LEADER, unclean: false };
  }

  /**
   * A partition's only replica is re-elected after an unclean shutdown. If there are other
   * replicas, they may hold records that it has lost, so the brokers compare their logs first (ADR
   * 11).
   */
  private canElectLastKnownLeader(): boolean {
    const { isr, elr, lastKnownElr, replicas, context } = this;
    return elr.length === 0 && isr.length === 0 && lastKnownElr.length === 1 &&
      (replicas.length === 1 || context.usesKafkaRules === true) &&
      context.isAcceptableLeader(lastKnownElr[0]);
  }

  /**
   * If an unclean election has a choice, makes the replicas candidates, which then nominate the
   * most complete one. Returns whether it did.
   */
  private startComparison(): boolean {
    const { partition, replicas, target, change, context } = this;
    if (target.election !== "unclean" || !context.elrEnabled || context.usesKafkaRules) {
      return false;
    }
    if (replicas.some((replica) => this.isValidLeader(replica))) return false;
    const earlier = isUncleanElectionPending(partition) ? partition.lastKnownElr : [];
    const candidates = replicas.filter((replica) =>
      target.awaitsFenced || context.isAcceptableLeader(replica) || earlier.includes(replica)
    );
    if (candidates.length < 2 || !candidates.some(context.isAcceptableLeader)) return false;
    this.isr = this.elr = [];
    this.lastKnownElr = candidates;
    if (partition.leader !== NO_LEADER) change.leader = NO_LEADER;
    if (partition.leaderRecoveryState !== LeaderRecoveryState.RECOVERING) {
      change.leaderRecoveryState = LeaderRecoveryState.RECOVERING;
    }
    return true;
  }

  private elect(): void {
    const { leader, unclean } = this.electedLeader();
    if (leader === this.partition.leader) return;
    if (this.elr.includes(leader)) {
      this.isr = [leader];
      this.elr = this.elr.filter((replica) => replica !== leader);
    }
    this.change.leader = leader;
    if (!unclean) return;
    this.change.isr = [leader];
    if (this.partition.leaderRecoveryState !== LeaderRecoveryState.RECOVERING) {
      this.change.leaderRecoveryState = LeaderRecoveryState.RECOVERING;
    }
  }

  /** Bumps the leader epoch if a replica is removed, so that the replica notices (KAFKA-14190). */
  private bumpEpochForRemovedReplicas(): void {
    if (this.change.leader !== undefined) return;
    const lost = this.partition.replicas.some((replica) => !this.replicas.includes(replica));
    if (lost) this.change.leader = this.partition.leader;
  }

  private bumpEpochForShrunkIsr(): void {
    const { change, partition } = this;
    const { isr } = change;
    if (change.leader !== undefined || !isr) return;
    if (!this.context.epochBumpedOnShrink && !this.needsFollowerSyncs(isr)) return;
    if (partition.isr.some((replica) => !isr.includes(replica))) change.leader = partition.leader;
  }

  /**
   * If the ISR shrinks to one machine, its followers' positions must not count until they have
   * fsynced (ADR 88). In a new epoch, the leader waits for their next fetch.
   */
  private needsFollowerSyncs(isr: readonly number[]): boolean {
    const { spansMachines } = this.context;
    if (isr.length < 2 || spansMachines === undefined) return false;
    return spansMachines(this.partition.isr) && !spansMachines(isr);
  }

  private updateLastKnownElr(): void {
    const { partition, change } = this;
    if (!this.context.elrEnabled) return;
    let lastKnownElr = this.context.usesKafkaRules ? [] : this.lastKnownElr;
    if (lastKnownElr.length === 0 && (change.leader ?? partition.leader) === NO_LEADER) {
      const last = partition.leader === NO_LEADER ? partition.lastKnownElr : [partition.leader];
      lastKnownElr = last.filter((replica) => replica !== this.target.emptiedReplica);
    }
    if (!arraysEqual(lastKnownElr, partition.lastKnownElr)) change.lastKnownElr = lastKnownElr;
  }

  private directoryOf(replica: number): string {
    const requested = this.target.directories?.get(replica);
    if (requested !== undefined) return requested;
    const index = this.partition.replicas.indexOf(replica);
    return index < 0 ? this.context.defaultDirectory(replica) : this.partition.directories[index];
  }

  private updateAssignment(): void {
    const { change, partition } = this;
    const replicas = this.replicas.length > 0 ? this.replicas : partition.replicas;
    if (!arraysEqual(replicas, partition.replicas)) change.replicas = replicas;
    const directories = replicas.map((replica) => this.directoryOf(replica));
    const assigned = this.context.directoriesAssigned;
    if (assigned && !arraysEqual(directories, partition.directories)) {
      change.directories = directories;
    }
    if (!arraysEqual(this.removing, partition.removingReplicas)) {
      change.removingReplicas = this.removing;
    }
    if (!arraysEqual(this.adding, partition.addingReplicas)) change.addingReplicas = this.adding;
  }
}
