/** The active controller's view of the delayed links between brokers, from their latest reports. */
import type { WaitReport } from "../../protocol/wait_report.ts";
import { isNegligible, LATE_MS } from "./rules.ts";

/** A broker repeats its report twice per second for as long as it applies. */
const REPORT_AGE_MS_MAX = 3_000;

/** A broker counts as recently unreachable for this long. */
const UNREACHABLE_MEMORY_MS = 300_000;

/** The replication from one broker to another. If both are the same, it is that broker's flush. */
export interface Link {
  readonly leader: number;
  readonly follower: number;
  /** The longest wait since the previous report. */
  readonly currentMs: number;
  /** The longest wait in the last few seconds. It is infinite if the follower cannot reach the leader. */
  readonly longestMs: number;
  readonly hasStalled: boolean;
}

export const isBroken = ({ longestMs }: Link): boolean => longestMs === Infinity;

export const involves = ({ leader, follower }: Link, id: number): boolean =>
  leader === id || follower === id;

/** Followers report broken links, and leaders all others. */
export const reporterOf = (link: Link): number => isBroken(link) ? link.follower : link.leader;

/** Whether a fault of one broker accounts for all delays that are comparable to `late`. */
export function explains(id: number, late: Link, links: readonly Link[]): boolean {
  return links.every((link) => involves(link, id) || isNegligible(link.longestMs, late.currentMs));
}

interface ReceivedReport extends WaitReport {
  readonly receivedMs: number;
  /** Since when the sender has reported without interruption. */
  readonly sinceMs: number;
  /** Since when the sender has reported each unreachable broker. */
  readonly unreachableSinceMs: ReadonlyMap<number, number>;
}

export class SlowLinks {
  /** At most one per registered broker. */
  private readonly reports = new Map<number, ReceivedReport>();
  /** When each broker was last unreachable for at least `LATE_MS`. */
  private readonly lastUnreachableMs = new Map<number, number>();

  get isEmpty(): boolean {
    return this.reports.size === 0;
  }

  add(sender: number, report: WaitReport, nowMs: number): void {
    const previous = this.reports.get(sender);
    const sinceMs = previous?.sinceMs ?? nowMs;
    const unreachableSinceMs = new Map(
      report.unreachable.map((id) => [id, previous?.unreachableSinceMs.get(id) ?? nowMs]),
    );
    this.reports.set(sender, { ...report, receivedMs: nowMs, sinceMs, unreachableSinceMs });
    for (const id of report.unreachable) {
      if (this.brokenForMs(sender, id) >= LATE_MS) this.lastUnreachableMs.set(id, nowMs);
    }
  }

  /** Returns for how long the sender has reported without interruption, or 0. */
  reportedForMs(sender: number): number {
    const report = this.reports.get(sender);
    return report === undefined ? 0 : report.receivedMs - report.sinceMs;
  }

  /** Returns the other brokers whose latest report shows a delay of this one, as a leader or a follower. */
  witnessesOf(id: number): number[] {
    const accuses = ({ waits, slowLeaders, unreachable }: WaitReport) =>
      unreachable.includes(id) || slowLeaders.some(({ brokerId }) => brokerId === id) ||
      waits.some(({ brokerId }) => brokerId === id);
    return [...this.reports]
      .filter(([sender, report]) => sender !== id && accuses(report))
      .map(([sender]) => sender);
  }

  /** Returns the leaders from which a follower gets no response. The `faultyIds` are no witnesses. */
  silentLeaders(faultyIds: readonly number[]): number[] {
    const slowLeaders = [...this.reports]
      .flatMap(([sender, { slowLeaders }]) => faultyIds.includes(sender) ? [] : slowLeaders);
    return slowLeaders.filter(({ isSilent }) => isSilent).map(({ brokerId }) => brokerId);
  }

  expire(nowMs: number): void {
    for (const [id, { receivedMs }] of this.reports) {
      if (nowMs - receivedMs > REPORT_AGE_MS_MAX) this.reports.delete(id);
    }
    for (const [id, lastMs] of this.lastUnreachableMs) {
      if (nowMs - lastMs > UNREACHABLE_MEMORY_MS) this.lastUnreachableMs.delete(id);
    }
  }

  reportOf(id: number): WaitReport | undefined {
    return this.reports.get(id);
  }

  canReach(follower: number, leader: number): boolean {
    return this.reports.get(follower)?.unreachableSinceMs.has(leader) !== true;
  }

  /** Returns for how long a follower has reported that it cannot reach a leader, or 0. */
  brokenForMs(follower: number, leader: number): number {
    const report = this.reports.get(follower);
    const sinceMs = report?.unreachableSinceMs.get(leader);
    return sinceMs === undefined ? 0 : report!.receivedMs - sinceMs;
  }

  wasRecentlyUnreachable(id: number): boolean {
    return this.lastUnreachableMs.has(id);
  }

  /** Returns the links between brokers for which `isActive` holds. */
  list(isActive: (id: number) => boolean): Link[] {
    return [...this.reports]
      .flatMap(([sender, report]) => linksOf(sender, report))
      .filter(({ leader, follower }) => isActive(leader) && isActive(follower));
  }
}

function linksOf(sender: number, report: ReceivedReport): Link[] {
  const delayed = report.waits.map(({ brokerId, currentMs, longestMs, hasStalled }) => (
    { leader: sender, follower: brokerId, currentMs, longestMs, hasStalled }
  ));
  const broken = Array.from(report.unreachableSinceMs, ([leader, sinceMs]) => {
    // A link is late only after a second, so that the reports about other links arrive first.
    const currentMs = report.receivedMs - sinceMs >= LATE_MS ? Infinity : 0;
    return { leader, follower: sender, currentMs, longestMs: Infinity, hasStalled: true };
  });
  return [...delayed, ...broken];
}
