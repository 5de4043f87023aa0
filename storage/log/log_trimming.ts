/**
 * Cutting a log from its beginning: records that were deleted, and whole segments that are not kept any
 * longer. A log may have thousands of these, so that they go some at a time.
 */
import type { LogHealth } from "./log_health.ts";
import type { LogParts } from "./log_parts.ts";
import { type Expired, expiredSegments } from "./retention.ts";

/** How many segments are deleted in one turn of the event loop: each takes about ten system calls. */
const SEGMENTS_PER_TURN = 4;

/** The log begins at `offset`; what lies before it is gone for readers. */
export function beginAt(parts: LogParts, offset: number): void {
  parts.offsets.raiseStart(offset);
  parts.leaderEpochs.truncateFromStart(offset);
  parts.producerState.onLogStartIncremented(offset);
}

/** Deletes the segments that lie wholly before the log's start: some, and the others in later turns. */
export function trim(
  parts: LogParts,
  health: Pick<LogHealth<never>, "guard" | "isOffline" | "fail">,
): void {
  parts.isTrimming = false; // Retention ends what an error interrupts.
  parts.isTrimming = health.guard(() => deleteBeforeStart(parts));
  if (!parts.isTrimming) return;
  parts.environment.clock.schedule(0, () => {
    if (!parts.isInUse || health.isOffline) return;
    try {
      trim(parts, health);
    } catch (error) {
      health.fail(error);
    }
  });
}

/** Deletes the first segments that lie wholly before the log's start. Returns whether more do. */
function deleteBeforeStart(parts: LogParts, segmentsMax = SEGMENTS_PER_TURN): boolean {
  const { segments, producerState, offsets } = parts;
  const isMore = segments.deleteBefore(offsets.logStartOffset, segmentsMax);
  producerState.removeSnapshotsBefore(segments.first.baseOffset, parts.onFailure);
  return isMore;
}

/** Deletes the first segments that retention no longer keeps. Returns how many, for each reason. */
export function deleteExpired(parts: LogParts, segmentsMax = SEGMENTS_PER_TURN): Expired[] {
  const { segments, offsets, environment } = parts;
  const expired = expiredSegments([...segments], {
    ...segments.config,
    logStartOffset: offsets.logStartOffset,
    logEndOffset: offsets.logEndOffset,
    highWatermark: offsets.highWatermark,
    nowMs: environment.clock.now(),
  }, segmentsMax);
  const count = expired.reduce((sum, each) => sum + each.count, 0);
  if (count === 0) return expired;
  if (count === segments.count) parts.roll(offsets.logEndOffset);
  const baseOffset = segments.baseOffsets[count];
  if (baseOffset > offsets.logStartOffset) beginAt(parts, baseOffset);
  deleteBeforeStart(parts, count);
  return expired;
}
