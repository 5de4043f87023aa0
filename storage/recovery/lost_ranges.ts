/**
 * Looking at what is wrong in a segment: damage, or what a crash has taken of it.
 *
 * A power loss leaves a file with its length, and zeros where pages never reached the disk, at its end or
 * anywhere behind what was synced. A batch that such a page belongs to is lost; those around it are not.
 */
import type { BatchView } from "../../protocol/records/batch.ts";
import type { Segment } from "../segment/segment.ts";
import {
  type BatchFault,
  checkBatches,
  type CheckedBatches,
  type CheckStart,
} from "./batch_check.ts";
import { describeOffsets, type LogDamage } from "./damage.ts";
import {
  findBatchAfter,
  findBatchFrom,
  type FoundBatch,
  isTornEnd,
  lacksPage,
  type SearchLimits,
} from "./find_batch.ts";
import type { RecoveryJob } from "./recovery.ts";

/** How many lost ranges are told one by one. */
const RANGES_TOLD_MAX = 10;

/** Bytes of a segment without whole batches, which nobody could count on. */
export interface LostRange {
  readonly position: number;
  readonly end: number;
  readonly firstOffset: number;
  /** Null where nothing says how many records there were. */
  readonly lastOffset: number | null;
}

/** A log whose segments are looked at. */
export interface ExaminedLog {
  readonly job: Pick<RecoveryJob, "directory" | "recoveryPoint" | "logStartOffset">;
  readonly segments: readonly Segment[];
  /** Called for each batch that is found behind a fault; throws where nobody wants it any more. */
  readonly onBatch: (batch: BatchView) => void;
  /** The same while there is nothing but damaged bytes. */
  readonly onProgress: () => void;
}

/** A segment's batches have offsets up to those of the next one, and such as its indexes can hold. */
export function startOf(segments: readonly Segment[], at: number): CheckStart {
  const { baseOffset } = segments[at];
  const nextBase = segments[at + 1]?.baseOffset ?? Infinity;
  const offsetLimit = Math.min(nextBase, baseOffset + 2 ** 31);
  return { position: 0, nextOffset: baseOffset, offsetLimit };
}

function limitsFor({ segments, onProgress }: ExaminedLog, at: number, nextOffset: number) {
  const { offsetLimit } = startOf(segments, at);
  return { nextOffset, offsetLimit, onProgress } satisfies SearchLimits;
}

/**
 * What there is from the first fault of a segment on: what is lost, in order, or the first thing that is
 * damage.
 */
export function examineFaults(
  log: ExaminedLog,
  at: number,
  checked: CheckedBatches,
): LostRange[] | LogDamage {
  const segment = log.segments[at];
  const lost: LostRange[] = [];
  for (let { fault, nextOffset } = checked; fault !== null;) {
    const written = {
      // That goes by how much of the file takes room: less does where there was a hole before.
      size: lost.length === 0 ? segment.writtenUpTo(fault.position) : segment.size,
      readInto: (target: Uint8Array, from: number) => segment.readInto(target, from),
    };
    const next = findBatchAfter(written, fault, limitsFor(log, at, nextOffset));
    const beyond = next?.baseOffset ?? log.segments[at + 1]?.baseOffset;
    const range = {
      position: fault.position,
      end: next?.position ?? segment.size,
      firstOffset: nextOffset,
      lastOffset: beyond === undefined || beyond <= nextOffset ? null : beyond - 1,
    };
    const because = damagedBecause(log, at, fault, nextOffset, next);
    if (because !== null) {
      const { directory } = log.job;
      return { directory, path: segment.logPath, kind: fault.kind, ...range, because };
    }
    lost.push(range);
    if (next === null) break;
    const { offsetLimit } = startOf(log.segments, at);
    const start = { position: next.position, nextOffset, offsetLimit };
    ({ fault, nextOffset } = checkBatches(segment, start, log.onBatch));
  }
  return lost;
}

/** Why a fault is damage; null where a crash leaves such a thing. */
function damagedBecause(
  log: ExaminedLog,
  at: number,
  fault: BatchFault,
  nextOffset: number,
  next: FoundBatch | null,
): string | null {
  const segment = log.segments[at];
  const { recoveryPoint, logStartOffset } = log.job;
  const wasSafe = Math.max(nextOffset, logStartOffset) < recoveryPoint;
  const isHole = lacksPage(segment, fault, next?.position ?? segment.size);
  if (next !== null && (wasSafe || !isHole)) {
    return `whole batches follow it, from position ${next.position} on`;
  }
  const isTorn = isHole || isTornEnd(segment, fault);
  if (fault.kind === "offset" || (fault.kind === "format" && !isTorn)) return "all of it is there";
  if (wasSafe) {
    return recoveryPoint === Infinity
      ? "the log was closed in order"
      : `everything before offset ${recoveryPoint} was safe on the device`;
  }
  if (isTorn) return null;
  const later = laterBatches(log, at);
  return later === null ? null : `it is not torn, and whole batches follow it in ${later}`;
}

/** The first later segment that has a whole batch, or null. */
function laterBatches(log: ExaminedLog, at: number): string | null {
  for (let i = at + 1; i < log.segments.length; i++) {
    const { nextOffset, position } = startOf(log.segments, i);
    const found = findBatchFrom(log.segments[i], position, limitsFor(log, i, nextOffset));
    if (found !== null) return log.segments[i].logPath;
  }
  return null;
}

/** What was lost of a segment, in words. */
export function describeLost(baseOffset: number, lost: readonly LostRange[]): string {
  const bytes = lost.reduce((sum, { position, end }) => sum + end - position, 0);
  const offsets = lost.reduce(
    (sum, { firstOffset, lastOffset }) => sum + (lastOffset ?? firstOffset - 1) + 1 - firstOffset,
    0,
  );
  const told = lost.slice(0, RANGES_TOLD_MAX)
    .map(({ firstOffset, lastOffset }) => describeOffsets(firstOffset, lastOffset));
  if (told.length < lost.length) told.push(`${lost.length - told.length} more places`);
  return `dropped ${bytes} bytes that are no whole batches from segment ${baseOffset}; ` +
    `missing offsets: ${offsets} (${told.join(", ")})`;
}
