/**
 * A running consumer group: manages the member processes, records their events, and waits for
 * conditions.
 */
import { joinPath } from "../../../lib/fs/files.ts";
import { requireTrue } from "../report.ts";
import type { MemberEvent } from "./events.ts";
import { type GroupEvent, justAfter, sortedByTime } from "./history.ts";
import type { ClientKind } from "./kinds.ts";
import { Member } from "./member.ts";

/** Timeout for any one condition. */
const WAIT_MS_MAX = 90_000;

export interface GroupOptions {
  readonly kind: ClientKind;
  readonly bootstrap: string;
  readonly group: string;
  readonly topic: string;
  readonly partitions: number;
  /** The directory for the members' standard error logs. */
  readonly directory: string;
}

/** Formats an event as JSON, with maps as lists. */
const lineOf = (event: GroupEvent) =>
  JSON.stringify(event, (_, value) => value instanceof Map ? [...value].join(" ") : value);

export class Group implements AsyncDisposable {
  readonly events: GroupEvent[] = [];
  /** By partition, the consumed position and the offset that members reported as committed. */
  readonly consumed = new Map<number, number>();
  readonly committed = new Map<number, number>();
  private readonly members = new Set<Member>();
  private started = 0;
  private changed = Promise.withResolvers<void>();

  constructor(private readonly options: GroupOptions) {}

  /** Starts a member. */
  join(kind: ClientKind = this.options.kind): Member {
    const { bootstrap, group, topic, directory } = this.options;
    const number = ++this.started;
    const member = new Member(
      number,
      kind.command(bootstrap, group, topic),
      joinPath(directory, `member-${number}.log`),
      (member, events) => {
        for (const event of events) {
          this.events.push({ ...event, member: member.number });
          this.trackOffsets(event);
        }
        this.changed.resolve();
        this.changed = Promise.withResolvers();
      },
    );
    this.members.add(member);
    return member;
  }

  private trackOffsets(event: MemberEvent): void {
    if (event.type === "record") {
      const { partition, offset } = event;
      this.consumed.set(partition, Math.max(this.consumed.get(partition) ?? 0, offset + 1));
    } else if (event.type === "committed") {
      for (const [partition, offset] of event.offsets) this.committed.set(partition, offset);
    }
  }

  /** Makes a member leave gracefully. */
  async leave(member: Member): Promise<void> {
    this.members.delete(member);
    await member.leave();
    this.end(member, false);
  }

  async kill(member: Member): Promise<void> {
    this.members.delete(member);
    await member.kill();
    this.end(member, true);
  }

  private end({ number }: Member, isKilled: boolean): void {
    this.events.push({ type: "ended", at: justAfter(), member: number, isKilled });
  }

  /** Makes all members leave concurrently. */
  async leaveAll(): Promise<void> {
    await Promise.all([...this.members].map((member) => this.leave(member)));
  }

  /**
   * Waits until the partitions are evenly assigned and every member has consumed and committed both
   * since the last assignment change and since `since` (Unix time in microseconds).
   */
  async waitUntilBalanced(since: number): Promise<void> {
    await this.until("the partitions are evenly assigned and all members consume", () => {
      const members = [...this.members];
      const { partitions, kind: { autoCommits } } = this.options;
      const assignmentSizes = members.map(({ owned }) => owned.size);
      const all = new Set(members.flatMap(({ owned }) => [...owned]));
      if (
        all.size !== partitions ||
        assignmentSizes.reduce((sum, share) => sum + share) !== partitions
      ) {
        return false;
      }
      if (Math.max(...assignmentSizes) - Math.min(...assignmentSizes) > 1) return false;
      const start = Math.max(since, ...members.map(({ changedAt }) => changedAt));
      return members.every(({ consumedAt, committedAt }) =>
        consumedAt > start && (committedAt > start || autoCommits)
      );
    });
  }

  /**
   * Waits for a condition on the members' events. On timeout, throws `CheckError` with their state.
   */
  async until(description: string, condition: () => boolean): Promise<void> {
    let hasTimedOut = false;
    const timeout = Promise.withResolvers<void>();
    const timer = setTimeout(() => {
      hasTimedOut = true;
      timeout.resolve();
    }, WAIT_MS_MAX);
    try {
      for (;;) {
        for (const member of this.members) member.requireAlive();
        if (condition()) return;
        requireTrue(
          !hasTimedOut,
          `timed out after ${WAIT_MS_MAX} ms waiting until ${description}; ${this.describe()}`,
        );
        await Promise.race([this.changed.promise, timeout.promise]);
      }
    } finally {
      clearTimeout(timer);
    }
  }

  private describe(): string {
    const members = [...this.members].map(({ number, owned, consumedAt }) => {
      const seconds = consumedAt === 0 ? "never" : `${(justAfter() - consumedAt) / 1e6} s ago`;
      return `member ${number} owns ${[...owned].join(",") || "nothing"}, consumed ${seconds}`;
    });
    const failed = this.events.findLast(({ type }) => type === "failed");
    if (failed?.type === "failed") {
      members.push(`member ${failed.member} reported the last failure: ${failed.text}`);
    }
    return members.join("; ");
  }

  /** Kills the remaining members and writes all events except `record` to a file. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const member of this.members) await member.kill();
    const logged = sortedByTime(this.events).filter(({ type }) => type !== "record");
    const path = joinPath(this.options.directory, "events.log");
    await Deno.writeTextFile(path, `${logged.map(lineOf).join("\n")}\n`);
  }
}
