/**
 * Classifies the faults in a segment as corruption or as data lost in a crash.
 *
 * After a power failure, a file keeps its length, but pages that never reached the disk read as
 * zeros, at its end or anywhere after the last fsync. A batch that overlaps such a page is lost;
 * its neighbors are not.
 */
import type { BatchView } from "../../protocol/records/batch.ts";
import type { Segment } from "../segment/segment.ts";
import {
  type BatchFault,
  checkBatches,
  type CheckedBatches,
  type CheckStart,
} from "./batch_check.ts";
import { describeOffsets, type LogCorruption } from "./corruption.ts";
import {
  findBatchAfter,
  findBatchFrom,
  type FoundBatch,
  hasUnwrittenPage,
  isTornEnd,
  type SearchLimits,
} from "./find_batch.ts";
import type { RecoveryJob } from "./recovery.ts";

/** Maximum number of lost ranges to list in a message. */
const RANGES_LISTED_MAX = 10;

/** A byte range without valid batches that was not known to be durable. */
export interface LostRange {
  readonly position: number;
  readonly end: number;
  readonly firstOffset: number;
  /** Null if the number of lost records is unknown. */
  readonly lastOffset: number | null;
}

/** The log whose segments are examined. */
export interface ExaminedLog {
  readonly job: Pick<RecoveryJob, "directory" | "recoveryPoint" | "logStartOffset">;
  readonly segments: readonly Segment[];
  /** Called for each batch found after a fault. May throw to abort. */
  readonly onBatch: (batch: BatchView) => void;
  /** Called while searching through corrupt bytes. May throw to abort. */
  readonly onProgress: () => void;
}

/**
 * Returns the bounds for validating a segment: its offsets must be below the next base offset and
 * fit in its indexes.
 */
export function segmentCheckStart(segments: readonly Segment[], at: number): CheckStart {
  const { baseOffset } = segments[at];
  const nextBase = segments[at + 1]?.baseOffset ?? Infinity;
  const offsetLimit = Math.min(nextBase, baseOffset + 2 ** 31);
  return { position: 0, nextOffset: baseOffset, offsetLimit };
}

function limitsFor({ segments, onProgress }: ExaminedLog, at: number, nextOffset: number) {
  const { offsetLimit } = segmentCheckStart(segments, at);
  return { nextOffset, offsetLimit, onProgress } satisfies SearchLimits;
}

/**
 * Examines a segment from its first fault. Returns the lost ranges in order, or the first
 * corruption.
 */
export function examineFaults(
  log: ExaminedLog,
  at: number,
  checked: CheckedBatches,
): LostRange[] | LogCorruption {
  const segment = log.segments[at];
  const lost: LostRange[] = [];
  for (let { fault, nextOffset } = checked; fault !== null;) {
    const written = {
      // `writtenUpTo` relies on the allocated file size, which an earlier hole makes too small.
      size: lost.length === 0 ? segment.writtenUpTo(fault.position) : segment.size,
      readInto: (target: Uint8Array, from: number) => segment.readInto(target, from),
    };
    const next = findBatchAfter(written, fault, limitsFor(log, at, nextOffset));
    const nextValidOffset = next?.baseOffset ?? log.segments[at + 1]?.baseOffset;
    const range = {
      position: fault.position,
      end: next?.position ?? segment.size,
      firstOffset: nextOffset,
      lastOffset: nextValidOffset === undefined || nextValidOffset <= nextOffset
        ? null
        : nextValidOffset - 1,
    };
    const reason = corruptionReason(log, at, fault, nextOffset, next);
    if (reason !== null) {
      const { directory } = log.job;
      return { directory, path: segment.logPath, kind: fault.kind, ...range, reason };
    }
    lost.push(range);
    if (next === null) break;
    const { offsetLimit } = segmentCheckStart(log.segments, at);
    const start = { position: next.position, nextOffset, offsetLimit };
    ({ fault, nextOffset } = checkBatches(segment, start, log.onBatch));
  }
  return lost;
}

/** Returns why a fault is corruption, or null if a crash explains it. */
function corruptionReason(
  log: ExaminedLog,
  at: number,
  fault: BatchFault,
  nextOffset: number,
  next: FoundBatch | null,
): string | null {
  const segment = log.segments[at];
  const { recoveryPoint, logStartOffset } = log.job;
  const wasSynced = Math.max(nextOffset, logStartOffset) < recoveryPoint;
  const isHole = hasUnwrittenPage(segment, fault, next?.position ?? segment.size);
  if (next !== null && (wasSynced || !isHole)) {
    return `valid batches follow it at position ${next.position}`;
  }
  const isTorn = isHole || isTornEnd(segment, fault);
  if (fault.kind === "offset" || (fault.kind === "format" && !isTorn)) {
    return "it is not a torn write";
  }
  if (wasSynced) {
    return recoveryPoint === Infinity
      ? "the log was shut down cleanly"
      : `all records below offset ${recoveryPoint} were fsynced`;
  }
  if (isTorn) return null;
  const later = findLaterValidSegment(log, at);
  return later === null ? null : `it is not a torn write; valid batches follow it in ${later}`;
}

/** Returns the path of the first later segment with a valid batch, or null. */
function findLaterValidSegment(log: ExaminedLog, at: number): string | null {
  for (let i = at + 1; i < log.segments.length; i++) {
    const { nextOffset, position } = segmentCheckStart(log.segments, i);
    const found = findBatchFrom(log.segments[i], position, limitsFor(log, i, nextOffset));
    if (found !== null) return log.segments[i].logPath;
  }
  return null;
}

/** Formats a segment's lost ranges for a log message. */
export function describeLost(baseOffset: number, lost: readonly LostRange[]): string {
  const bytes = lost.reduce((sum, { position, end }) => sum + end - position, 0);
  const offsets = lost.reduce(
    (sum, { firstOffset, lastOffset }) => sum + (lastOffset ?? firstOffset - 1) + 1 - firstOffset,
    0,
  );
  const listed = lost.slice(0, RANGES_LISTED_MAX)
    .map(({ firstOffset, lastOffset }) => describeOffsets(firstOffset, lastOffset));
  if (listed.length < lost.length) listed.push(`${lost.length - listed.length} more ranges`);
  return `dropped ${bytes} bytes of incomplete batches from segment ${baseOffset}; missing offsets: ` +
    `${offsets} (${listed.join(", ")})`;
}
