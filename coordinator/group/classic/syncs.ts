/** Handles SyncGroup (14): the leader submits the assignment, and each member receives its part. */
import { codeOf, ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { SyncGroupRequest } from "../../../protocol/messages/14_sync_group.ts";
import { toClientError } from "../../runtime/client_error.ts";
import type { ClassicGroup, SyncCallback } from "./classic_group.ts";
import type { ClassicMember } from "./classic_member.ts";
import type { LiveRecords } from "./live_records.ts";
import { EMPTY_RESULT, type Rebalances, type Result } from "./rebalances.ts";
import { syncedResponse } from "./responses.ts";

/**
 * Whether the request specifies a protocol type or name that differs from the group's (KIP-559).
 */
function differs(requested: string | null, actual: string | null): boolean {
  return requested !== null && actual !== null && requested !== actual;
}

export class SyncHandler {
  constructor(
    private readonly rebalances: Rebalances,
    private readonly records: LiveRecords,
  ) {}

  /** The group must not be empty. */
  sync(group: ClassicGroup, request: SyncGroupRequest, respond: SyncCallback): Result {
    let member: ClassicMember;
    try {
      member = this.check(group, request);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      respond({ errorCode: codeOf(error) });
      return EMPTY_RESULT;
    }
    switch (group.state) {
      case "CompletingRebalance":
        return this.wait(group, member, request, respond);
      case "Stable":
        this.rebalances.markSynced(group, member.memberId);
        respond(syncedResponse(group, member));
        return EMPTY_RESULT;
      default:
        respond({ errorCode: ErrorCode.REBALANCE_IN_PROGRESS });
        return EMPTY_RESULT;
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
    respond: SyncCallback,
  ): Result {
    group.syncs.wait(memberId, respond);
    this.rebalances.markSynced(group, memberId);
    const { generation } = group;
    // The leader's first assignment wins, even if the leader retries before it is committed.
    if (!group.isLeader(memberId) || group.assignedGeneration === generation) return EMPTY_RESULT;
    group.assignedGeneration = generation;
    const assigned = new Map(assignments.map((each) => [each.memberId, each.assignment]));
    return {
      records: [this.records.of(group, assigned)],
      response: undefined,
      onCommitted: (error) => {
        // Another rebalance may have started in the meantime.
        if (group.state !== "CompletingRebalance" || group.generation !== generation) return;
        if (error === null) return this.rebalances.assign(group, assigned);
        const { errorName } = toClientError(error);
        this.rebalances.failPendingSyncs(group, errorName);
        this.rebalances.prepareRebalance(
          group,
          `failed to store the group assignment: ${errorName}`,
        );
      },
    };
  }
}
