/** Builds the reports with which brokers describe delayed writes. */
import type { Wait, WaitReport } from "../../protocol/wait_report.ts";

/** A wait that is still growing, without any progress. */
export function stalled(brokerId: number, waitMs: number): Wait {
  return { brokerId, currentMs: waitMs, longestMs: waitMs, hasStalled: true };
}

/** A wait on a link that keeps delivering records. */
export function busy(brokerId: number, waitMs: number): Wait {
  return { ...stalled(brokerId, waitMs), hasStalled: false };
}

/** A wait that has ended, but is still in the window. */
export function past(brokerId: number, waitMs: number): Wait {
  return { brokerId, currentMs: 0, longestMs: waitMs, hasStalled: false };
}

export function waitReport(fields: Partial<WaitReport> = {}): WaitReport {
  return {
    unreachable: [],
    waits: [],
    slowLeaders: [],
    delayedPartitions: [],
    movablePartitions: [],
    ...fields,
  };
}
