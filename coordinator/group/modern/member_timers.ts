/** Per-member timers of a consumer, share or streams group. An expired timer runs as a shard command. */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorTimers, TimedCommand } from "../../runtime/timers.ts";

/**
 * `session` waits for a heartbeat and `rebalance` for a revocation. `join` and `sync` wait for a
 * classic member's JoinGroup and SyncGroup.
 */
export type MemberTimer = "session" | "rebalance" | "join" | "sync";

const ALL_TIMERS: readonly MemberTimer[] = ["session", "rebalance", "join", "sync"];

export class MemberTimers {
  constructor(
    private readonly timers: CoordinatorTimers<GroupRecord>,
    private readonly groupId: string,
  ) {}

  /** The length prefix keeps keys unique, whichever characters the IDs contain. */
  private key(timer: MemberTimer, memberId: string): string {
    return `member-${timer} ${this.groupId.length} ${this.groupId} ${memberId}`;
  }

  schedule(
    timer: MemberTimer,
    memberId: string,
    delayMs: number,
    command: TimedCommand<GroupRecord>,
  ): void {
    this.timers.schedule(this.key(timer, memberId), delayMs, command);
  }

  scheduleIfAbsent(
    timer: MemberTimer,
    memberId: string,
    delayMs: number,
    command: TimedCommand<GroupRecord>,
  ): void {
    this.timers.scheduleIfAbsent(this.key(timer, memberId), delayMs, command);
  }

  cancel(timer: MemberTimer, memberId: string): void {
    this.timers.cancel(this.key(timer, memberId));
  }

  cancelAll(memberId: string): void {
    for (const timer of ALL_TIMERS) this.cancel(timer, memberId);
  }
}
