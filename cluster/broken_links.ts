/** The active controller's record of which followers cannot reach which brokers (ADR 70). */
import type { PartitionImage } from "./image/metadata_image.ts";

/**
 * In AlterPartition, the partition indexes of this topic are the brokers that the sender cannot
 * reach. Every other controller responds with UNKNOWN_TOPIC_ID.
 */
export const LINK_REPORT_TOPIC_ID = "takhinUnreachableNodeA";

/** A follower repeats its report twice per second for as long as it applies. */
const REPORT_AGE_MS_MAX = 3_000;
/** A handover waits for this many reports, so that those about the successor arrive first. */
const REPORTS_MIN = 3;
/** A successor that was recently unreachable needs more, so that flapping links move few leaders. */
const REPORTS_AFTER_FAULT_MIN = 20;
const FAULT_MEMORY_MS = 300_000;

export class BrokenLinks {
  /** By follower: when it last reported, and how often in a row it has named each broker. */
  private readonly reports = new Map<number, { atMs: number; counts: Map<number, number> }>();
  private readonly lastFaultMs = new Map<number, number>();

  report(follower: number, unreachable: readonly number[], nowMs: number): void {
    this.expire(nowMs);
    const counts = new Map(unreachable.map((id) => [id, this.count(follower, id) + 1]));
    this.reports.set(follower, { atMs: nowMs, counts });
    for (const [id, count] of counts) if (count >= REPORTS_MIN) this.lastFaultMs.set(id, nowMs);
  }

  expire(nowMs: number): void {
    const { reports, lastFaultMs } = this;
    for (const [id, { atMs }] of reports) if (nowMs - atMs > REPORT_AGE_MS_MAX) reports.delete(id);
    for (const [id, atMs] of lastFaultMs) {
      if (nowMs - atMs > FAULT_MEMORY_MS) lastFaultMs.delete(id);
    }
  }

  private count(follower: number, id: number): number {
    return this.reports.get(follower)?.counts.get(id) ?? 0;
  }

  isReachable(id: number, from: readonly number[]): boolean {
    return from.every((follower) => this.count(follower, id) === 0);
  }

  /** Whether no in-sync follower reaches the leader, and the next ISR reaches `successor`. */
  shouldHandOver(partition: PartitionImage, successor: number): boolean {
    const { leader, isr } = partition;
    const reportsMin = this.lastFaultMs.has(successor) ? REPORTS_AFTER_FAULT_MIN : REPORTS_MIN;
    return successor !== leader &&
      isr.every((id) => id === leader || this.count(id, leader) >= reportsMin) &&
      this.isReachable(successor, this.isrAfterHandover(partition)) && !this.isAtFault(successor);
  }

  /** A former leader that cannot fetch either would hold back the high watermark. */
  isrAfterHandover({ leader, isr }: PartitionImage): readonly number[] {
    return this.isAtFault(leader) ? isr.filter((id) => id !== leader) : isr;
  }

  /** Whether the follower is the only one that cannot reach several brokers. */
  private isAtFault(follower: number): boolean {
    const others = [...this.reports.keys()].filter((id) => id !== follower);
    const named = [...this.reports.get(follower)?.counts.keys() ?? []];
    return named.filter((id) => this.isReachable(id, others)).length > 1;
  }
}
