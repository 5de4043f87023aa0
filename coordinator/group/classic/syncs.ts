/** Handles SyncGroup (14): the leader submits the assignment, and each member receives its part. */
import { codeOf, ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { SyncGroupRequest } from "../../../protocol/messages/14_sync_group.ts";
import { toldAs } from "../../runtime/told_error.ts";
import type { ClassicGroup, SyncAnswer } from "./classic_group.ts";
import type { ClassicMember } from "./classic_member.ts";
import type { LiveRecords } from "./live_records.ts";
import { NOTHING, type Rebalances, type Result } from "./rebalances.ts";
import { syncedResponse } from "./responses.ts";

/**
 * Whether the request specifies a protocol type or name that differs from the group's (KIP-559).
 */
function differs(requested: string | null, actual: string | null): boolean {
  return requested !== null && actual !== null && requested !== actual;
}

export class Syncs {
  constructor(
    private readonly rebalances: Rebalances,
    private readonly records: LiveRecords,
  ) {}

  /** The group must not be empty. */
  sync(group: ClassicGroup, request: SyncGroupRequest, respond: SyncAnswer): Result {
    let member: ClassicMember;
    try {
      member = this.check(group, request);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      respond({ errorCode: codeOf(error) });
      return NOTHING;
    }
    switch (group.state) {
      case "CompletingRebalance":
        return this.wait(group, member, request, respond);
      case "Stable":
        this.rebalances.synced(group, member.memberId);
        respond(syncedResponse(group, member));
        return NOTHING;
      default:
        respond({ errorCode: ErrorCode.REBALANCE_IN_PROGRESS });
        return NOTHING;
    }
  }

  private check(group: ClassicGroup, request: SyncGroupRequest): ClassicMember {
    const member = group.requireMember(request.memberId, request.groupInstanceId);
    if (request.generationId !== group.generation) throw new KafkaError("ILLEGAL_GENERATION");
    if (
      differs(request.protocolType, group.protocolType) ||
      differs(request.protocolName, group.protocolName)
    ) {
      throw new KafkaError("INCONSISTENT_GROUP_PROTOCOL");
    }
    return member;
  }

  private wait(
    group: ClassicGroup,
    { memberId }: ClassicMember,
    { assignments }: SyncGroupRequest,
    respond: SyncAnswer,
  ): Result {
    group.syncs.wait(memberId, respond);
    this.rebalances.synced(group, memberId);
    const { generation } = group;
    // The leader's first assignment wins, even if the leader retries before it is committed.
    if (!group.isLeader(memberId) || group.assignedGeneration === generation) return NOTHING;
    group.assignedGeneration = generation;
    const assigned = new Map(assignments.map((each) => [each.memberId, each.assignment]));
    return {
      records: [this.records.of(group, assigned)],
      response: undefined,
      onCommitted: (error) => {
        // Another rebalance may have started in the meantime.
        if (group.state !== "CompletingRebalance" || group.generation !== generation) return;
        if (error === null) return this.rebalances.assign(group, assigned);
        const { errorName } = toldAs(error);
        this.rebalances.failPendingSyncs(group, errorName);
        this.rebalances.begin(group, `failed to store the group assignment: ${errorName}`);
      },
    };
  }
}
