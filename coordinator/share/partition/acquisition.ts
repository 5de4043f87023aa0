/** Chooses the offsets that a fetch acquires (KIP-932, KIP-1206). Nothing here changes state. */
import { type InFlightBatch, type OffsetRange, type Run, runIndexAt } from "./runs.ts";
import type { ShareSettings } from "./settings.ts";

/**
 * How far an acquisition is extended to reach the end of a log batch. This bounds the number of
 * runs. The rest of a larger batch is acquired by later fetches.
 */
export const ROUNDING_OFFSETS_MAX = 10_000;

/**
 * A response contains all batches between its first and last offset, so an acquisition ends before
 * this many unavailable offsets. Only retry backoff lets the window grow that wide by default.
 */
const SKIPPED_OFFSETS_MAX = 4000;

/** The consecutive log batches that a read has returned. There is at least one. */
export interface LogBatches {
  readonly count: number;
  readonly baseOffsets: ArrayLike<number>;
  readonly lastOffsets: ArrayLike<number>;
  /** The batches of aborted transactions, in order. Empty unless the group is read_committed. */
  readonly aborted: readonly OffsetRange[];
}

export interface AcquireLimits {
  readonly maxRecords: number;
  readonly batchSize: number;
  /** Whether `maxRecords` is exact (`record_limit`), or is rounded up to a batch boundary. */
  readonly isRecordLimit: boolean;
  /** Whether the acquired ranges specify that their previous delivery was released. */
  readonly reportsReleases?: boolean;
}

export interface PlannedRange extends OffsetRange {
  readonly batch: InFlightBatch;
  /** True for the rest of a log batch that `record_limit` leaves available. */
  readonly isLeftover: boolean;
}

/** The part of a share-partition's state that acquisition depends on. */
export interface Window {
  readonly runs: readonly Run[];
  /** The first offset after the runs. */
  readonly endOffset: number;
  /** The number of offsets after `endOffset` that may be acquired. */
  capacity(settings: ShareSettings): number;
}

function recordsMaxOf({ maxRecords }: AcquireLimits, capacity: number): number {
  return capacity > 0 ? Math.min(maxRecords, capacity) : maxRecords;
}

/** Returns the offset up to which a fetch that reads from `fetchOffset` needs batch headers. */
export function lastWantedOffset(
  window: Window,
  fetchOffset: number,
  limits: AcquireLimits,
  settings: ShareSettings,
): number {
  const { runs, endOffset } = window;
  const capacity = window.capacity(settings);
  let remaining = recordsMaxOf(limits, capacity);
  let wanted = fetchOffset - 1;
  let batch: InFlightBatch | null = null;
  for (let at = runIndexAt(runs, fetchOffset); at < runs.length; at++) {
    const run = runs[at];
    if (!run.isAcquirable) continue;
    const isWhole = !limits.isRecordLimit && run.batch !== null;
    if (remaining <= 0 && !(isWhole && run.batch === batch)) return wanted;
    if (run.firstOffset - wanted > SKIPPED_OFFSETS_MAX) return wanted;
    const count = isWhole ? run.size : Math.min(run.size, remaining);
    wanted = run.firstOffset + count - 1;
    remaining -= count;
    batch = run.batch;
  }
  const isDone = remaining <= 0 || capacity <= 0 || endOffset - wanted > SKIPPED_OFFSETS_MAX;
  return isDone ? wanted : endOffset + remaining - 1;
}

/** Returns the ranges to acquire, in order. They all are at or after the first batch's base offset. */
export function planAcquisition(
  window: Window,
  batches: LogBatches,
  limits: AcquireLimits,
  settings: ShareSettings,
): PlannedRange[] {
  const { runs, endOffset } = window;
  const capacity = window.capacity(settings);
  const plan = new Plan(batches, limits, recordsMaxOf(limits, capacity));
  let at = runIndexAt(runs, plan.firstOffset);
  while (at < runs.length && runs[at].firstOffset <= plan.lastOffset && plan.remaining > 0) {
    const { batch, isAcquirable, firstOffset, lastOffset } = runs[at];
    if (!isAcquirable) at++;
    else if (batch === null) {
      plan.addNew(firstOffset, lastOffset);
      at++;
    } else {
      const parts: Run[] = [];
      // Final runs are merged across batches, so their batch does not mark a boundary.
      for (; at < runs.length && runs[at].firstOffset <= plan.lastOffset; at++) {
        if (!runs[at].isAcquirable) continue;
        if (runs[at].batch !== batch) break;
        parts.push(runs[at]);
      }
      plan.addAgain(batch, parts, settings.deliveryCountLimit);
    }
  }
  if (capacity > 0 && plan.remaining > 0) plan.addNew(endOffset, Infinity);
  return plan.ranges;
}

class Plan {
  readonly ranges: PlannedRange[] = [];
  /** The offsets that the batches cover. */
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** The first batch that can still be relevant. */
  private at = 0;

  constructor(
    private readonly batches: LogBatches,
    private readonly limits: AcquireLimits,
    public remaining: number,
  ) {
    this.firstOffset = batches.baseOffsets[0];
    this.lastOffset = batches.lastOffsets[batches.count - 1];
  }

  private add(firstOffset: number, lastOffset: number, batch: InFlightBatch): void {
    this.ranges.push({ firstOffset, lastOffset, batch, isLeftover: false });
    this.remaining -= lastOffset - firstOffset + 1;
  }

  /** Adds offsets that have never been delivered. */
  addNew(from: number, to: number): void {
    const { batches: { baseOffsets, lastOffsets, count }, limits } = this;
    let first = Math.max(from, this.firstOffset);
    const exact = Math.min(to, this.lastOffset, first + this.remaining - 1);
    if (exact < first) return;
    for (; lastOffsets[this.at] < exact; this.at++) {
      const next = baseOffsets[this.at + 1];
      if (limits.isRecordLimit || next > exact) continue;
      if (next - first < Math.max(1, limits.batchSize)) continue;
      this.add(first, next - 1, { size: next - first, isSplit: false });
      first = next;
    }
    const isInBatch = this.at < count && baseOffsets[this.at] <= exact;
    const rounded = isInBatch
      ? Math.min(lastOffsets[this.at], to, exact + ROUNDING_OFFSETS_MAX)
      : exact;
    const isSplit = limits.isRecordLimit && rounded > exact;
    const batch = { size: rounded - first + 1, isSplit };
    this.add(first, isSplit ? exact : rounded, batch);
    if (!isSplit) return;
    this.ranges.push({ firstOffset: exact + 1, lastOffset: rounded, batch, isLeftover: true });
  }

  /**
   * Adds the available runs of one in-flight batch. A batch that keeps failing is delivered alone
   * and in ever smaller parts, so that one poison record does not exhaust the attempts of the rest.
   */
  addAgain(batch: InFlightBatch, parts: readonly Run[], countLimit: number): void {
    const threshold = Math.max(2, Math.ceil(countLimit / 2));
    const isSuspect = parts.some(({ deliveryCount }) => deliveryCount >= threshold);
    let allowed = this.limits.isRecordLimit ? this.remaining : Infinity;
    if (isSuspect && this.ranges.length > 0) allowed = 0;
    let taken = 0;
    let isReduced = false;
    for (const { firstOffset, lastOffset, deliveryCount } of parts) {
      if (countLimit > 2 && deliveryCount >= countLimit - 1) allowed = Math.min(allowed, 1);
      if (deliveryCount >= threshold && !isReduced) {
        isReduced = true;
        const part = Math.floor(batch.size / 2 ** (deliveryCount - threshold + 1));
        allowed = Math.min(allowed, Math.max(1, part));
      }
      if (taken >= allowed) break;
      const first = Math.max(firstOffset, this.firstOffset);
      const last = Math.min(lastOffset, this.lastOffset, first + allowed - taken - 1);
      this.add(first, last, batch);
      taken += last - first + 1;
    }
    if (isSuspect) this.remaining = 0;
  }
}
