/**
 * A group that uses the consumer protocol (KIP-848): its members, epochs and assignments. All state
 * except the metadata refresh deadline is rebuilt from records.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorTimers } from "../../runtime/timers.ts";
import type {
  CommitOrigin,
  CommitPartitionCheck,
  Group,
  ListedGroup,
  OffsetExpiry,
} from "../group.ts";
import { type Assignment, NO_TARGET, type Target } from "./assignment.ts";
import { type ConsumerMember, isReconciledTo } from "./member.ts";
import { MemberTimers } from "./member_timers.ts";
import { checkCommit, checkFetch } from "./offset_checks.ts";
import { patternTimerKey } from "./pattern_resolution.ts";
import { groupTombstones } from "./records.ts";
import { type ResolvedPattern, Subscriptions } from "./subscriptions.ts";

/** The states of Kafka's `ConsumerGroupState`. */
export type ConsumerGroupState = "Empty" | "Assigning" | "Reconciling" | "Stable";

/** The initial group epoch and assignment epoch. */
const FIRST_EPOCH = 1;

/** How long a group's view of its topics stays valid unless a refresh is requested. */
const METADATA_REFRESH_INTERVAL_MS = 0x7fffffff;

export class ConsumerGroup implements Group {
  readonly kind = "consumer";
  /** Incremented on every change to the membership, subscriptions or subscribed topics. */
  groupEpoch = FIRST_EPOCH;
  /** The hash of the subscribed topics' metadata as of the group epoch. */
  metadataHash = 0n;
  /**
   * The group epoch that the target assignment was computed for, or -1 while the group is being
   * deleted.
   */
  assignmentEpoch = FIRST_EPOCH;
  /** When the target assignment was computed (Unix time in milliseconds), or 0 if unknown. */
  assignmentTimestamp = 0;
  /**
   * Whether the log has a legacy partition metadata record (Kafka 4.0 and earlier) that needs a
   * tombstone.
   */
  hasPartitionMetadataRecord = false;
  readonly subscriptions = new Subscriptions();
  private readonly membersById = new Map<string, ConsumerMember>();
  private readonly memberIdsByInstance = new Map<string, string>();
  private readonly targets = new Map<string, Target>();
  /**
   * The owner of each assigned or pending-revocation partition, keyed by topic ID and partition.
   */
  private readonly owners = new Map<string, Map<number, string>>();
  private readonly assignorVotes = new Map<string, number>();
  private readonly classicProtocols = new Map<string, number>();
  private classicMembers = 0;
  /** Not persisted. The epoch detects a refresh whose records were later rejected. */
  private metadataRefresh = { at: 0, epoch: 0 };

  constructor(readonly groupId: string) {}

  get members(): ReadonlyMap<string, ConsumerMember> {
    return this.membersById;
  }

  get memberCount(): number {
    return this.membersById.size;
  }

  get isEmpty(): boolean {
    return this.membersById.size === 0;
  }

  hasMember(memberId: string): boolean {
    return this.membersById.has(memberId);
  }

  /** Returns the member, or throws UNKNOWN_MEMBER_ID. */
  requireMember(memberId: string): ConsumerMember {
    const member = this.membersById.get(memberId);
    if (member !== undefined) return member;
    throw new KafkaError(
      "UNKNOWN_MEMBER_ID",
      `Member ${memberId} is not a member of group ${this.groupId}.`,
    );
  }

  /** Returns the static member with this instance ID (KIP-345). */
  staticMember(instanceId: string): ConsumerMember | undefined {
    const memberId = this.memberIdsByInstance.get(instanceId);
    return memberId === undefined ? undefined : this.membersById.get(memberId);
  }

  get state(): ConsumerGroupState {
    if (this.isEmpty) return "Empty";
    if (this.groupEpoch > this.assignmentEpoch) return "Assigning";
    for (const member of this.membersById.values()) {
      if (!isReconciledTo(member, this.assignmentEpoch)) return "Reconciling";
    }
    return "Stable";
  }

  get stateName(): string {
    return this.state;
  }

  /** Returns a member's target assignment, or undefined if none has been computed. */
  targetOf(memberId: string): Target | undefined {
    return this.targets.get(memberId);
  }

  /**
   * Like `targetOf`, but a static member gets the target of the member that has its instance ID.
   */
  targetFor(member: ConsumerMember): Target {
    const { memberId, instanceId } = member;
    const ownerId = instanceId === null ? memberId : this.memberIdsByInstance.get(instanceId);
    return ownerId === undefined ? NO_TARGET : this.targets.get(ownerId) ?? NO_TARGET;
  }

  /** Whether the partition is assigned to a member or pending revocation. */
  isOwned(topicId: string, partition: number): boolean {
    return this.owners.get(topicId)?.has(partition) === true;
  }

  /**
   * Returns the assignor that most members request after `before` is replaced by `after`, or null
   * if no member requests one. `uniform` wins a tie with `range`.
   */
  preferredAssignor(
    before: ConsumerMember | null = null,
    after: ConsumerMember | null = null,
  ): string | null {
    const votes = new Map(this.assignorVotes);
    count(votes, before?.serverAssignor, -1);
    count(votes, after?.serverAssignor, 1);
    const [first] = [...votes].sort(([nameA, a], [nameB, b]) => b - a || (nameA < nameB ? 1 : -1));
    return first === undefined ? null : first[0];
  }

  /** The number of members that use the classic protocol. */
  get classicMemberCount(): number {
    return this.classicMembers;
  }

  /** Whether at least one of these protocols is supported by all classic members. */
  supportsClassicProtocol(names: Iterable<string>): boolean {
    for (const name of names) {
      if (this.isEmpty) return true;
      if ((this.classicProtocols.get(name) ?? 0) === this.classicMembers) return true;
    }
    return false;
  }

  // State changes applied by replay.

  setMember(member: ConsumerMember): void {
    const before = this.membersById.get(member.memberId) ?? null;
    if (before !== null) this.removeInstanceId(before);
    this.membersById.set(member.memberId, member);
    if (member.instanceId !== null) {
      this.memberIdsByInstance.set(member.instanceId, member.memberId);
    }
    this.recount(before, member);
  }

  removeMember(memberId: string): void {
    const before = this.membersById.get(memberId);
    if (before === undefined) return;
    this.membersById.delete(memberId);
    this.removeInstanceId(before);
    this.recount(before, null);
  }

  private removeInstanceId({ memberId, instanceId }: ConsumerMember): void {
    if (instanceId !== null && this.memberIdsByInstance.get(instanceId) === memberId) {
      this.memberIdsByInstance.delete(instanceId);
    }
  }

  private recount(before: ConsumerMember | null, after: ConsumerMember | null): void {
    this.subscriptions.replace(before, after);
    count(this.assignorVotes, before?.serverAssignor, -1);
    count(this.assignorVotes, after?.serverAssignor, 1);
    this.countClassic(before, -1);
    this.countClassic(after, 1);
    if (before !== null) {
      this.removeOwnership(before.memberId, before.assigned);
      this.removeOwnership(before.memberId, before.pendingRevocation);
    }
    if (after !== null) {
      this.addOwnership(after.memberId, after.assigned);
      this.addOwnership(after.memberId, after.pendingRevocation);
    }
  }

  private countClassic(member: ConsumerMember | null, delta: number): void {
    if (member === null || member.classic === null) return;
    this.classicMembers += delta;
    for (const { name } of member.classic.supportedProtocols) {
      count(this.classicProtocols, name, delta);
    }
  }

  private addOwnership(memberId: string, assignment: Assignment): void {
    for (const [topicId, epochs] of assignment) {
      let owners = this.owners.get(topicId);
      if (owners === undefined) this.owners.set(topicId, owners = new Map());
      for (const partition of epochs.keys()) owners.set(partition, memberId);
    }
  }

  private removeOwnership(memberId: string, assignment: Assignment): void {
    for (const [topicId, epochs] of assignment) {
      const owners = this.owners.get(topicId);
      if (owners === undefined) continue;
      for (const partition of epochs.keys()) {
        if (owners.get(partition) === memberId) owners.delete(partition);
      }
      if (owners.size === 0) this.owners.delete(topicId);
    }
  }

  setTarget(memberId: string, target: Target | null): void {
    if (target === null) this.targets.delete(memberId);
    else this.targets.set(memberId, target);
  }

  setResolvedPattern(pattern: string, resolved: ResolvedPattern | null): void {
    this.subscriptions.setResolved(pattern, resolved);
  }

  // Metadata refresh.

  needsMetadataRefresh(nowMs: number): boolean {
    const { at, epoch } = this.metadataRefresh;
    return nowMs >= at || this.groupEpoch < epoch;
  }

  /** Notes that the metadata was refreshed, resulting in group epoch `epoch`. */
  markMetadataRefreshed(nowMs: number, epoch: number): void {
    this.metadataRefresh = { at: nowMs + METADATA_REFRESH_INTERVAL_MS, epoch };
  }

  /** Forces a refresh on the next heartbeat, after a subscribed topic has changed. */
  requestMetadataRefresh(): void {
    this.metadataRefresh = { at: 0, epoch: 0 };
  }

  // Offset management and admin APIs.

  asListed(): ListedGroup {
    return {
      groupId: this.groupId,
      protocolType: "consumer",
      groupState: this.state,
      groupType: this.kind,
    };
  }

  checkOffsetCommit(origin: CommitOrigin): CommitPartitionCheck {
    return checkCommit(this, origin);
  }

  checkOffsetFetch(memberId: string | null, memberEpoch: number): void {
    checkFetch(this, memberId, memberEpoch);
  }

  checkOffsetDelete(): void {
    // Offsets of unsubscribed topics can be deleted even if the group has members.
  }

  checkDelete(): void {
    if (!this.isEmpty) throw new KafkaError("NON_EMPTY_GROUP");
  }

  isSubscribedTo(topic: string): boolean {
    return this.subscriptions.hasTopic(topic);
  }

  offsetExpiry(): OffsetExpiry {
    return {
      baseMs: (commitTimeMs) => commitTimeMs,
      retains: (topic) => this.isSubscribedTo(topic),
    };
  }

  tombstones(): GroupRecord[] {
    return groupTombstones(this);
  }

  cancelTimers(timers: CoordinatorTimers<GroupRecord>): void {
    const memberTimers = new MemberTimers(timers, this.groupId);
    for (const memberId of this.membersById.keys()) memberTimers.cancelAll(memberId);
    timers.cancel(patternTimerKey(this.groupId));
  }
}

/** Adjusts a count, and deletes the entry when it reaches zero. */
function count(counts: Map<string, number>, key: string | null | undefined, delta: number): void {
  if (key === null || key === undefined) return;
  const next = (counts.get(key) ?? 0) + delta;
  if (next > 0) counts.set(key, next);
  else counts.delete(key);
}
