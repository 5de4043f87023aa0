/** Where the logs of a leader and of a replica that fetches agree (KIP-595, KIP-101). */
import type { QuorumLog } from "./effects.ts";
import type { FetchOutcome, FetchRequest, LogEnd } from "./messages.ts";

/** What a leader with this log has for a replica: records where both agree, else what it has to do first. */
export function outcomeFor(log: QuorumLog, { lastEpoch, fetchOffset }: FetchRequest): FetchOutcome {
  const { start } = log;
  const isOtherStart = start.endOffset > 0 && fetchOffset === start.endOffset &&
    lastEpoch !== start.epoch;
  if (fetchOffset < start.endOffset || isOtherStart || lastEpoch < start.epoch) {
    return { kind: "snapshot", end: log.snapshotEnd };
  }
  const end = log.endOf(lastEpoch);
  const agrees = end.epoch === lastEpoch && fetchOffset <= end.endOffset;
  return agrees ? { kind: "records", offset: fetchOffset } : { kind: "diverging", end };
}

/** Where a replica is to cut its log, whose leader's newest epoch of those that it has ends at `end`. */
export function cutBefore(log: QuorumLog, end: LogEnd): number {
  return Math.min(log.endOf(end.epoch).endOffset, end.endOffset);
}
