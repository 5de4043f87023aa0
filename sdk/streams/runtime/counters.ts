import type { DropReason, Metrics } from "../api.d.ts";

/** Counts records. A task's counters are added to the instance's when its work is committed. */
export class Counters implements Metrics {
  processed = 0;
  readonly dropped: Record<DropReason, number> = {
    late: 0,
    undecodable: 0,
    invalidTimestamp: 0,
    nullKey: 0,
    nullValue: 0,
  };

  add(other: Metrics): void {
    this.processed += other.processed;
    for (const reason of Object.keys(this.dropped) as DropReason[]) {
      this.dropped[reason] += other.dropped[reason];
    }
  }
}
