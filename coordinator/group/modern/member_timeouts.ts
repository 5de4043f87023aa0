/** Fences the members of one group type when their timeouts expire. */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { OnCommitted } from "../../runtime/deferred_responses.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { GroupClass, GroupEnvironment } from "../group_store.ts";
import { type MemberTimer, MemberTimers } from "./member_timers.ts";
import type { ModernGroup, ModernMember } from "./modern_group.ts";

export abstract class MemberTimeouts<G extends ModernGroup<M>, M extends ModernMember> {
  constructor(protected readonly env: GroupEnvironment, private readonly type: GroupClass<G>) {}

  /** Removes a member that timed out, bumps the group epoch, and cancels the member's timers. */
  protected abstract fenceExpired(group: G, member: M): CoordinatorResult<GroupRecord>;

  timersOf(groupId: string): MemberTimers {
    return new MemberTimers(this.env.context.timers, groupId);
  }

  /** Fences the member unless it sends a heartbeat within `timeoutMs`. */
  scheduleSessionTimeout(groupId: string, memberId: string, timeoutMs: number): void {
    const onExpired = () => this.onExpired("session", groupId, memberId);
    this.timersOf(groupId).schedule("session", memberId, timeoutMs, onExpired);
  }

  /**
   * Cancels the timers of members that a command removes, and returns that command's `onCommitted`.
   * If its records are rejected, the members get a new session. Otherwise they would keep their
   * assignments forever, because a client does not repeat its leave request.
   */
  protected endSessions(groupId: string, members: readonly M[], timeoutMs: number): OnCommitted {
    for (const { memberId } of members) this.timersOf(groupId).cancelAll(memberId);
    return (error) => {
      if (error === null) return;
      const group = this.env.groups.findOfType(this.type, groupId);
      for (const member of members) {
        if (group?.members.get(member.memberId) !== member) continue;
        this.scheduleSessionTimeout(groupId, member.memberId, timeoutMs);
      }
    };
  }

  /** Fences the member unless it advances past its current epoch within its rebalance timeout. */
  scheduleRebalanceTimeout(
    groupId: string,
    { memberId, memberEpoch, rebalanceTimeoutMs }: M & { readonly rebalanceTimeoutMs: number },
  ): void {
    const onExpired = () => this.onExpired("rebalance", groupId, memberId, memberEpoch);
    this.timersOf(groupId).schedule("rebalance", memberId, rebalanceTimeoutMs, onExpired);
  }

  /** Does nothing if the member has already left or is no longer at `expectedEpoch`. */
  protected onExpired(
    timer: MemberTimer,
    groupId: string,
    memberId: string,
    expectedEpoch?: number,
  ): CoordinatorResult<GroupRecord> {
    const group = this.env.groups.findOfType(this.type, groupId);
    const member = group?.members.get(memberId);
    if (
      group === undefined || member === undefined ||
      member.memberEpoch !== (expectedEpoch ?? member.memberEpoch)
    ) {
      return { records: [], response: undefined };
    }
    const fields = { groupId, memberId, reason: `${timer} timeout` };
    this.env.context.logger.info(`fencing ${group.kind} group member`, fields);
    return this.fenceExpired(group, member);
  }
}
