/**
 * The state that consumer, share and streams groups have in common (KIP-848's model): members, the
 * group epoch, and a target assignment for that epoch. Unless noted, it is rebuilt from records.
 */
import { elapsedSince } from "./elapsed.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorTimers } from "../../runtime/timers.ts";
import type {
  CommitOrigin,
  CommitPartitionCheck,
  Group,
  ListedGroup,
  ModernGroupKind,
  OffsetExpiry,
} from "../group.ts";
import { MemberTimers } from "./member_timers.ts";

/** Member epochs with a special meaning. */
export const MemberEpoch = { JOIN: 0, LEAVE: -1, LEAVE_STATIC: -2 } as const;

/** Members are immutable: every update creates a new object. */
export interface ModernMember {
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly previousMemberEpoch: number;
}

/** The initial group epoch and assignment epoch. */
export const FIRST_EPOCH = 1;

/** How long a group's view of its topics stays valid unless a refresh is requested. */
const METADATA_REFRESH_INTERVAL_MS = 0x7fffffff;

/** `M` is a member, and `T` is one member's target assignment: partitions or tasks. */
export abstract class ModernGroup<M extends ModernMember = ModernMember, T = unknown>
  implements Group {
  abstract readonly kind: ModernGroupKind;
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
  /** Whether a target assignment is being computed or stored in the background. Not persisted. */
  isAssigning = false;
  private readonly membersById = new Map<string, M>();
  private readonly memberIdsByInstance = new Map<string, string>();
  private readonly targetsById = new Map<string, T>();
  /** Not persisted. The epoch detects a refresh whose records were later rejected. */
  private metadataRefresh = { at: 0, epoch: 0 };

  constructor(readonly groupId: string) {}

  abstract get stateName(): string;
  /** Whether the group's metadata hash depends on any of these topics. */
  abstract usesAnyTopic(names: ReadonlySet<string>): boolean;
  /** Updates derived state. `before` is null for a new member, and `after` for a removed one. */
  protected abstract onMemberChanged(before: M | null, after: M | null): void;
  abstract checkOffsetCommit(origin: CommitOrigin): CommitPartitionCheck;
  abstract checkOffsetFetch(memberId: string | null, memberEpoch: number): void;
  abstract checkOffsetDelete(): void;
  abstract isSubscribedTo(topic: string): boolean;
  abstract offsetExpiry(): OffsetExpiry | null;
  abstract tombstones(): GroupRecord[];

  get members(): ReadonlyMap<string, M> {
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
  requireMember(memberId: string): M {
    const member = this.membersById.get(memberId);
    if (member !== undefined) return member;
    throw new KafkaError(
      "UNKNOWN_MEMBER_ID",
      `Member ${memberId} is not a member of group ${this.groupId}.`,
    );
  }

  /** Returns the static member with this instance ID (KIP-345). */
  staticMember(instanceId: string | null): M | undefined {
    const memberId = instanceId === null ? undefined : this.memberIdsByInstance.get(instanceId);
    return memberId === undefined ? undefined : this.membersById.get(memberId);
  }

  /** A group type with static members calls this for every change to a member. */
  protected updateInstanceId(
    memberId: string,
    before?: string | null,
    after?: string | null,
  ): void {
    const index = this.memberIdsByInstance;
    if (typeof before === "string" && index.get(before) === memberId) index.delete(before);
    if (typeof after === "string") index.set(after, memberId);
  }

  /** Throws GROUP_MAX_SIZE_REACHED if adding the member would exceed `sizeMax`. */
  requireCapacity(memberId: string, sizeMax: number, instanceId: string | null = null): void {
    if (this.memberCount < sizeMax || this.hasMember(memberId)) return;
    if (this.staticMember(instanceId) !== undefined) return;
    throw new KafkaError(
      "GROUP_MAX_SIZE_REACHED",
      `The ${this.kind} group has reached its maximum capacity of ${sizeMax} members.`,
    );
  }

  get targets(): ReadonlyMap<string, T> {
    return this.targetsById;
  }

  /** Returns a member's target assignment, or undefined if none has been computed. */
  targetOf(memberId: string): T | undefined {
    return this.targetsById.get(memberId);
  }

  /**
   * Whether the assignment interval has elapsed. Returns true if the last assignment time is
   * unknown.
   */
  mayAssign(intervalMs: number, nowMs: number): boolean {
    const { assignmentTimestamp: lastMs } = this;
    return lastMs === 0 || elapsedSince(lastMs, nowMs) >= intervalMs;
  }

  // State changes applied by replay.

  setMember(member: M): void {
    const before = this.membersById.get(member.memberId) ?? null;
    this.membersById.set(member.memberId, member);
    this.onMemberChanged(before, member);
  }

  removeMember(memberId: string): void {
    const before = this.membersById.get(memberId);
    if (before === undefined) return;
    this.membersById.delete(memberId);
    this.onMemberChanged(before, null);
  }

  setTarget(memberId: string, target: T | null): void {
    if (target === null) this.targetsById.delete(memberId);
    else this.targetsById.set(memberId, target);
  }

  /** Applies a TargetAssignmentMetadata record or its tombstone. */
  setTargetMetadata(value: { assignmentEpoch: number; assignmentTimestamp: number } | null): void {
    this.assignmentEpoch = value?.assignmentEpoch ?? -1;
    this.assignmentTimestamp = value?.assignmentTimestamp ?? 0;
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

  // Admin APIs.

  asListed(): ListedGroup {
    const { groupId, kind, stateName } = this;
    return { groupId, protocolType: kind, groupState: stateName, groupType: kind };
  }

  checkDelete(): void {
    if (!this.isEmpty) throw new KafkaError("NON_EMPTY_GROUP");
  }

  cancelTimers(timers: CoordinatorTimers<GroupRecord>): void {
    const memberTimers = new MemberTimers(timers, this.groupId);
    for (const memberId of this.membersById.keys()) memberTimers.cancelAll(memberId);
  }
}
