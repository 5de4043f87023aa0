/**
 * Selects the oldest segments of a log for deletion (`UnifiedLog.deleteOldSegments` in Kafka). A
 * segment expires if it is older than `retention.ms`, exceeds `retention.bytes`, or is below the
 * log start offset.
 */

/** The segment properties that retention depends on. */
export interface RetainedSegment {
  readonly baseOffset: number;
  readonly size: number;
  /** The largest record timestamp, or the file's modification time if there is none. */
  readonly retentionTimeMs: number;
  /**
   * Set for a damaged or empty segment, whose file may have been created by a repair: the largest
   * timestamp of its readable records, or -1.
   */
  readonly readableTimeMs?: number;
}

/** The log state and config that retention depends on. */
export interface RetentionBounds {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** Records at or above this offset are never deleted. */
  readonly highWatermark: number;
  /** Whether `cleanup.policy` includes `delete`. If not, only the log start offset applies. */
  readonly delete: boolean;
  /** Negative for no limit. */
  readonly retentionMs: number;
  /** Negative for no limit. */
  readonly retentionBytes: number;
  readonly nowMs: number;
}

/** The config or offset that caused a segment to expire. */
export type RetentionReason = "retention.ms" | "retention.bytes" | "log start offset";

/** A number of consecutive segments that expired for the same reason. */
export interface ExpiredSegments {
  readonly count: number;
  readonly reason: RetentionReason;
}

/** Returns whether a segment has expired. */
type Condition = (segment: RetainedSegment, nextBaseOffset: number) => boolean;

/**
 * Returns up to `segmentsMax` expired segments, counted by reason. Each reason applies to the
 * segments that the previous reasons left. The active segment can expire too, unless it is empty.
 */
export function expiredSegments(
  segments: readonly RetainedSegment[],
  bounds: RetentionBounds,
  segmentsMax = Infinity,
): ExpiredSegments[] {
  const expired: ExpiredSegments[] = [];
  let expiredCount = 0;
  const expire = (reason: RetentionReason, condition: Condition) => {
    const from = expiredCount;
    while (expiredCount < segmentsMax && isDeletable(segments, expiredCount, bounds, condition)) {
      expiredCount++;
    }
    if (expiredCount > from) expired.push({ count: expiredCount - from, reason });
  };
  const { logStartOffset, retentionBytes, retentionMs, nowMs } = bounds;
  expire("log start offset", (_, nextBaseOffset) => nextBaseOffset <= logStartOffset);
  if (bounds.delete && retentionBytes >= 0) {
    const sizeOf = (sum: number, { size }: RetainedSegment) => sum + size;
    let excess = segments.slice(expiredCount).reduce(sizeOf, 0) - retentionBytes;
    expire("retention.bytes", ({ size }) => (excess -= size) >= 0);
  }
  if (bounds.delete && retentionMs >= 0) {
    const isOld = (timeMs = Infinity) => nowMs - timeMs > retentionMs;
    // Missing records expire no later than the next segment that has a time of its own.
    const isExpired = (at: number) => {
      while (isOld(segments[at]?.readableTimeMs) && !isOld(segments[at].retentionTimeMs)) at++;
      return isOld(segments[at]?.retentionTimeMs);
    };
    expire("retention.ms", () => isExpired(expiredCount));
  }
  return expired;
}

function isDeletable(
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
  // The log start offset alone never expires the last segment.
  return condition(segment, next?.baseOffset ?? Infinity);
}
