/** Detects where a follower's log diverges from the leader's (KIP-595, KIP-101). */
import type { QuorumLog } from "./effects.ts";
import type { FetchOutcome, FetchRequest, LogEnd } from "./messages.ts";

/**
 * Validates a fetch against the leader's log: the replica gets records, a diverging epoch or a
 * snapshot id.
 */
export function validateFetchOffset(
  log: QuorumLog,
  { lastEpoch, fetchOffset }: FetchRequest,
): FetchOutcome {
  const { start } = log;
  const hasStartEpochMismatch = start.endOffset > 0 && fetchOffset === start.endOffset &&
    lastEpoch !== start.epoch;
  if (fetchOffset < start.endOffset || hasStartEpochMismatch || lastEpoch < start.epoch) {
    return { kind: "snapshot", end: log.snapshotEnd };
  }
  const end = log.endOffsetForEpoch(lastEpoch);
  const isConsistent = end.epoch === lastEpoch && fetchOffset <= end.endOffset;
  return isConsistent ? { kind: "records", offset: fetchOffset } : { kind: "diverging", end };
}

/**
 * Returns the offset to which a follower truncates, given the diverging epoch from the leader. If the
 * follower lacks that epoch, its end may be inside a local batch. The next fetch then compares the earlier epoch.
 */
export function truncationOffset(log: Pick<QuorumLog, "endOffsetForEpoch">, end: LogEnd): number {
  const own = log.endOffsetForEpoch(end.epoch);
  return own.epoch < end.epoch ? own.endOffset : Math.min(own.endOffset, end.endOffset);
}
