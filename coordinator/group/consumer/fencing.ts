/** Removes members that leave or time out. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { ConsumerGroupHeartbeatRequest } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { atEpoch, NO_ASSIGNMENT } from "./assignment.ts";
import { ConsumerGroup } from "./consumer_group.ts";
import { type ConsumerMember, MemberEpoch } from "./member.ts";
import { MemberTimers } from "./member_timers.ts";
import type { MetadataHasher } from "./metadata_hash.ts";
import { assignmentRecord, epochRecord, memberTombstones, patternTombstone } from "./records.ts";
import type { ProtocolMigration } from "./protocol_migration.ts";
import type { HeartbeatResponse } from "./heartbeat.ts";

export class Fencing {
  constructor(
    private readonly env: GroupEnvironment,
    private readonly hasher: MetadataHasher,
    private readonly migration: () => ProtocolMigration | null,
  ) {}

  timersOf(groupId: string): MemberTimers {
    return new MemberTimers(this.env.context.timers, groupId);
  }

  /** Fences the member unless it sends a heartbeat within `timeoutMs`. */
  scheduleSessionTimeout(groupId: string, memberId: string, timeoutMs: number): void {
    this.timersOf(groupId).schedule(
      "session",
      memberId,
      timeoutMs,
      () => this.fenceOnTimeout(groupId, memberId, "session timeout"),
    );
  }

  /** Fences the member unless it advances past its current epoch within its rebalance timeout. */
  scheduleRebalanceTimeout(groupId: string, member: ConsumerMember): void {
    const { memberId, memberEpoch, rebalanceTimeoutMs } = member;
    this.timersOf(groupId).schedule(
      "rebalance",
      memberId,
      rebalanceTimeoutMs,
      () => this.fenceOnTimeout(groupId, memberId, "rebalance timeout", memberEpoch),
    );
  }

  /**
   * Fences a classic member unless it rejoins within `timeoutMs` of the first
   * REBALANCE_IN_PROGRESS.
   */
  scheduleJoinTimeout(groupId: string, memberId: string, timeoutMs: number): void {
    this.timersOf(groupId).scheduleIfAbsent(
      "join",
      memberId,
      timeoutMs,
      () => this.fenceOnTimeout(groupId, memberId, "join timeout"),
    );
  }

  /** Fences a classic member unless it sends SyncGroup within `timeoutMs`. */
  scheduleSyncTimeout(groupId: string, memberId: string, timeoutMs: number): void {
    this.timersOf(groupId).schedule(
      "sync",
      memberId,
      timeoutMs,
      () => this.fenceOnTimeout(groupId, memberId, "sync timeout"),
    );
  }

  /** Does nothing if the member has already left or is no longer at `expectedEpoch`. */
  private fenceOnTimeout(
    groupId: string,
    memberId: string,
    reason: string,
    expectedEpoch?: number,
  ): CoordinatorResult<GroupRecord> {
    const group = this.env.groups.find(groupId);
    const member = group instanceof ConsumerGroup ? group.members.get(memberId) : undefined;
    if (member === undefined || member.memberEpoch !== (expectedEpoch ?? member.memberEpoch)) {
      return { records: [], response: undefined };
    }
    this.env.context.logger.info("fencing consumer group member", { groupId, memberId, reason });
    return this.fence(group as ConsumerGroup, [member], undefined);
  }

  /**
   * Removes members and bumps the group epoch, so that their partitions are reassigned. If only
   * classic members remain, the group may be downgraded instead.
   */
  fence<R>(
    group: ConsumerGroup,
    members: readonly ConsumerMember[],
    response: R,
  ): CoordinatorResult<GroupRecord, R> {
    if (members.length === 0) return { records: [], response };
    const downgraded = this.migration()?.downgrade(group, members) ?? null;
    if (downgraded !== null) return { records: downgraded, response };
    const { groupId } = group;
    const records = members.flatMap(({ memberId }) => memberTombstones(groupId, memberId));
    const subscriptions = group.subscriptions.copy();
    for (const member of members) subscriptions.replace(member, null);
    for (const pattern of new Set(members.map((member) => member.subscribedTopicRegex))) {
      if (pattern === "" || subscriptions.subscriberCount(pattern) > 0) continue;
      records.push(patternTombstone(groupId, pattern));
      subscriptions.setResolved(pattern, null);
    }
    const metadataHash = this.hasher.hash(subscriptions.topicNames);
    records.push(epochRecord(groupId, group.groupEpoch + 1, metadataHash));
    const timers = this.timersOf(groupId);
    for (const { memberId } of members) timers.cancelAll(memberId);
    return { records, response };
  }

  /**
   * Handles a leave heartbeat. Throws GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID.
   */
  leave(
    group: ConsumerGroup,
    { instanceId, memberId, memberEpoch }: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<GroupRecord, HeartbeatResponse> {
    const response = { memberId, memberEpoch };
    if (instanceId === null) return this.fence(group, [group.requireMember(memberId)], response);
    const member = requireStaticMember(group, instanceId, memberId);
    if (memberEpoch !== MemberEpoch.LEAVE_STATIC) return this.fence(group, [member], response);
    // Reset the assignment epochs to 0, so that they are valid for the member that rejoins with
    // this instance ID.
    const departed = {
      ...member,
      memberEpoch: MemberEpoch.LEAVE_STATIC,
      assigned: atEpoch(member.assigned, 0),
      pendingRevocation: NO_ASSIGNMENT,
    };
    return { records: [assignmentRecord(group.groupId, departed)], response };
  }
}

/**
 * Returns the static member. Throws UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if its member ID
 * differs.
 */
export function requireStaticMember(
  group: ConsumerGroup,
  instanceId: string,
  memberId: string,
): ConsumerMember {
  const member = group.staticMember(instanceId);
  if (member === undefined) {
    throw new KafkaError("UNKNOWN_MEMBER_ID", `Instance id ${instanceId} is unknown.`);
  }
  if (member.memberId !== memberId) {
    throw new KafkaError(
      "FENCED_INSTANCE_ID",
      `Static member ${memberId} with instance id ${instanceId} was fenced by member ` +
        `${member.memberId}.`,
    );
  }
  return member;
}
