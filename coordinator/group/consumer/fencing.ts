/** Removes members that leave or time out. */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { ConsumerGroupHeartbeatRequest } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { atEpoch, NO_ASSIGNMENT } from "../modern/assignment.ts";
import { ConsumerGroup } from "./consumer_group.ts";
import { type ConsumerMember } from "./member.ts";
import { MemberEpoch } from "../modern/modern_group.ts";
import { MemberTimeouts } from "../modern/member_timeouts.ts";
import { memberTombstones } from "../modern/records.ts";
import { requireStaticMember } from "../modern/static_members.ts";
import { emptyTargetRecords } from "../modern/epochs.ts";
import type { MetadataHasher } from "../modern/metadata_hash.ts";
import { assignmentRecord, epochRecord, patternTombstone } from "./records.ts";
import type { ProtocolMigration } from "./protocol_migration.ts";
import type { HeartbeatResponse } from "./heartbeat.ts";

export class Fencing extends MemberTimeouts<ConsumerGroup, ConsumerMember> {
  constructor(
    env: GroupEnvironment,
    private readonly hasher: MetadataHasher,
    private readonly migration: () => ProtocolMigration | null,
  ) {
    super(env, ConsumerGroup);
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
      () => this.onExpired("join", groupId, memberId),
    );
  }

  /** Fences a classic member unless it sends SyncGroup within `timeoutMs`. */
  scheduleSyncTimeout(groupId: string, memberId: string, timeoutMs: number): void {
    this.timersOf(groupId).schedule(
      "sync",
      memberId,
      timeoutMs,
      () => this.onExpired("sync", groupId, memberId),
    );
  }

  protected fenceExpired(
    group: ConsumerGroup,
    member: ConsumerMember,
  ): CoordinatorResult<GroupRecord> {
    return this.fence(group, [member], undefined);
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
    const records = members.flatMap(({ memberId }) => memberTombstones(group, memberId));
    const subscriptions = group.subscriptions.copy();
    for (const member of members) subscriptions.replace(member, null);
    for (const pattern of new Set(members.map((member) => member.subscribedTopicRegex))) {
      if (pattern === "" || subscriptions.subscriberCount(pattern) > 0) continue;
      records.push(patternTombstone(groupId, pattern));
      subscriptions.setResolved(pattern, null);
    }
    const metadataHash = this.hasher.hash(subscriptions.topicNames);
    records.push(epochRecord(groupId, group.groupEpoch + 1, metadataHash));
    records.push(...emptyTargetRecords(group, new Set(members).size));
    const timeoutMs = this.env.settings.consumerSessionTimeoutMs(groupId);
    return { records, response, onCommitted: this.endSessions(groupId, members, timeoutMs) };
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
