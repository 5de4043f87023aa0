/**
 * Handles a static member that rejoins without a member ID, typically after a restart (KIP-345). It
 * replaces the member with the same instance ID, without a rebalance if the group is stable.
 */
import type { KafkaError } from "../../../protocol/errors.ts";
import type { JoinGroupResponse } from "../../../protocol/messages/11_join_group.ts";
import type { RequestOrigin } from "../group.ts";
import { toClientError } from "../../runtime/client_error.ts";
import type { ClassicGroup, JoinCallback } from "./classic_group.ts";
import type { ClassicMember, MemberSettings } from "./classic_member.ts";
import type { LiveRecords } from "./live_records.ts";
import type { Rebalances, Result } from "./rebalances.ts";
import { followerResponse, joinedResponse } from "./responses.ts";

/** From this version on, a leader can be instructed to skip the assignment (KIP-814). */
const SKIP_ASSIGNMENT_VERSION = 9;

/** The JoinGroup request of a rejoining static member. */
export interface StaticRejoin {
  readonly origin: RequestOrigin;
  readonly group: ClassicGroup;
  /** The member that currently has the instance ID. */
  readonly oldMember: ClassicMember;
  readonly newId: string;
  readonly settings: MemberSettings;
  readonly respond: JoinCallback;
  /** Logged if the rejoin triggers a rebalance. */
  readonly reason: string;
}

export class StaticRejoinHandler {
  constructor(
    private readonly rebalances: Rebalances,
    private readonly records: LiveRecords,
  ) {}

  replace(rejoin: StaticRejoin): Result {
    const { group, oldMember, newId, settings, respond, reason } = rejoin;
    const previousLeaderId = group.leaderId;
    const member = group.replaceStatic(oldMember, newId);
    this.rebalances.cancelSession(group, oldMember.memberId);
    this.rebalances.keepAlive(group, member);
    group.update(member, settings);
    group.joins.wait(newId, respond);
    switch (group.state) {
      case "Stable":
        if (group.chosenProtocol() !== group.protocolName) {
          return this.rebalances.prepareRebalance(group, reason);
        }
        return this.keepGeneration(rejoin, member, previousLeaderId);
      case "CompletingRebalance":
        // The leader may be computing an assignment for the old member ID.
        return this.rebalances.prepareRebalance(group, reason);
      default:
        return this.rebalances.maybeCompleteJoin(group);
    }
  }

  /** Keeps the group stable, and responds once the new member ID is committed. */
  private keepGeneration(
    rejoin: StaticRejoin,
    member: ClassicMember,
    previousLeaderId: string | null,
  ): Result {
    const { origin, group } = rejoin;
    return {
      records: [this.records.of(group)],
      response: undefined,
      onCommitted: (error) => {
        if (error !== null) return this.rollBack(rejoin, member, previousLeaderId, error);
        // If a rebalance started in the meantime, the member gets its response when the join phase
        // ends.
        if (group.state !== "Stable") return;
        group.joins.respond(
          member.memberId,
          this.response(group, member, previousLeaderId, origin.version),
        );
      },
    };
  }

  /**
   * Before version 9, a rejoining leader receives its old ID as the leader ID, so it acts as a
   * follower and computes no assignment.
   */
  private response(
    group: ClassicGroup,
    { memberId }: ClassicMember,
    previousLeaderId: string | null,
    version: number,
  ): JoinGroupResponse {
    if (version >= SKIP_ASSIGNMENT_VERSION) {
      return { ...joinedResponse(group, memberId), skipAssignment: group.isLeader(memberId) };
    }
    return { ...followerResponse(group, memberId), leader: previousLeaderId ?? "" };
  }

  /** Restores the old member after the new ID failed to persist. The client will retry. */
  private rollBack(
    { group, oldMember, respond }: StaticRejoin,
    member: ClassicMember,
    previousLeaderId: string | null,
    error: KafkaError,
  ): void {
    const { memberId } = member;
    group.joins.respondToRequest(respond, {
      ...followerResponse(group, ""),
      leader: previousLeaderId ?? "",
      errorCode: toClientError(error).code,
    });
    if (group.state === "Dead" || group.members.get(memberId) !== member) return;
    group.update(member, oldMember.settings);
    const restored = group.replaceStatic(member, oldMember.memberId);
    this.rebalances.cancelSession(group, memberId);
    this.rebalances.keepAlive(group, restored);
  }
}
