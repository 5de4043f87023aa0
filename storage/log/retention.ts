/**
 * Which of a log's oldest segments may go (`UnifiedLog.deleteOldSegments` in Kafka): those that are
 * older than `retention.ms`, those that make the log larger than `retention.bytes`, and those that lie
 * before the log's start.
 */

/** What retention looks at in a segment. */
export interface RetainedSegment {
  readonly baseOffset: number;
  readonly size: number;
  /** The largest timestamp of its records; without any, when its file was last written. */
  readonly retentionTimeMs: number;
}

/** The state and the settings of a log that retention goes by. */
export interface RetentionBounds {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** Nothing at or beyond it is deleted. */
  readonly highWatermark: number;
  /** Whether `cleanup.policy` has delete; without, only what lies before the log's start goes. */
  readonly delete: boolean;
  /** In milliseconds; below 0 there is no limit. */
  readonly retentionMs: number;
  /** In bytes; below 0 there is no limit. */
  readonly retentionBytes: number;
  readonly nowMs: number;
}

/** Why segments go: the config that says so, or the log's start. */
export type RetentionReason = "retention.ms" | "retention.bytes" | "log start offset";

/** So many of the first segments go. */
export interface Expired {
  readonly count: number;
  readonly reason: RetentionReason;
}

/** What a segment has to meet so that it goes, the base offset of the next one given. */
type Condition = (segment: RetainedSegment, nextBaseOffset: number) => boolean;

/**
 * What goes at this time, at most `segmentsMax`: for each reason those segments that the reasons before
 * it have left. The active segment counts as well, unless it is empty.
 */
export function expiredSegments(
  segments: readonly RetainedSegment[],
  bounds: RetentionBounds,
  segmentsMax = Infinity,
): Expired[] {
  const expired: Expired[] = [];
  let gone = 0;
  const expire = (reason: RetentionReason, condition: Condition) => {
    const from = gone;
    while (gone < segmentsMax && mayGo(segments, gone, bounds, condition)) gone++;
    if (gone > from) expired.push({ count: gone - from, reason });
  };
  const { logStartOffset, retentionBytes, retentionMs, nowMs } = bounds;
  expire("log start offset", (_, nextBaseOffset) => nextBaseOffset <= logStartOffset);
  if (bounds.delete && retentionBytes >= 0) {
    const sizeOf = (sum: number, { size }: RetainedSegment) => sum + size;
    let excess = segments.slice(gone).reduce(sizeOf, 0) - retentionBytes;
    expire("retention.bytes", ({ size }) => (excess -= size) >= 0);
  }
  if (bounds.delete && retentionMs >= 0) {
    expire("retention.ms", ({ retentionTimeMs }) => nowMs - retentionTimeMs > retentionMs);
  }
  return expired;
}

function mayGo(
  segments: readonly RetainedSegment[],
  at: number,
  { highWatermark, logEndOffset }: RetentionBounds,
  condition: Condition,
): boolean {
  const segment = segments[at];
  if (segment === undefined) return false;
  const next = segments[at + 1];
  const isEmptyLast = next === undefined && segment.size === 0;
  if (isEmptyLast || (next?.baseOffset ?? logEndOffset) > highWatermark) return false;
  // Without a next segment, a log that is wholly before its start keeps the one it has.
  return condition(segment, next?.baseOffset ?? Infinity);
}
