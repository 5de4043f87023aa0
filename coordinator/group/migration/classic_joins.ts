/** Handles JoinGroup (11) for classic members that join or rejoin a consumer group (KIP-848). */
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import { DecodeError } from "../../../protocol/codec/reader.ts";
import type { ConsumerProtocolSubscription } from "../../../protocol/data/consumer_protocol_subscription.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { JoinGroupRequest } from "../../../protocol/messages/11_join_group.ts";
import type { JoinCallback } from "../classic/classic_group.ts";
import { MEMBER_ID_REQUIRED_VERSION } from "../classic/joins.ts";
import { EMPTY_RESULT, type Result } from "../classic/rebalances.ts";
import { CONSUMER_PROTOCOL_TYPE } from "../classic/subscription.ts";
import type { ConsumerGroup } from "../consumer/consumer_group.ts";
import type { ConsumerGroups } from "../consumer/consumer_groups.ts";
import { requireStaticMember } from "../modern/static_members.ts";
import { replaceStaticMember } from "../consumer/member_resolution.ts";
import { type ConsumerMember, newMember, sameMetadata } from "../consumer/member.ts";
import { sameNames } from "../modern/subscriptions.ts";
import { memberRecord } from "../consumer/records.ts";
import { readSubscription } from "../embedded_protocol.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { toClientError } from "../../runtime/client_error.ts";
import type { Downgrades } from "./downgrade.ts";
import { listTopicIds } from "./topic_names.ts";

/** A JoinGroup request and its context. */
interface JoinContext {
  readonly group: ConsumerGroup;
  readonly origin: RequestOrigin;
  readonly request: JoinGroupRequest;
  readonly subscription: ConsumerProtocolSubscription;
  readonly before: ConsumerMember;
  /** The records generated so far. */
  readonly records: GroupRecord[];
}

interface JoinOutcome {
  readonly member: ConsumerMember;
  /** Whether the join downgraded the group to a classic group. */
  readonly downgraded: boolean;
}

export class ClassicJoinHandler {
  constructor(
    private readonly env: GroupEnvironment,
    private readonly consumer: ConsumerGroups,
    private readonly downgrades: Downgrades,
  ) {}

  /**
   * Throws INCONSISTENT_GROUP_PROTOCOL, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID,
   * FENCED_INSTANCE_ID or GROUP_ID_NOT_FOUND.
   */
  join(
    group: ConsumerGroup,
    origin: RequestOrigin,
    request: JoinGroupRequest,
    respond: JoinCallback,
  ): Result {
    const { settings, context } = this.env;
    const { upgrade, downgrade } = settings.migrationPolicy;
    if (!upgrade && !downgrade) {
      throw inconsistent(
        `Cannot join the consumer group ${group.groupId} with the classic protocol because the ` +
          "group migration is disabled.",
      );
    }
    const memberId = request.memberId === "" ? randomUuid(context.random) : request.memberId;
    group.requireCapacity(memberId, settings.consumerSizeMax, request.groupInstanceId);
    requireProtocol(group, memberId, request);
    if (needsMemberId(request, origin)) {
      respond({ memberId, errorCode: ErrorCode.MEMBER_ID_REQUIRED });
      return EMPTY_RESULT;
    }
    const records: GroupRecord[] = [];
    const before = resolveMember(group, memberId, request, records);
    const subscription = subscriptionOf(request);
    const joined = this.advance({ group, origin, request, subscription, before, records });
    return {
      records,
      response: undefined,
      onCommitted: (error) => {
        if (error !== null) return respond({ errorCode: toClientError(error).code });
        this.scheduleTimeouts(group.groupId, request, joined);
        const { member } = joined;
        respond({
          errorCode: ErrorCode.NONE,
          memberId: member.memberId,
          generationId: member.memberEpoch,
          protocolType: CONSUMER_PROTOCOL_TYPE,
          protocolName: member.classic!.supportedProtocols[0].name,
        });
      },
    };
  }

  private advance(join: JoinContext): JoinOutcome {
    const { group, before, records, request, subscription } = join;
    const { patterns, rebalancing } = this.consumer;
    const { groupInstanceId } = request;
    const replaced = groupInstanceId === null ? undefined : group.staticMember(groupInstanceId);
    const after = applyRequest(join);
    if (!sameMetadata(before, after)) records.push(memberRecord(group.groupId, after));
    const pattern = patterns.update(group, before, after, records, join.origin.topicAccess);
    const changed = pattern !== "none" ||
      !sameNames(before.subscribedTopicNames, after.subscribedTopicNames);
    const change = { group, before, after };
    const groupEpoch = rebalancing.updateSubscription(change, changed, records);
    const owned = listTopicIds(subscription.ownedPartitions, this.env.context.image());
    if (replaced === undefined || !this.downgrades.shouldDowngradeOnReplace(group, replaced)) {
      const target = rebalancing.updateTarget(change, groupEpoch, records);
      const member = rebalancing.reconcile(group, after, target, changed, owned, records);
      return { member, downgraded: false };
    }
    const { assignmentEpoch: targetEpoch } = group;
    const isStale = targetEpoch < groupEpoch;
    const target = { targetEpoch, target: group.targetFor(after) };
    const member = isStale
      ? after
      : rebalancing.reconcile(group, after, target, changed, owned, records);
    const reason = isStale ? "the target assignment is stale" : null;
    records.push(...this.downgrades.downgradeAfterReplace(group, replaced, member, reason));
    return { member, downgraded: true };
  }

  /** Starts the member's session and sync timeouts, unless the group was downgraded. */
  private scheduleTimeouts(
    groupId: string,
    { sessionTimeoutMs, rebalanceTimeoutMs }: JoinGroupRequest,
    { member: { memberId }, downgraded }: JoinOutcome,
  ): void {
    const { fencing } = this.consumer;
    fencing.timersOf(groupId).cancel("join", memberId);
    if (downgraded) return;
    fencing.scheduleSessionTimeout(groupId, memberId, sessionTimeoutMs);
    fencing.scheduleSyncTimeout(groupId, memberId, rebalanceTimeoutMs);
  }
}

function inconsistent(message: string): KafkaError {
  return new KafkaError("INCONSISTENT_GROUP_PROTOCOL", message);
}

function requireProtocol(
  group: ConsumerGroup,
  memberId: string,
  { protocolType, protocols }: JoinGroupRequest,
): void {
  const names = protocols.map(({ name }) => name);
  if (protocolType === CONSUMER_PROTOCOL_TYPE && group.supportsClassicProtocol(names)) return;
  throw inconsistent(`Member ${memberId}'s protocols are not supported.`);
}

/** A dynamic member first receives its ID and then rejoins with it (KIP-394). */
function needsMemberId(
  { memberId, groupInstanceId }: JoinGroupRequest,
  { version }: RequestOrigin,
): boolean {
  return memberId === "" && groupInstanceId === null && version >= MEMBER_ID_REQUIRED_VERSION;
}

/**
 * Resolves the sender of the request. A dynamic member can use any ID. A static member without an
 * ID replaces the member with its instance ID, whichever protocol that member uses. Throws
 * UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID.
 */
function resolveMember(
  group: ConsumerGroup,
  memberId: string,
  request: JoinGroupRequest,
  records: GroupRecord[],
): ConsumerMember {
  const { groupInstanceId: instanceId } = request;
  if (instanceId === null) return group.members.get(memberId) ?? newMember(memberId);
  if (request.memberId !== "") return requireStaticMember(group, instanceId, memberId);
  const existing = group.staticMember(instanceId);
  return existing === undefined
    ? newMember(memberId)
    : replaceStaticMember(group, existing, memberId, records);
}

/**
 * Parses the first protocol's subscription, since all of a consumer's protocols carry the same one.
 * Throws UNKNOWN_SERVER_ERROR.
 */
function subscriptionOf(
  { protocols: [{ metadata }] }: JoinGroupRequest,
): ConsumerProtocolSubscription {
  try {
    return readSubscription(metadata);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw inconsistent(
      `Malformed embedded consumer protocol in subscription deserialization: ${error.message}.`,
    );
  }
}

/** Applies the request to the member. */
function applyRequest({ before, origin, request, subscription }: JoinContext): ConsumerMember {
  const { rebalanceTimeoutMs, sessionTimeoutMs, protocols } = request;
  return {
    ...before,
    instanceId: request.groupInstanceId ?? before.instanceId,
    rackId: subscription.rackId || before.rackId,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : rebalanceTimeoutMs,
    subscribedTopicNames: new Set(subscription.topics),
    subscribedTopicRegex: "",
    clientId: origin.clientId,
    clientHost: origin.clientHost,
    classic: {
      sessionTimeoutMs,
      supportedProtocols: protocols.map(({ name, metadata }) => ({ name, metadata })),
    },
  };
}
