/**
 * Handles ConsumerGroupHeartbeat (68, KIP-848), with which members join, stay alive, acknowledge
 * assignments and leave.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { listPartitions, sameAssignment } from "../modern/assignment.ts";
import { ConsumerGroup } from "./consumer_group.ts";
import type { Fencing } from "./fencing.ts";
import { existingMember, joiningMember } from "./member_resolution.ts";
import { type ConsumerMember, sameMetadata } from "./member.ts";
import { sameNames } from "../modern/subscriptions.ts";
import { MemberEpoch } from "../modern/modern_group.ts";
import type { Patterns } from "./patterns.ts";
import type { ProtocolMigration } from "./protocol_migration.ts";
import type { Rebalancing } from "./rebalancing.ts";
import { memberRecord } from "./records.ts";

export type HeartbeatResponse = ConsumerGroupHeartbeatResponse;

interface HeartbeatDependencies {
  readonly patterns: Patterns;
  readonly rebalancing: Rebalancing;
  readonly fencing: Fencing;
}

export class HeartbeatHandler {
  private readonly patterns: Patterns;
  private readonly rebalancing: Rebalancing;
  private readonly fencing: Fencing;

  constructor(
    private readonly env: GroupEnvironment,
    { patterns, rebalancing, fencing }: HeartbeatDependencies,
    private readonly migration: () => ProtocolMigration | null,
  ) {
    this.patterns = patterns;
    this.rebalancing = rebalancing;
    this.fencing = fencing;
  }

  /**
   * Handles a request that has passed `checkConsumerGroupHeartbeat`. Throws GROUP_ID_NOT_FOUND,
   * GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID,
   * UNRELEASED_INSTANCE_ID or INVALID_REGULAR_EXPRESSION.
   */
  handle(
    origin: RequestOrigin,
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<GroupRecord, HeartbeatResponse> {
    const { groupId, memberEpoch } = request;
    if (memberEpoch === MemberEpoch.LEAVE || memberEpoch === MemberEpoch.LEAVE_STATIC) {
      return this.fencing.leave(this.requireGroup(groupId), request);
    }
    const records: GroupRecord[] = [];
    const isJoining = memberEpoch === MemberEpoch.JOIN;
    const group = isJoining ? this.groupToJoin(groupId, records) : this.requireGroup(groupId);
    group.requireCapacity(request.memberId, this.env.settings.consumerSizeMax, request.instanceId);
    const memberId = request.memberId === ""
      ? randomUuid(this.env.context.random)
      : request.memberId;
    const before = isJoining
      ? joiningMember(group, memberId, request, records)
      : existingMember(group, memberId, request);
    const after = this.advance(group, before, origin, request, records);
    this.fencing.scheduleSessionTimeout(
      groupId,
      memberId,
      this.env.settings.consumerSessionTimeoutMs(groupId),
    );
    return { records, response: this.buildResponse(request, before, after) };
  }

  private advance(
    group: ConsumerGroup,
    before: ConsumerMember,
    origin: RequestOrigin,
    request: ConsumerGroupHeartbeatRequest,
    records: GroupRecord[],
  ): ConsumerMember {
    const after = applyRequest(before, origin, request);
    if (!sameMetadata(before, after)) records.push(memberRecord(group.groupId, after));
    const namesChanged = !sameNames(before.subscribedTopicNames, after.subscribedTopicNames);
    const pattern = this.patterns.update(group, before, after, records, origin.topicAccess);
    const change = { group, before, after };
    // An unresolved pattern bumps the epoch later, when it is resolved.
    const bump = namesChanged || pattern === "resolved" || this.rebalancing.changesAssignor(change);
    const groupEpoch = this.rebalancing.updateSubscription(change, bump, records);
    const target = this.rebalancing.updateTarget(change, groupEpoch, records);
    const subscriptionChanged = namesChanged || pattern !== "none";
    return this.rebalancing.reconcile(
      group,
      after,
      target,
      subscriptionChanged,
      request.topicPartitions,
      records,
    );
  }

  private buildResponse(
    request: ConsumerGroupHeartbeatRequest,
    before: ConsumerMember,
    after: ConsumerMember,
  ): HeartbeatResponse {
    // A client sends a full request when it has lost or distrusts its state, so resend the
    // assignment.
    const isFullRequest = request.rebalanceTimeoutMs !== -1 && request.topicPartitions !== null &&
      (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null);
    const sendsAssignment = request.memberEpoch === MemberEpoch.JOIN || isFullRequest ||
      !sameAssignment(before.assigned, after.assigned);
    return {
      memberId: after.memberId,
      memberEpoch: after.memberEpoch,
      heartbeatIntervalMs: this.env.settings.consumerHeartbeatIntervalMs(request.groupId),
      assignment: sendsAssignment ? { topicPartitions: listPartitions(after.assigned) } : null,
    };
  }

  private requireGroup(groupId: string): ConsumerGroup {
    const group = this.env.groups.require(groupId);
    if (group instanceof ConsumerGroup) return group;
    throw new KafkaError("GROUP_ID_NOT_FOUND", `Group ${groupId} is not a consumer group.`);
  }

  /**
   * Returns the group to join. A new group is stored when its first member's records are replayed.
   * A classic group is replaced if it is empty, and otherwise upgraded if allowed.
   */
  private groupToJoin(groupId: string, records: GroupRecord[]): ConsumerGroup {
    const { groups, context } = this.env;
    const group = groups.find(groupId);
    if (group === undefined) return new ConsumerGroup(groupId);
    if (group instanceof ConsumerGroup) return group;
    if (group.kind !== "classic") return this.requireGroup(groupId);
    if (!group.isEmpty) {
      return this.migration()?.upgrade(group, records) ?? this.requireGroup(groupId);
    }
    records.push(...group.tombstones());
    group.cancelTimers(context.timers);
    return new ConsumerGroup(groupId);
  }
}

/** Applies a request to a member. Omitted fields keep their values. */
function applyRequest(
  member: ConsumerMember,
  origin: RequestOrigin,
  request: ConsumerGroupHeartbeatRequest,
): ConsumerMember {
  const { rebalanceTimeoutMs, subscribedTopicNames: names } = request;
  return {
    ...member,
    instanceId: request.instanceId ?? member.instanceId,
    rackId: request.rackId ?? member.rackId,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? member.rebalanceTimeoutMs : rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? member.serverAssignor,
    subscribedTopicNames: names === null ? member.subscribedTopicNames : new Set(names),
    subscribedTopicRegex: request.subscribedTopicRegex ?? member.subscribedTopicRegex,
    clientId: origin.clientId,
    clientHost: origin.clientHost,
    classic: null,
  };
}
