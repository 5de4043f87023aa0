/** A group that uses the consumer protocol (KIP-848): its members and their assignments. */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorTimers } from "../../runtime/timers.ts";
import type { CommitOrigin, CommitPartitionCheck, OffsetExpiry } from "../group.ts";
import { type Assignment, NO_TARGET, type Target } from "../modern/assignment.ts";
import { type ConsumerMember, isReconciledTo } from "./member.ts";
import { ModernGroup } from "../modern/modern_group.ts";
import { checkCommit, checkFetch } from "./offset_checks.ts";
import { patternTimerKey } from "./pattern_resolution.ts";
import { consumerGroupTombstones } from "./records.ts";
import { type ResolvedPattern, Subscriptions } from "../modern/subscriptions.ts";

/** The states of Kafka's `ConsumerGroupState`. */
export type ConsumerGroupState = "Empty" | "Assigning" | "Reconciling" | "Stable";

export class ConsumerGroup extends ModernGroup<ConsumerMember, Target> {
  readonly kind = "consumer";
  /**
   * Whether the log has a legacy partition metadata record (Kafka 4.0 and earlier) that needs a
   * tombstone.
   */
  hasPartitionMetadataRecord = false;
  readonly subscriptions = new Subscriptions();
  /**
   * The owner of each assigned or pending-revocation partition, keyed by topic ID and partition.
   */
  private readonly owners = new Map<string, Map<number, string>>();
  private readonly assignorVotes = new Map<string, number>();
  private readonly classicProtocols = new Map<string, number>();
  private classicMembers = 0;

  get state(): ConsumerGroupState {
    if (this.isEmpty) return "Empty";
    if (this.groupEpoch > this.assignmentEpoch) return "Assigning";
    for (const member of this.members.values()) {
      if (!isReconciledTo(member, this.assignmentEpoch)) return "Reconciling";
    }
    return "Stable";
  }

  get stateName(): string {
    return this.state;
  }

  /**
   * Like `targetOf`, but a static member gets the target of the member that has its instance ID.
   */
  targetFor(member: ConsumerMember): Target {
    const { memberId, instanceId } = member;
    const ownerId = instanceId === null ? memberId : this.staticMember(instanceId)?.memberId;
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

  protected onMemberChanged(before: ConsumerMember | null, after: ConsumerMember | null): void {
    this.updateInstanceId((before ?? after)!.memberId, before?.instanceId, after?.instanceId);
    this.recount(before, after);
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

  setResolvedPattern(pattern: string, resolved: ResolvedPattern | null): void {
    this.subscriptions.setResolved(pattern, resolved);
  }

  usesAnyTopic(names: ReadonlySet<string>): boolean {
    return this.subscriptions.hasAnyTopic(names);
  }

  // Offset management and admin APIs.

  checkOffsetCommit(origin: CommitOrigin): CommitPartitionCheck {
    return checkCommit(this, origin);
  }

  checkOffsetFetch(memberId: string | null, memberEpoch: number): void {
    checkFetch(this, memberId, memberEpoch);
  }

  checkOffsetDelete(): void {
    // Offsets of unsubscribed topics can be deleted even if the group has members.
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
    return consumerGroupTombstones(this);
  }

  override cancelTimers(timers: CoordinatorTimers<GroupRecord>): void {
    super.cancelTimers(timers);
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
