/** Formats the progress output. Times are in UTC, so that they can be found in the nodes' logs. */
import type { PacedLoad } from "./paced_load.ts";
import { countLate, LATE_MS, type Period, SLOW_MS, slowestOf } from "./write_log.ts";

/** Prints a line about one cluster. */
export type Log = (text: string) => void;

/** Returns `HH:MM:SS.mmm`. */
const timeOf = (unixMs: number): string => new Date(unixMs).toISOString().slice(11, -1);

export function createLog(cluster: string): Log {
  return (text) => console.log(`${timeOf(Date.now())} ${cluster}: ${text}`);
}

/** Summarizes the writes that were due in a period. */
export function describeWrites(load: PacedLoad, period: Period): string {
  const byTopic = load.dueIn(period);
  const writes = byTopic.flat();
  const unacknowledged = writes.filter(({ outcome }) => outcome !== "acknowledged").length;
  const slowest = byTopic.map(slowestOf).map(({ latencyMs, dueMs }) =>
    `${Math.round(latencyMs)} ms (due ${timeOf(dueMs)})`
  );
  return `${load.workload.label}: of ${writes.length} writes, ` +
    `${countLate(writes)} over ${LATE_MS / 1000} s, ` +
    `${countLate(writes, SLOW_MS)} over ${SLOW_MS / 1000} s` +
    (unacknowledged === 0 ? "" : `, ${unacknowledged} unacknowledged`) +
    `; slowest by preferred leader: ${slowest.join(", ")}`;
}
