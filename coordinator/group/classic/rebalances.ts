/**
 * Drives classic group rebalances: members rejoin, a new generation starts with those that did, and
 * they receive their assignments.
 *
 * Changes apply to the in-memory group immediately. Only two events are persisted: the group
 * becoming empty (here) and the leader's assignment (`syncs.ts`).
 */
import type { ErrorName } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { GroupEnvironment } from "../group_store.ts";
import type { ClassicGroup } from "./classic_group.ts";
import type { ClassicMember } from "./classic_member.ts";
import type { LiveRecords } from "./live_records.ts";
import { joinedResponse, syncedResponse } from "./responses.ts";

export type Result = CoordinatorResult<GroupRecord>;

export const EMPTY_RESULT: Result = { records: [], response: undefined };

export class Rebalances {
  constructor(
    private readonly environment: GroupEnvironment,
    private readonly records: LiveRecords,
  ) {}

  // Sessions.

  /** Resets the member's session to expire in `timeoutMs` (default: its session timeout). */
  keepAlive(
    group: ClassicGroup,
    member: ClassicMember,
    timeoutMs = member.sessionTimeoutMs,
  ): void {
    this.scheduleSessionTimeout(group, member.memberId, timeoutMs);
  }

  /** Like `keepAlive`, but also works for a pending member. */
  scheduleSessionTimeout(group: ClassicGroup, memberId: string, timeoutMs: number): void {
    this.schedule(
      group,
      sessionKey(group.groupId, memberId),
      timeoutMs,
      () => this.expireSession(group, memberId),
    );
  }

  cancelSession(group: ClassicGroup, memberId: string): void {
    this.environment.context.timers.cancel(sessionKey(group.groupId, memberId));
  }

  /** Cancels all timers of a deleted group. */
  cancelTimers({ groupId, members, pendingMembers }: ClassicGroup): void {
    const { timers } = this.environment.context;
    timers.cancel(joinKey(groupId));
    timers.cancel(syncKey(groupId));
    for (const memberId of [...members.keys(), ...pendingMembers]) {
      timers.cancel(sessionKey(groupId, memberId));
    }
  }

  /** Schedules `run`, which is skipped if the group has been deleted or replaced by then. */
  private schedule(group: ClassicGroup, key: string, delayMs: number, run: () => Result): void {
    const { context: { timers }, groups } = this.environment;
    timers.schedule(
      key,
      delayMs,
      () => groups.find(group.groupId) === group ? run() : EMPTY_RESULT,
    );
  }

  private expireSession(group: ClassicGroup, memberId: string): Result {
    const member = group.members.get(memberId);
    if (member === undefined) return this.expirePending(group, memberId);
    if (group.isAwaitingResponse(member)) return EMPTY_RESULT;
    this.log("group member session expired", group, { memberId });
    group.remove(memberId);
    return group.state === "PreparingRebalance"
      ? this.completeIfAllJoined(group)
      : this.prepareRebalance(group, `session of member ${memberId} expired`);
  }

  private expirePending(group: ClassicGroup, memberId: string): Result {
    if (!group.pendingMembers.has(memberId)) return EMPTY_RESULT;
    group.remove(memberId);
    return group.state === "PreparingRebalance" ? this.completeIfAllJoined(group) : EMPTY_RESULT;
  }

  private completeIfAllJoined(group: ClassicGroup): Result {
    return group.hasAllJoined ? this.completeJoin(group) : EMPTY_RESULT;
  }

  // Join phase.

  /** Starts a rebalance, or tries to complete the join phase of the current one. */
  prepareOrContinue(group: ClassicGroup, reason: string): Result {
    return group.canRebalance
      ? this.prepareRebalance(group, reason)
      : this.maybeCompleteJoin(group);
  }

  /**
   * Completes the join phase if all members have rejoined. The initial rebalance always waits for
   * its delay.
   */
  maybeCompleteJoin(group: ClassicGroup): Result {
    if (group.state !== "PreparingRebalance" || group.isInitialRebalance) return EMPTY_RESULT;
    return this.completeIfAllJoined(group);
  }

  /** Moves the group to PreparingRebalance and fails pending SyncGroup requests. */
  prepareRebalance(group: ClassicGroup, reason: string): Result {
    const { context, settings } = this.environment;
    if (group.state === "CompletingRebalance") {
      this.failPendingSyncs(group, "REBALANCE_IN_PROGRESS");
    }
    group.pendingSyncs.clear();
    context.timers.cancel(syncKey(group.groupId));
    const isInitial = group.isEmpty;
    group.transitionTo("PreparingRebalance", context.now());
    this.log("preparing to rebalance group", group, { reason });
    if (isInitial) {
      const delayMs = settings.initialRebalanceDelayMs;
      this.delayInitial(group, delayMs, Math.max(group.rebalanceTimeoutMs - delayMs, 0));
      return EMPTY_RESULT;
    }
    if (group.hasAllJoined) return this.completeJoin(group);
    this.scheduleJoinTimeout(group);
    return EMPTY_RESULT;
  }

  private scheduleJoinTimeout(group: ClassicGroup): void {
    const completeJoin = () => this.completeJoin(group);
    this.schedule(group, joinKey(group.groupId), group.rebalanceTimeoutMs, completeJoin);
  }

  /**
   * Delays the initial rebalance by `group.initial.rebalance.delay.ms`, and extends the delay while
   * new members keep joining, up to the rebalance timeout (KIP-134). `remainingMs` is the part of
   * the timeout left after this delay.
   */
  private delayInitial(group: ClassicGroup, delayMs: number, remainingMs: number): void {
    this.schedule(group, joinKey(group.groupId), delayMs, () => {
      if (!group.newMemberAdded || remainingMs === 0) return this.completeJoin(group);
      group.newMemberAdded = false;
      const nextMs = Math.min(this.environment.settings.initialRebalanceDelayMs, remainingMs);
      this.delayInitial(group, nextMs, Math.max(remainingMs - delayMs, 0));
      return EMPTY_RESULT;
    });
  }

  /**
   * Starts the next generation. Dynamic members that did not rejoin are removed; static members
   * stay until their session expires (KIP-345). If only absent static members remain, retries
   * later.
   */
  completeJoin(group: ClassicGroup): Result {
    const { context } = this.environment;
    context.timers.cancel(joinKey(group.groupId));
    for (const { memberId, isStatic } of [...group.members.values()]) {
      if (isStatic || group.joins.has(memberId)) continue;
      this.log("removing group member that did not rejoin in time", group, { memberId });
      group.remove(memberId);
      this.cancelSession(group, memberId);
    }
    if (!group.electJoinedLeader() && group.memberCount > 0) {
      this.scheduleJoinTimeout(group);
      return EMPTY_RESULT;
    }
    group.startNextGeneration(context.now());
    this.log("started new group generation", group, { members: group.memberCount });
    if (group.isEmpty) return { records: [this.records.of(group)], response: undefined };
    for (const member of group.members.values()) {
      group.joins.respond(member.memberId, joinedResponse(group, member.memberId));
      this.keepAlive(group, member);
      member.isNew = false;
      group.pendingSyncs.add(member.memberId);
    }
    const { generation } = group;
    this.schedule(
      group,
      syncKey(group.groupId),
      group.rebalanceTimeoutMs,
      () => this.expireSyncs(group, generation),
    );
    return EMPTY_RESULT;
  }

  // Sync phase.

  /** Stops waiting for a member's SyncGroup request. */
  markSynced(group: ClassicGroup, memberId: string): void {
    group.pendingSyncs.delete(memberId);
    if (group.pendingSyncs.size === 0) {
      this.environment.context.timers.cancel(syncKey(group.groupId));
    }
  }

  /** Applies the committed assignments and responds to pending SyncGroup requests. */
  assign(group: ClassicGroup, assignments: ReadonlyMap<string, Uint8Array>): void {
    group.setAssignments(assignments);
    for (const member of group.members.values()) {
      // The session could not expire while the member was waiting, so restart it.
      if (group.syncs.respond(member.memberId, syncedResponse(group, member))) {
        this.keepAlive(group, member);
      }
    }
    group.transitionTo("Stable", this.environment.context.now());
  }

  /** Clears this generation's assignments and fails pending SyncGroup requests. */
  failPendingSyncs(group: ClassicGroup, error: ErrorName): void {
    group.setAssignments(new Map());
    for (const member of group.members.values()) {
      if (group.syncs.fail(member.memberId, error)) this.keepAlive(group, member);
    }
  }

  /** Removes members that did not send SyncGroup within the rebalance timeout. */
  private expireSyncs(group: ClassicGroup, generation: number): Result {
    const isAwaited = group.state === "CompletingRebalance" || group.state === "Stable";
    if (group.generation !== generation || !isAwaited || group.pendingSyncs.size === 0) {
      return EMPTY_RESULT;
    }
    const late = [...group.pendingSyncs];
    for (const memberId of late) {
      group.remove(memberId);
      this.cancelSession(group, memberId);
    }
    return this.prepareRebalance(
      group,
      `members ${late.join(", ")} did not send SyncGroup in time`,
    );
  }

  private log(message: string, group: ClassicGroup, fields: Record<string, unknown>): void {
    this.environment.context.logger.info(message, {
      group: group.groupId,
      state: group.state,
      generation: group.generation,
      ...fields,
    });
  }
}

/** The timer key of a member's session. Timer keys never collide, whichever characters the IDs contain. */
function sessionKey(groupId: string, memberId: string): string {
  return `classic-session ${groupId.length} ${groupId} ${memberId}`;
}

/** The key of the join phase timeout. */
function joinKey(groupId: string): string {
  return `classic-join ${groupId}`;
}

/** The key of the sync phase timeout. */
function syncKey(groupId: string): string {
  return `classic-sync ${groupId}`;
}
