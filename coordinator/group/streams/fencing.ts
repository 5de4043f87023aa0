/** Removes members that leave or time out. */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { emptyTargetRecords } from "../modern/epochs.ts";
import { MemberTimeouts } from "../modern/member_timeouts.ts";
import { memberTombstones } from "../modern/records.ts";
import { MemberState, type StreamsMember } from "./member.ts";
import { epochRecord } from "./records.ts";
import { StreamsGroup } from "./streams_group.ts";

export class Fencing extends MemberTimeouts<StreamsGroup, StreamsMember> {
  constructor(env: GroupEnvironment) {
    super(env, StreamsGroup);
  }

  restartSession(groupId: string, memberId: string): void {
    const timeoutMs = this.env.settings.streamsSessionTimeoutMs(groupId);
    this.scheduleSessionTimeout(groupId, memberId, timeoutMs);
  }

  /** The rebalance timeout runs only while the member has tasks to revoke. */
  restartRebalanceTimeout(groupId: string, member: StreamsMember): void {
    if (member.state !== MemberState.UNREVOKED_TASKS) {
      return this.timersOf(groupId).cancel("rebalance", member.memberId);
    }
    const { rebalanceTimeoutMs } = member.metadata;
    this.scheduleRebalanceTimeout(groupId, { ...member, rebalanceTimeoutMs });
  }

  /** Removes a member and bumps the group epoch, so that its tasks are reassigned. */
  fence<R>(
    group: StreamsGroup,
    member: StreamsMember,
    response: R,
  ): CoordinatorResult<GroupRecord, R> {
    const { groupId, groupEpoch } = group;
    const records = [
      ...memberTombstones(group, member.memberId),
      epochRecord(group, groupEpoch + 1, group),
      ...emptyTargetRecords(group, 1),
    ];
    const timeoutMs = this.env.settings.streamsSessionTimeoutMs(groupId);
    return { records, response, onCommitted: this.endSessions(groupId, [member], timeoutMs) };
  }

  protected fenceExpired(
    group: StreamsGroup,
    member: StreamsMember,
  ): CoordinatorResult<GroupRecord> {
    return this.fence(group, member, undefined);
  }
}
