/** A group that uses the streams protocol (KIP-1071): its topology, members and tasks. */
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorTimers } from "../../runtime/timers.ts";
import type { CommitOrigin, CommitPartitionCheck, OffsetExpiry } from "../group.ts";
import { ModernGroup } from "../modern/modern_group.ts";
import { groupTombstones } from "../modern/records.ts";
import type { ServedPartitionsCache } from "./endpoints.ts";
import { isReconciledTo, type StreamsMember } from "./member.ts";
import { checkCommit, checkFetch } from "./offset_checks.ts";
import type { AssignmentInputs, DescriptionEpochs } from "./records.ts";
import { TaskOffsetReports } from "./task_offsets.ts";
import { TaskOwners } from "./task_owners.ts";
import { NO_TARGET_TASKS, type TargetTasks } from "./tasks.ts";
import type { ConfiguredTopology } from "./topology/configured_topology.ts";
import type { Topology } from "./topology/topology.ts";

export const STREAMS_GROUP_STATES = [
  "Empty",
  "NotReady",
  "Assigning",
  "Reconciling",
  "Stable",
] as const;

export const NOT_VALIDATED = -1;

export const initialDelayKey = (groupId: string): string => `streams-initial-delay ${groupId}`;

export class StreamsGroup extends ModernGroup<StreamsMember, TargetTasks>
  implements AssignmentInputs {
  readonly kind = "streams";
  /** Set by the first member and never replaced. */
  topology: Topology | null = null;
  validatedTopologyEpoch = NOT_VALIDATED;
  standbyReplicas: number | null = null;
  rackAwareTags = "";
  descriptionEpochs: DescriptionEpochs = {
    storedDescriptionTopologyEpoch: -1,
    failedDescriptionTopologyEpoch: -1,
  };
  /** Whether a member's target was stored after the assignment epoch. Compaction keeps that order. */
  hasNewerTargets = false;
  readonly owners = new TaskOwners();

  // The following state is not stored, as in Kafka.

  /** Values that are derived from the topology for a metadata hash. A heartbeat computes them. */
  cache: {
    readonly metadataHash: bigint;
    readonly configured: ConfiguredTopology;
    readonly servedPartitions: ServedPartitionsCache;
  } | null = null;
  /** The member that has requested that all instances shut down. */
  shutdownRequestedBy: string | null = null;
  /** Incremented when a member's endpoint, or the tasks that it serves, change. */
  endpointInformationEpoch = 0;
  readonly offsetReports = new TaskOffsetReports();

  /** The configured topology of the group epoch, or null if no heartbeat has computed it yet. */
  get configured(): ConfiguredTopology | null {
    return this.cache?.metadataHash === this.metadataHash ? this.cache.configured : null;
  }

  get stateName(): typeof STREAMS_GROUP_STATES[number] {
    if (this.isEmpty) return "Empty";
    if (this.topology?.epoch !== this.validatedTopologyEpoch) return "NotReady";
    if (this.groupEpoch > this.assignmentEpoch) return "Assigning";
    const isStable = this.members.values().every((m) => isReconciledTo(m, this.assignmentEpoch));
    return isStable ? "Stable" : "Reconciling";
  }

  /** Returns the members with this one added, or in place of the one with its member ID or instance ID. */
  membersWith(member: StreamsMember): ReadonlyMap<string, StreamsMember> {
    const members = new Map(this.members);
    const storedId = this.storedIdOf(member);
    if (storedId !== member.memberId) members.delete(storedId);
    return members.set(member.memberId, member);
  }

  /** Like `targetOf`, but a static member gets the target of the member that it replaces. */
  targetFor(member: StreamsMember): TargetTasks {
    return this.targetOf(this.storedIdOf(member)) ?? NO_TARGET_TASKS;
  }

  private storedIdOf({ memberId, metadata }: StreamsMember): string {
    return this.staticMember(metadata.instanceId)?.memberId ?? memberId;
  }

  usesAnyTopic(names: ReadonlySet<string>): boolean {
    return this.topology !== null && !this.topology.requiredTopics.isDisjointFrom(names);
  }

  protected onMemberChanged(before: StreamsMember | null, after: StreamsMember | null): void {
    const { memberId } = (before ?? after)!;
    this.updateInstanceId(memberId, before?.metadata.instanceId, after?.metadata.instanceId);
    if (after === null) this.offsetReports.delete(memberId);
    if (before !== null) this.countTasks(before, -1);
    if (after !== null) this.countTasks(after, 1);
    if (this.isEmpty) this.shutdownRequestedBy = null;
  }

  private countTasks({ metadata, assigned, pendingRevocation }: StreamsMember, delta: 1 | -1) {
    this.owners.adjust(metadata.processId, assigned, delta);
    this.owners.adjust(metadata.processId, pendingRevocation, delta);
  }

  checkOffsetCommit(origin: CommitOrigin): CommitPartitionCheck {
    return checkCommit(this, this.topology, origin);
  }

  checkOffsetFetch(memberId: string | null, memberEpoch: number): void {
    checkFetch(this, memberId, memberEpoch);
  }

  checkOffsetDelete(): void {
    // Offsets of topics outside the topology can be deleted even if the group has members.
  }

  /** An empty group subscribes to nothing, so that its offsets can expire. */
  isSubscribedTo(topic: string): boolean {
    return !this.isEmpty && this.topology?.readerOf(topic) !== undefined;
  }

  offsetExpiry(): OffsetExpiry {
    return {
      baseMs: (commitTimeMs) => commitTimeMs,
      retains: (topic) => this.isSubscribedTo(topic),
    };
  }

  tombstones(): GroupRecord[] {
    const topology = groupRecords.tombstone("StreamsGroupTopology", { groupId: this.groupId });
    return groupTombstones(this, [...this.members.keys()], [topology]);
  }

  override cancelTimers(timers: CoordinatorTimers<GroupRecord>): void {
    super.cancelTimers(timers);
    timers.cancel(initialDelayKey(this.groupId));
  }
}
