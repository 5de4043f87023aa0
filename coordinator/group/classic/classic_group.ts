/**
 * A group that uses the classic protocol: its state, its members, their pending requests, and the
 * members it is still waiting for. This class only holds state; the sibling files implement the
 * protocol.
 *
 * Only empty groups and completed assignments are persisted. Intermediate states exist only in
 * memory, so a reloaded coordinator reverts to the last persisted generation.
 */
import { invariant } from "../../../lib/invariant.ts";
import { ErrorCode, type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { JoinGroupResponse } from "../../../protocol/messages/11_join_group.ts";
import type { SyncGroupResponse } from "../../../protocol/messages/14_sync_group.ts";
import type {
  CommitOrigin,
  CommitPartitionCheck,
  Group,
  ListedGroup,
  OffsetExpiry,
} from "../group.ts";
import {
  type ClassicMember,
  type MemberProtocol,
  type MemberSettings,
  NO_ASSIGNMENT,
} from "./classic_member.ts";
import { groupTombstone } from "./group_record.ts";
import { checkCommit, checkOffsetDeletion, offsetExpiry } from "./offset_rules.ts";
import { chooseProtocol, ProtocolSupport } from "./protocol_support.ts";
import { CONSUMER_PROTOCOL_TYPE, subscribedTopics } from "./subscription.ts";
import { PendingResponses, type ResponseCallback } from "./pending_responses.ts";
import { MemberSizes } from "./member_sizes.ts";

/**
 * The states of Kafka's `ClassicGroupState`. A group becomes Dead when its coordinator is unloaded.
 */
export type ClassicGroupState =
  | "Empty"
  | "PreparingRebalance"
  | "CompletingRebalance"
  | "Stable"
  | "Dead";

/** The valid previous states of each state. */
const VALID_PREVIOUS_STATES: Readonly<Record<ClassicGroupState, readonly ClassicGroupState[]>> = {
  Empty: ["PreparingRebalance"],
  PreparingRebalance: ["Stable", "CompletingRebalance", "Empty"],
  CompletingRebalance: ["PreparingRebalance"],
  Stable: ["CompletingRebalance"],
  Dead: ["Stable", "PreparingRebalance", "CompletingRebalance", "Empty", "Dead"],
};

export type JoinCallback = ResponseCallback<JoinGroupResponse>;
export type SyncCallback = ResponseCallback<SyncGroupResponse>;

/** The initial state of a group. */
export interface InitialGroupState {
  readonly state?: "Empty" | "Stable";
  readonly generation?: number;
  readonly protocolType?: string | null;
  readonly protocolName?: string | null;
  readonly leaderId?: string | null;
  /** Unix time in milliseconds, or null if unknown. */
  readonly stateSinceMs: number | null;
}

const NO_RECORDS: readonly GroupRecord[] = [];

export class ClassicGroup implements Group {
  readonly kind = "classic";
  /** The tombstones of a group that had this ID earlier. See `repairReplacedGroups`. */
  inheritedTombstones: readonly GroupRecord[] = NO_RECORDS;
  private current: ClassicGroupState;
  private previous: ClassicGroupState = "Dead";
  /**
   * When the current state was entered (Unix time in milliseconds), or null if the record has no
   * timestamp.
   */
  stateSinceMs: number | null;
  /** Incremented each time the join phase of a rebalance completes. */
  generation: number;
  protocolType: string | null;
  protocolName: string | null;
  leaderId: string | null;
  /** The topics that the members subscribe to, or null if unknown. */
  private topics: ReadonlySet<string> | null = null;
  private readonly membersById = new Map<string, ClassicMember>();
  private readonly memberIdsByInstance = new Map<string, string>();
  private readonly support = new ProtocolSupport();
  /** Pending JoinGroup requests of the members that have joined the current rebalance. */
  readonly joins = new PendingResponses<JoinGroupResponse>((memberId, errorCode) => ({
    memberId,
    errorCode,
  }));
  /** Pending SyncGroup requests of the members that are waiting for the leader's assignment. */
  readonly syncs = new PendingResponses<SyncGroupResponse>((_, errorCode) => ({ errorCode }));
  /** Member IDs issued to clients that have not yet rejoined with them (KIP-394). */
  readonly pendingMembers = new Set<string>();
  readonly memberUsage: MemberSizes = new MemberSizes();
  /** Members that have not sent SyncGroup in this generation. */
  readonly pendingSyncs = new Set<string>();
  /** Whether a member joined during the initial rebalance delay. */
  newMemberAdded = false;
  /** The last generation whose assignment was submitted to the log. */
  assignedGeneration = -1;

  constructor(readonly groupId: string, initial: InitialGroupState) {
    this.current = initial.state ?? "Empty";
    this.generation = initial.generation ?? 0;
    this.protocolType = initial.protocolType ?? null;
    this.protocolName = initial.protocolName ?? null;
    this.leaderId = initial.leaderId ?? null;
    this.stateSinceMs = initial.stateSinceMs;
  }

  /**
   * Creates a stable group from the members of a group that used another protocol. The first member
   * is the leader. Selects `protocolName`; the caller may set assignments afterward.
   */
  static fromMembers(
    groupId: string,
    protocolType: string,
    generation: number,
    members: Iterable<ClassicMember>,
    nowMs: number,
  ): ClassicGroup {
    const group = new ClassicGroup(groupId, { state: "Stable", generation, stateSinceMs: nowMs });
    for (const member of members) group.add(member, protocolType);
    group.protocolName = group.chosenProtocol();
    group.refreshSubscription();
    return group;
  }

  get state(): ClassicGroupState {
    return this.current;
  }

  get stateName(): string {
    return this.current;
  }

  /** Whether the group is preparing its first rebalance since it was empty. */
  get isInitialRebalance(): boolean {
    return this.current === "PreparingRebalance" && this.previous === "Empty";
  }

  get canRebalance(): boolean {
    return VALID_PREVIOUS_STATES.PreparingRebalance.includes(this.current);
  }

  /** Throws if the transition is invalid. */
  transitionTo(state: ClassicGroupState, nowMs: number): void {
    if (!VALID_PREVIOUS_STATES[state].includes(this.current)) {
      invariant(false, `group ${this.groupId} never moves from ${this.current} to ${state}`);
    }
    this.previous = this.current;
    this.current = state;
    this.stateSinceMs = nowMs;
  }

  /**
   * Starts the next generation with the current members. The group becomes Empty if it has none.
   */
  startNextGeneration(nowMs: number): void {
    const isEmpty = this.membersById.size === 0;
    invariant(this.current === "PreparingRebalance", "a generation follows a join phase");
    invariant(isEmpty || this.joins.has(this.leaderId!), "the leader has joined its generation");
    invariant(this.syncs.size === 0, "no SyncGroup request outlives its generation");
    this.generation++;
    this.protocolName = isEmpty ? null : this.chosenProtocol();
    this.refreshSubscription();
    this.transitionTo(isEmpty ? "Empty" : "CompletingRebalance", nowMs);
    this.pendingSyncs.clear();
  }

  // Members.

  get members(): ReadonlyMap<string, ClassicMember> {
    return this.membersById;
  }

  get memberCount(): number {
    return this.membersById.size;
  }

  get isEmpty(): boolean {
    return this.current === "Empty";
  }

  /** Whether the group only stores offsets for consumers that assign partitions manually. */
  get isSimple(): boolean {
    return this.protocolType === null && this.isEmpty && this.pendingMembers.size === 0;
  }

  hasMember(memberId: string): boolean {
    return this.membersById.has(memberId);
  }

  /** Returns the static member with this instance ID (KIP-345). */
  staticMember(instanceId: string): ClassicMember | undefined {
    const memberId = this.memberIdsByInstance.get(instanceId);
    return memberId === undefined ? undefined : this.membersById.get(memberId);
  }

  /** Throws UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if another member has the instance ID. */
  requireMember(memberId: string, instanceId: string | null): ClassicMember {
    if (instanceId !== null) {
      const currentMemberId = this.memberIdsByInstance.get(instanceId);
      if (currentMemberId === undefined) throw new KafkaError("UNKNOWN_MEMBER_ID");
      if (currentMemberId !== memberId) throw new KafkaError("FENCED_INSTANCE_ID");
    }
    const member = this.membersById.get(memberId);
    if (member === undefined) throw new KafkaError("UNKNOWN_MEMBER_ID");
    return member;
  }

  add(member: ClassicMember, protocolType: string, respond: JoinCallback | null = null): void {
    const { memberId, instanceId } = member;
    if (this.membersById.size === 0) this.protocolType = protocolType;
    this.leaderId ??= memberId;
    this.membersById.set(memberId, member);
    this.memberUsage.set(memberId, member);
    if (instanceId !== null) this.memberIdsByInstance.set(instanceId, memberId);
    this.support.add(member.protocols);
    if (respond !== null) this.joins.wait(memberId, respond);
    this.pendingMembers.delete(memberId);
  }

  /**
   * Removes a member or pending member. Its pending requests fail with UNKNOWN_MEMBER_ID, so a live
   * client rejoins as a new member.
   */
  remove(memberId: string): void {
    const member = this.membersById.get(memberId);
    if (member !== undefined) {
      this.membersById.delete(memberId);
      this.support.remove(member.protocols);
      if (member.instanceId !== null) this.memberIdsByInstance.delete(member.instanceId);
    }
    this.joins.respond(memberId, { errorCode: ErrorCode.UNKNOWN_MEMBER_ID });
    this.syncs.fail(memberId, "UNKNOWN_MEMBER_ID");
    this.pendingMembers.delete(memberId);
    this.pendingSyncs.delete(memberId);
    this.memberUsage.delete(memberId);
    if (this.leaderId === memberId) {
      const [next] = this.membersById.keys();
      this.leaderId = next ?? null;
    }
  }

  /** Updates the settings of a member that rejoins. */
  update(member: ClassicMember, settings: MemberSettings): void {
    this.support.remove(member.protocols);
    member.settings = settings;
    this.memberUsage.set(member.memberId, member);
    this.support.add(member.protocols);
  }

  /**
   * Gives a static member a new ID (KIP-345). Pending requests under the old ID fail with
   * FENCED_INSTANCE_ID.
   */
  replaceStatic(old: ClassicMember, newId: string): ClassicMember {
    const { memberId } = old;
    this.joins.fail(memberId, "FENCED_INSTANCE_ID");
    this.syncs.fail(memberId, "FENCED_INSTANCE_ID");
    const member = old.withId(newId);
    this.membersById.delete(memberId);
    this.membersById.set(newId, member);
    this.memberUsage.delete(memberId);
    this.memberUsage.set(newId, member);
    if (member.instanceId !== null) this.memberIdsByInstance.set(member.instanceId, newId);
    if (this.leaderId === memberId) this.leaderId = newId;
    return member;
  }

  /** The longest rebalance timeout of any member. */
  get rebalanceTimeoutMs(): number {
    let longest = 0;
    for (const { rebalanceTimeoutMs } of this.membersById.values()) {
      longest = Math.max(longest, rebalanceTimeoutMs);
    }
    return longest;
  }

  // Leader election and protocol selection.

  isLeader(memberId: string): boolean {
    return this.leaderId === memberId;
  }

  /** Ensures that the leader is a member that has rejoined. Returns false if no member has. */
  electJoinedLeader(): boolean {
    if (this.leaderId === null) return false;
    if (this.joins.has(this.leaderId)) return true;
    for (const memberId of this.membersById.keys()) {
      if (!this.joins.has(memberId)) continue;
      this.leaderId = memberId;
      return true;
    }
    return false;
  }

  /** Whether a member with these protocols is compatible with all current members. */
  supports(protocolType: string, protocols: readonly MemberProtocol[]): boolean {
    if (this.isEmpty) return protocolType !== "" && protocols.length > 0;
    return this.protocolType === protocolType &&
      protocols.some(({ name }) => this.support.count(name) === this.membersById.size);
  }

  /** Returns the protocol that wins the members' vote. */
  chosenProtocol(): string {
    const isCommon = (name: string) => this.support.count(name) === this.membersById.size;
    return chooseProtocol(this.membersById.values(), isCommon);
  }

  get usesConsumerProtocol(): boolean {
    return this.protocolType === CONSUMER_PROTOCOL_TYPE;
  }

  refreshSubscription(): void {
    this.topics = this.usesConsumerProtocol
      ? subscribedTopics(this.membersById.values(), this.protocolName)
      : null;
  }

  get isSubscriptionKnown(): boolean {
    return this.topics !== null;
  }

  isSubscribedTo(topic: string): boolean {
    return this.topics === null ? this.usesConsumerProtocol : this.topics.has(topic);
  }

  setAssignments(assignments: ReadonlyMap<string, Uint8Array>): void {
    for (const member of this.membersById.values()) {
      member.assignment = assignments.get(member.memberId) ?? NO_ASSIGNMENT;
    }
  }

  // Pending requests.

  /** Whether all members have rejoined and no pending members remain. */
  get hasAllJoined(): boolean {
    return this.joins.size === this.membersById.size && this.pendingMembers.size === 0;
  }

  /** Whether the member counts as alive without heartbeats because it is waiting for a response. */
  isAwaitingResponse({ memberId, isNew }: ClassicMember): boolean {
    return !isNew && (this.joins.has(memberId) || this.syncs.has(memberId));
  }

  /** Fails all pending JoinGroup and SyncGroup requests. */
  failPendingRequests(error: ErrorName): void {
    this.joins.failAll(error);
    this.syncs.failAll(error);
  }

  // Offset management and admin APIs.

  asListed(): ListedGroup {
    return {
      groupId: this.groupId,
      protocolType: this.protocolType ?? "",
      groupState: this.current,
      groupType: this.kind,
    };
  }

  checkOffsetCommit(origin: CommitOrigin): CommitPartitionCheck {
    return checkCommit(this, origin);
  }

  checkOffsetFetch(): void {
    // Classic groups do not validate membership on offset fetches.
  }

  checkOffsetDelete(): void {
    checkOffsetDeletion(this);
  }

  /** Throws NON_EMPTY_GROUP. */
  checkDelete(): void {
    if (!this.isEmpty) throw new KafkaError("NON_EMPTY_GROUP");
  }

  offsetExpiry(): OffsetExpiry | null {
    return offsetExpiry(this);
  }

  tombstones(): GroupRecord[] {
    return [groupTombstone(this.groupId), ...this.inheritedTombstones];
  }

  cancelTimers(): void {
    // Timers are canceled when the tombstone is replayed. If the append fails, sessions must still
    // expire.
  }
}
