/**
 * Collects the evidence about the invalid ranges of a segment, for the recovery table.
 *
 * After a power failure, a file keeps its length, but pages that never reached the disk read as
 * zeros, at its end or anywhere after the last fsync. A batch that overlaps such a page is lost;
 * its neighbors are not.
 */
import { RELATIVE_OFFSET_MAX, type Segment } from "../segment/segment.ts";
import { describeOffsets, type LogCorruption, type ReadableEnd } from "./corruption.ts";
import { findBatchFrom, hasUnwrittenPage, isTornEnd } from "./find_batch.ts";
import type { RecoveryJob } from "./recovery.ts";
import { type Action, decide, type Reason } from "./recovery_table.ts";
import { type InvalidRange, offsetLimitOf, scanSegment, type SegmentScan } from "./scan_segment.ts";

/** Maximum number of lost ranges to list in a message. */
const RANGES_LISTED_MAX = 10;

/**
 * An empty segment that spans more offsets than this represents a gap that no index can span
 * (`rollFor`). The margin allows for the offsets of the batch after the gap.
 */
const INDEXED_GAP_OFFSETS_MAX = RELATIVE_OFFSET_MAX - 2 ** 24;

export interface Examination extends Omit<SegmentScan, "baseOffset" | "nextBaseOffset"> {
  readonly job: RecoveryJob;
  readonly segments: readonly Segment[];
  /** No crash explains a fault below this offset. */
  readonly fsyncedOffset: number;
  readonly canRepair: boolean;
  readonly isKnown: boolean;
  /** Replaces `visit` after the first lost range. */
  readonly visitLater?: SegmentScan["visit"];
}

/** What must happen to a segment. Ranges that are left for a repair are added to its damage. */
export interface Verdict {
  readonly action: Action;
  /** The position and the offset of the first lost range, or else of the segment's end. */
  readonly end: number;
  readonly nextOffset: number;
  readonly lost: readonly InvalidRange[];
  /** Set if the log must stay offline. */
  readonly corruption: LogCorruption | null;
}

export function examineSegment(log: Examination, at: number): Verdict {
  const { job, job: { directory, repair }, segments, fsyncedOffset } = log;
  const segment = segments[at];
  const nextBaseOffset = segments.at(at + 1)?.baseOffset;
  const lost: InvalidRange[] = [];
  let action: Action = "keep";
  let corruption: LogCorruption | null = null;
  const onRange: SegmentScan["onRange"] = (range, fault) => {
    const precedesBatch = range.end < segment.size;
    const decision = decide("invalid", {
      ...factsOf(job),
      kind: range.kind,
      isKnown: log.isKnown,
      canRepair: log.canRepair && lost.length === 0,
      hasFsynced: job.logStartOffset < fsyncedOffset,
      isFsynced: range.firstOffset < fsyncedOffset,
      isLogEnd: !precedesBatch && nextBaseOffset === undefined,
      precedesBatch,
      precedesCommitted: precedesBatch && range.nextOffset < (repair?.highWatermark ?? 0),
      get isTorn() {
        return hasUnwrittenPage(segment, fault, range.end) ||
          (!precedesBatch && isTornEnd(segment, fault));
      },
      get precedesSegment() {
        return findLaterValidSegment(log, at) !== null;
      },
    });
    if (decision.action === "repair") {
      segment.integrity.addDamage(range);
      return true;
    }
    action = decision.action;
    lost.push(range);
    if (action !== "offline") return action !== "refetch";
    const reason = explain(decision.reason!, range, log, at);
    corruption = { ...range, directory, path: segment.logPath, reason };
    return false;
  };
  const checked = scanSegment(segment, {
    ...log,
    baseOffset: segment.baseOffset,
    nextBaseOffset,
    visit: (batch, position) => (lost.length === 0 ? log.visit : log.visitLater)?.(batch, position),
    onRange,
    // `writtenUpTo` relies on the allocated file size, which an earlier hole makes too small.
    searchEnd: ({ position }) =>
      log.canRepair || log.isKnown || lost.length > 0
        ? segment.size
        : segment.writtenUpTo(position),
  });
  if (lost.length > 0) {
    return { action, end: lost[0].position, nextOffset: lost[0].firstOffset, lost, corruption };
  }
  const nextOffset = checked.fault === null ? checked.nextOffset : nextBaseOffset!;
  return {
    action: gapAction(log, at, nextOffset),
    end: segment.size,
    nextOffset,
    lost,
    corruption,
  };
}

function factsOf(
  { isReplicated, hasCompleteReplica, isMirror, isCompacted }: RecoveryJob,
) {
  return { isReplicated, hasCompleteReplica, isMirror, isCompacted };
}

function gapAction(log: Examination, at: number, nextOffset: number): Action {
  const { job, segments, fsyncedOffset, contiguousFrom = Infinity } = log;
  const nextBase = segments.at(at + 1)?.baseOffset ?? nextOffset;
  const isMarker = segments[at].size === 0 && nextBase - nextOffset > INDEXED_GAP_OFFSETS_MAX;
  if (isMarker || Math.max(nextOffset, job.logStartOffset) >= nextBase) return "keep";
  const isFsynced = nextOffset < job.recoveryPoint;
  const isUncleaned = nextOffset >= fsyncedOffset &&
    (job.isRecoveryPointCurrent || nextOffset >= contiguousFrom);
  return decide("gap", { ...factsOf(job), isFsynced, isUncleaned }).action;
}

function explain(reason: Reason, { end }: InvalidRange, log: Examination, at: number): string {
  if (reason === "precedesBatch") return `valid batches follow it at position ${end}`;
  if (reason === "isNotTorn") return "it is not a torn write";
  if (reason === "precedesSegment") {
    return `it is not a torn write; valid batches follow it in ${findLaterValidSegment(log, at)}`;
  }
  return log.fsyncedOffset === Infinity
    ? "the log was shut down cleanly"
    : `all records below offset ${log.fsyncedOffset} were fsynced`;
}

/** Returns the path of the first later segment with a valid batch, or null. */
function findLaterValidSegment({ segments, onProgress = () => {} }: Examination, at: number) {
  return segments.find((segment, i) => {
    const offsetLimit = offsetLimitOf(segment.baseOffset, segments.at(i + 1)?.baseOffset);
    const limits = { nextOffset: segment.baseOffset, offsetLimit, onProgress };
    return i > at && findBatchFrom(segment, 0, limits) !== null;
  })?.logPath ?? null;
}

/** Finds the last valid batch of a corrupt log, so that other replicas can be compared with it. */
export function readableEnd(segments: readonly Segment[], onProgress: () => void): ReadableEnd {
  for (let at = segments.length - 1; at >= 0; at--) {
    let epoch: number | null = null;
    const { nextOffset: endOffset } = scanSegment(segments[at], {
      baseOffset: segments[at].baseOffset,
      nextBaseOffset: segments.at(at + 1)?.baseOffset,
      visit(batch) {
        epoch = batch.leaderEpoch;
        onProgress();
      },
      onProgress,
    });
    if (epoch !== null) return { epoch, endOffset };
  }
  return { epoch: -1, endOffset: 0 };
}

/** Formats a segment's lost ranges for a log message. */
export function describeLost(baseOffset: number, lost: readonly InvalidRange[]): string {
  const bytes = lost.reduce((sum, { position, end }) => sum + end - position, 0);
  const offsets = lost.filter(({ nextOffset }) => nextOffset < Infinity)
    .reduce((sum, { firstOffset, nextOffset }) => sum + nextOffset - firstOffset, 0);
  const listed = lost.slice(0, RANGES_LISTED_MAX).map(describeOffsets);
  if (listed.length < lost.length) listed.push(`${lost.length - listed.length} more ranges`);
  return `dropped ${bytes} bytes of incomplete batches from segment ${baseOffset}; missing offsets: ` +
    `${offsets} (${listed.join(", ")})`;
}
