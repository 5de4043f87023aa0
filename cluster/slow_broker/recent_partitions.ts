/** The partitions with an event in the last `RECENT_WRITE_MS`, so that a report need not visit the idle ones. */
import type { Partition } from "../replicas/partition.ts";
import { RECENT_WRITE_MS } from "./rules.ts";

export class RecentPartitions {
  /** At most one per local partition. The owner deletes those that are removed. */
  private readonly eventMs = new Map<Partition, number>();

  add(partition: Partition, eventMs: number): void {
    this.eventMs.set(partition, eventMs);
  }

  delete(partition: Partition): void {
    this.eventMs.delete(partition);
  }

  *at(nowMs: number): Generator<Partition> {
    for (const [partition, eventMs] of this.eventMs) {
      if (nowMs - eventMs < RECENT_WRITE_MS) yield partition;
      else this.eventMs.delete(partition);
    }
  }
}
