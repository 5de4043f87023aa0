/**
 * Serves classic members of consumer groups (KIP-848). The member epoch acts as the generation, and
 * the coordinator computes the assignment. As in the classic protocol, heartbeat responses signal a
 * rebalance.
 */
import { DecodeError } from "../../../protocol/codec/reader.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { JoinGroupRequest } from "../../../protocol/messages/11_join_group.ts";
import type { HeartbeatRequest } from "../../../protocol/messages/12_heartbeat.ts";
import type { LeaveGroupRequest } from "../../../protocol/messages/13_leave_group.ts";
import type { SyncGroupRequest } from "../../../protocol/messages/14_sync_group.ts";
import type { JoinCallback, SyncCallback } from "../classic/classic_group.ts";
import type { ClassicMembersOfConsumerGroups, HeartbeatResult } from "../classic/classic_groups.ts";
import { leaveResponse, type LeaveResult, type LeavingMember } from "../classic/leaves.ts";
import type { Result } from "../classic/rebalances.ts";
import { CONSUMER_PROTOCOL_TYPE } from "../classic/subscription.ts";
import { epochsOf, NO_TARGET } from "../modern/assignment.ts";
import { ConsumerGroup } from "../consumer/consumer_group.ts";
import { requireStaticMember } from "../modern/static_members.ts";
import type { Fencing } from "../consumer/fencing.ts";
import {
  type ClassicMemberMetadata,
  type ConsumerMember,
  MemberState,
} from "../consumer/member.ts";
import { writeAssignment } from "../embedded_protocol.ts";
import type { Group, RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { toClientError } from "../../runtime/client_error.ts";
import type { ClassicJoinHandler } from "./classic_joins.ts";
import { listTopicNames } from "./topic_names.ts";

/** A member that is known to use the classic protocol. */
type KnownClassicMember = ConsumerMember & { readonly classic: ClassicMemberMetadata };

export class ClassicMembers implements ClassicMembersOfConsumerGroups {
  constructor(
    private readonly env: GroupEnvironment,
    private readonly fencing: Fencing,
    private readonly joins: ClassicJoinHandler,
  ) {}

  /** See `ClassicJoinHandler.join` for the errors. */
  join(
    group: Group,
    origin: RequestOrigin,
    request: JoinGroupRequest,
    respond: JoinCallback,
  ): Result {
    if (group instanceof ConsumerGroup) return this.joins.join(group, origin, request, respond);
    throw new KafkaError("INCONSISTENT_GROUP_PROTOCOL");
  }

  /**
   * Throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, INCONSISTENT_GROUP_PROTOCOL
   * or REBALANCE_IN_PROGRESS, or UNKNOWN_SERVER_ERROR if the member's subscription is malformed.
   */
  sync(
    group: Group,
    _origin: RequestOrigin,
    request: SyncGroupRequest,
    respond: SyncCallback,
  ): Result {
    const { groupId, protocolType, protocolName } = request;
    const consumerGroup = requireConsumerGroup(group);
    const member = requireMember(consumerGroup, request);
    requireProtocol(member, request);
    this.requireNoRebalance(consumerGroup, member);
    const assignment = this.assignmentOf(member);
    return {
      records: [],
      response: undefined,
      onCommitted: (error) => {
        if (error !== null) return respond({ errorCode: toClientError(error).code });
        const { memberId, classic: { sessionTimeoutMs } } = member;
        this.fencing.timersOf(groupId).cancel("sync", memberId);
        this.fencing.scheduleSessionTimeout(groupId, memberId, sessionTimeoutMs);
        respond({ errorCode: ErrorCode.NONE, protocolType, protocolName, assignment });
      },
    };
  }

  /**
   * Throws REBALANCE_IN_PROGRESS if the member's epoch is behind. A member that is revoking
   * partitions is exempt: it must sync to finish the revocation first.
   */
  private requireNoRebalance(group: ConsumerGroup, member: ConsumerMember): void {
    const { memberId, memberEpoch, state, rebalanceTimeoutMs } = member;
    if (memberEpoch >= group.assignmentEpoch || state === MemberState.UNREVOKED_PARTITIONS) return;
    this.fencing.scheduleJoinTimeout(group.groupId, memberId, rebalanceTimeoutMs);
    throw new KafkaError(
      "REBALANCE_IN_PROGRESS",
      `A new rebalance is triggered in group ${group.groupId} and member ${memberId} should ` +
        "rejoin to catch up.",
    );
  }

  private assignmentOf({ assigned, classic }: KnownClassicMember): Uint8Array {
    const [{ metadata }] = classic.supportedProtocols;
    try {
      return writeAssignment(listTopicNames(assigned, this.env.context.image()), metadata);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      throw new KafkaError(
        "UNKNOWN_SERVER_ERROR",
        `Malformed embedded consumer protocol in version deserialization: ${error.message}.`,
      );
    }
  }

  /**
   * Returns REBALANCE_IN_PROGRESS if rejoining would advance the member. Throws UNKNOWN_MEMBER_ID,
   * FENCED_INSTANCE_ID or ILLEGAL_GENERATION.
   */
  heartbeat(group: Group, _origin: RequestOrigin, request: HeartbeatRequest): HeartbeatResult {
    const consumerGroup = requireConsumerGroup(group);
    const member = requireMember(consumerGroup, request);
    const { groupId } = group;
    const { memberId, rebalanceTimeoutMs, classic: { sessionTimeoutMs } } = member;
    this.fencing.scheduleSessionTimeout(groupId, memberId, sessionTimeoutMs);
    if (!shouldJoin(consumerGroup, member)) {
      return { records: [], response: { errorCode: ErrorCode.NONE } };
    }
    this.fencing.scheduleJoinTimeout(groupId, memberId, rebalanceTimeoutMs);
    return { records: [], response: { errorCode: ErrorCode.REBALANCE_IN_PROGRESS } };
  }

  /**
   * Removes members of either protocol. Throws UNKNOWN_MEMBER_ID if the group is of another type.
   */
  leave(group: Group, _origin: RequestOrigin, { members }: LeaveGroupRequest): LeaveResult {
    const consumerGroup = requireConsumerGroup(group);
    const leaving = new Set<ConsumerMember>();
    const response = leaveResponse(members, (member) => {
      leaving.add(requireLeaving(consumerGroup, member));
    });
    return this.fencing.fence(consumerGroup, [...leaving], response);
  }
}

/** Throws UNKNOWN_MEMBER_ID if the group is of another type. */
function requireConsumerGroup(group: Group): ConsumerGroup {
  if (group instanceof ConsumerGroup) return group;
  throw new KafkaError("UNKNOWN_MEMBER_ID", `Group ${group.groupId} is not a consumer group.`);
}

/** Throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION. */
function requireMember(
  group: ConsumerGroup,
  { memberId, groupInstanceId, generationId }: SyncGroupRequest | HeartbeatRequest,
): KnownClassicMember {
  const member = groupInstanceId === null
    ? group.requireMember(memberId)
    : requireStaticMember(group, groupInstanceId, memberId);
  const { classic, memberEpoch } = member;
  if (classic === null) {
    throw new KafkaError(
      "UNKNOWN_MEMBER_ID",
      `Member ${memberId} does not use the classic protocol.`,
    );
  }
  if (memberEpoch !== generationId) {
    throw new KafkaError(
      "ILLEGAL_GENERATION",
      `The request generation id ${generationId} is not equal to the member epoch ` +
        `${memberEpoch} of member ${memberId}.`,
    );
  }
  return { ...member, classic };
}

/**
 * Throws INCONSISTENT_GROUP_PROTOCOL if the request's protocol differs from the member's (KIP-559).
 */
function requireProtocol(
  { memberId, classic }: KnownClassicMember,
  { protocolType, protocolName }: SyncGroupRequest,
): void {
  const [{ name }] = classic.supportedProtocols;
  if ((protocolType ?? CONSUMER_PROTOCOL_TYPE) !== CONSUMER_PROTOCOL_TYPE) {
    throw new KafkaError(
      "INCONSISTENT_GROUP_PROTOCOL",
      `The protocol type ${protocolType} from member ${memberId} request is not equal to the ` +
        `group protocol type ${CONSUMER_PROTOCOL_TYPE}.`,
    );
  }
  if ((protocolName ?? name) !== name) {
    throw new KafkaError(
      "INCONSISTENT_GROUP_PROTOCOL",
      `The protocol name ${protocolName} from member ${memberId} request is not equal to the ` +
        `protocol name ${name} returned in the join response.`,
    );
  }
}

/**
 * A member must rejoin to get a new assignment, to acknowledge a revocation, or to receive
 * partitions that have been released.
 */
function shouldJoin(group: ConsumerGroup, member: ConsumerMember): boolean {
  if (member.memberEpoch < group.assignmentEpoch) return true;
  if (member.state === MemberState.UNREVOKED_PARTITIONS) return true;
  return member.state === MemberState.UNRELEASED_PARTITIONS &&
    !awaitsUnreleasedPartitions(group, member);
}

function awaitsUnreleasedPartitions(
  group: ConsumerGroup,
  { memberId, assigned }: ConsumerMember,
): boolean {
  for (const [topicId, partitions] of group.targetOf(memberId) ?? NO_TARGET) {
    const owned = epochsOf(assigned, topicId);
    for (const partition of partitions) {
      if (!owned.has(partition) && group.isOwned(topicId, partition)) return true;
    }
  }
  return false;
}

/**
 * Resolves a leaving member. A static member can be identified by its instance ID alone. Throws
 * UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID.
 */
function requireLeaving(
  group: ConsumerGroup,
  { memberId, groupInstanceId }: LeavingMember,
): ConsumerMember {
  if (groupInstanceId === null) return group.requireMember(memberId);
  const resolvedId = memberId === ""
    ? group.staticMember(groupInstanceId)?.memberId ?? ""
    : memberId;
  return requireStaticMember(group, groupInstanceId, resolvedId);
}
