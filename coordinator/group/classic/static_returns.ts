/**
 * Handles a static member that rejoins without a member ID, typically after a restart (KIP-345). It
 * replaces the member with the same instance ID, without a rebalance if the group is stable.
 */
import type { KafkaError } from "../../../protocol/errors.ts";
import type { JoinGroupResponse } from "../../../protocol/messages/11_join_group.ts";
import type { RequestOrigin } from "../group.ts";
import { toldAs } from "../../runtime/told_error.ts";
import type { ClassicGroup, JoinAnswer } from "./classic_group.ts";
import type { ClassicMember, MemberSettings } from "./classic_member.ts";
import type { LiveRecords } from "./live_records.ts";
import type { Rebalances, Result } from "./rebalances.ts";
import { followerResponse, joinedResponse } from "./responses.ts";

/** From this version on, a leader can be instructed to skip the assignment (KIP-814). */
const SKIP_ASSIGNMENT_VERSION = 9;

/** The JoinGroup request of a rejoining static member. */
export interface StaticReturn {
  readonly origin: RequestOrigin;
  readonly group: ClassicGroup;
  /** The member that currently has the instance ID. */
  readonly holder: ClassicMember;
  readonly newId: string;
  readonly settings: MemberSettings;
  readonly answer: JoinAnswer;
  /** Logged if the rejoin triggers a rebalance. */
  readonly reason: string;
}

export class StaticReturns {
  constructor(
    private readonly rebalances: Rebalances,
    private readonly records: LiveRecords,
  ) {}

  replace(rejoin: StaticReturn): Result {
    const { group, holder: oldMember, newId, settings, answer: respond, reason } = rejoin;
    const previousLeaderId = group.leaderId;
    const member = group.replaceStatic(oldMember, newId);
    this.rebalances.endSession(group, oldMember.memberId);
    this.rebalances.keepAlive(group, member);
    group.update(member, settings);
    group.joins.wait(newId, respond);
    switch (group.state) {
      case "Stable":
        if (group.chosenProtocol() !== group.protocolName) {
          return this.rebalances.begin(group, reason);
        }
        return this.keepGeneration(rejoin, member, previousLeaderId);
      case "CompletingRebalance":
        // The leader may be computing an assignment for the old member ID.
        return this.rebalances.begin(group, reason);
      default:
        return this.rebalances.goOn(group);
    }
  }

  /** Keeps the group stable, and responds once the new member ID is committed. */
  private keepGeneration(
    rejoin: StaticReturn,
    member: ClassicMember,
    previousLeaderId: string | null,
  ): Result {
    const { origin, group } = rejoin;
    return {
      records: [this.records.of(group)],
      response: undefined,
      onCommitted: (error) => {
        if (error !== null) return this.takeBack(rejoin, member, previousLeaderId, error);
        // If a rebalance started in the meantime, the member gets its response when the join phase
        // ends.
        if (group.state !== "Stable") return;
        group.joins.answer(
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
  private takeBack(
    { group, holder: oldMember, answer: respond }: StaticReturn,
    member: ClassicMember,
    previousLeaderId: string | null,
    error: KafkaError,
  ): void {
    const { memberId } = member;
    group.joins.answerRequest(respond, {
      ...followerResponse(group, ""),
      leader: previousLeaderId ?? "",
      errorCode: toldAs(error).code,
    });
    if (group.state === "Dead" || group.members.get(memberId) !== member) return;
    group.update(member, oldMember.settings);
    const restored = group.replaceStatic(member, oldMember.memberId);
    this.rebalances.endSession(group, memberId);
    this.rebalances.keepAlive(group, restored);
  }
}
