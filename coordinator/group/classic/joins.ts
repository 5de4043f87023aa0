/** Handles JoinGroup (11), with which members join a group or rejoin during a rebalance. */
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { JoinGroupRequest } from "../../../protocol/messages/11_join_group.ts";
import { hyphenatedUuid, randomUuidBytes } from "../../../lib/uuid.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import type { ClassicGroup, JoinCallback } from "./classic_group.ts";
import { ClassicMember, type MemberSettings } from "./classic_member.ts";
import { EMPTY_RESULT, type Rebalances, type Result } from "./rebalances.ts";
import { joinedResponse } from "./responses.ts";
import type { StaticRejoinHandler } from "./static_rejoins.ts";
import { estimatedBytes } from "../../../lib/collections/estimated_bytes.ts";

/**
 * From this version on, a dynamic member first receives its ID and then rejoins with it (KIP-394).
 */
export const MEMBER_ID_REQUIRED_VERSION = 4;

/** How long a new member can wait for its first rebalance to complete. */
const NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60_000;

/** A JoinGroup request and its context. */
export interface JoinContext {
  readonly origin: RequestOrigin;
  readonly request: JoinGroupRequest;
  readonly group: ClassicGroup;
  readonly respond: JoinCallback;
}

/** Returns the client's reason for joining (KIP-800), for logging. */
function reasonOf({ reason }: JoinGroupRequest): string {
  return reason || "not provided";
}

function settingsOf(
  { sessionTimeoutMs, rebalanceTimeoutMs, protocols }: JoinGroupRequest,
): MemberSettings {
  return { sessionTimeoutMs, rebalanceTimeoutMs, protocols };
}

function growsGroup(
  { group, request: { memberId, groupInstanceId, protocols } }: JoinContext,
): boolean {
  const member = groupInstanceId === null
    ? group.members.get(memberId)
    : group.staticMember(groupInstanceId);
  return estimatedBytes(protocols) > estimatedBytes(member?.protocols);
}

export class JoinHandler {
  constructor(
    private readonly environment: GroupEnvironment,
    private readonly rebalances: Rebalances,
    private readonly staticRejoins: StaticRejoinHandler,
  ) {}

  /**
   * As in Kafka, throws UNKNOWN_SERVER_ERROR if a client becomes static after receiving its member
   * ID.
   */
  join(join: JoinContext): Result {
    const { group, request: { memberId, protocolType, protocols }, respond } = join;
    if (!this.acceptsMember(group, memberId)) {
      group.remove(memberId);
      respond({ errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED });
      return EMPTY_RESULT;
    }
    if (!group.supports(protocolType, protocols)) {
      respond({ memberId, errorCode: ErrorCode.INCONSISTENT_GROUP_PROTOCOL });
      return EMPTY_RESULT;
    }
    if (growsGroup(join)) this.environment.context.budget?.admitGrowth();
    return memberId === "" ? this.joinNew(join) : this.joinExisting(join);
  }

  /**
   * Whether `group.max.size` allows the member to join. In PreparingRebalance only members that
   * have rejoined count, so an oversized group drops the members that rejoin last.
   */
  private acceptsMember(group: ClassicGroup, memberId: string): boolean {
    const { classicSizeMax } = this.environment.settings;
    switch (group.state) {
      case "PreparingRebalance":
        return group.joins.has(memberId) || group.joins.size < classicSizeMax;
      case "CompletingRebalance":
      case "Stable":
        return group.hasMember(memberId) || group.memberCount < classicSizeMax;
      default:
        return true;
    }
  }

  private joinNew(join: JoinContext): Result {
    const { group, origin, request: { groupInstanceId, sessionTimeoutMs }, respond } = join;
    const uuid = hyphenatedUuid(randomUuidBytes(this.environment.context.random));
    const newId = `${groupInstanceId ?? origin.clientId}-${uuid}`;
    if (groupInstanceId !== null) {
      const oldMember = group.staticMember(groupInstanceId);
      if (oldMember === undefined) return this.add(join, newId);
      const settings = settingsOf(join.request);
      const reason = `static member ${groupInstanceId} rejoined: ${reasonOf(join.request)}`;
      return this.staticRejoins.replace({
        origin,
        group,
        oldMember,
        newId,
        settings,
        respond,
        reason,
      });
    }
    if (origin.version < MEMBER_ID_REQUIRED_VERSION) return this.add(join, newId);
    group.pendingMembers.add(newId);
    group.memberUsage.set(newId, null);
    this.rebalances.scheduleSessionTimeout(group, newId, sessionTimeoutMs);
    respond({ memberId: newId, errorCode: ErrorCode.MEMBER_ID_REQUIRED });
    return EMPTY_RESULT;
  }

  private add({ group, origin, request, respond }: JoinContext, memberId: string): Result {
    const member = new ClassicMember({
      memberId,
      instanceId: request.groupInstanceId,
      clientId: origin.clientId,
      clientHost: origin.clientHost,
      ...settingsOf(request),
    });
    member.isNew = true;
    if (group.isInitialRebalance) group.newMemberAdded = true;
    group.add(member, request.protocolType, respond);
    // A new member sends no heartbeats until it gets a response. A client that times out retries as
    // another new member, so abandoned members must expire.
    this.rebalances.keepAlive(group, member, NEW_MEMBER_JOIN_TIMEOUT_MS);
    return this.rebalances.prepareOrContinue(
      group,
      `new member ${memberId} joined: ${reasonOf(request)}`,
    );
  }

  private joinExisting(join: JoinContext): Result {
    const { group, request, respond } = join;
    const { memberId, groupInstanceId, protocols } = request;
    if (group.pendingMembers.has(memberId)) {
      if (groupInstanceId !== null) {
        throw new KafkaError(
          "UNKNOWN_SERVER_ERROR",
          `Received unexpected JoinGroup with groupInstanceId=${groupInstanceId} for pending ` +
            `member with memberId=${memberId}`,
        );
      }
      return this.add(join, memberId);
    }
    let member: ClassicMember;
    try {
      member = group.requireMember(memberId, groupInstanceId);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      respond({ memberId, errorCode: error.code });
      return EMPTY_RESULT;
    }
    const isUnchanged = member.hasSameProtocols(protocols);
    switch (group.state) {
      case "CompletingRebalance":
        // The member may have missed the response to its first request.
        if (isUnchanged) return this.respondWithCurrentGeneration(join, member);
        return this.rejoin(join, member, "changed its metadata");
      case "Stable":
        // The leader can force a rebalance for changes that its metadata does not reflect.
        if (group.isLeader(memberId)) return this.rejoin(join, member, "rejoined as the leader");
        if (isUnchanged) return this.respondWithCurrentGeneration(join, member);
        return this.rejoin(join, member, "changed its metadata");
      default:
        return this.rejoin(join, member, "rejoined");
    }
  }

  private respondWithCurrentGeneration(
    { group, respond }: JoinContext,
    { memberId }: ClassicMember,
  ): Result {
    respond(joinedResponse(group, memberId));
    return EMPTY_RESULT;
  }

  private rejoin(
    { group, request, respond }: JoinContext,
    member: ClassicMember,
    cause: string,
  ): Result {
    group.update(member, settingsOf(request));
    group.joins.wait(member.memberId, respond);
    return this.rebalances.prepareOrContinue(
      group,
      `member ${member.memberId} ${cause}: ${reasonOf(request)}`,
    );
  }
}
