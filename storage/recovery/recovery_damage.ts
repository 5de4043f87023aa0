/** Decides which corruption recovery leaves for the open log to repair, and records it (ADR 37). */
import type { FileSystem } from "../../lib/fs/files.ts";
import { type BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";
import { ANY_GAPS, type Inventory, replaceInventory } from "../integrity/inventory.ts";
import type { Segment } from "../segment/segment.ts";
import { checkBatches, type CheckedBatches, type CheckStart } from "./batch_check.ts";
import { segmentCheckStart } from "./lost_ranges.ts";
import type { RecoveryJob, RepairOutput } from "./recovery.ts";
import { findBatchAfter, hasUnwrittenPage, isTornEnd } from "./find_batch.ts";

interface DamagedScan {
  readonly segment: Segment;
  readonly start: CheckStart;
  readonly isActive: boolean;
  /** No crash explains a fault below this offset. */
  readonly fsyncedOffset: number;
  /** Batches below this offset are committed, so they are kept even after a hole. */
  readonly highWatermark: number;
  readonly visit: (batch: BatchView, position: number) => void;
  /** May throw to abort. */
  readonly onProgress: () => void;
}

export class RecoveryDamage {
  /** No crash explains a fault below this offset. */
  readonly fsyncedOffset: number;
  private inventory: Inventory | null;
  private readonly intactTransactions: Set<number>;
  /** The base offsets of the segments that were known to be damaged before the scan. */
  private readonly known: ReadonlySet<number>;
  private current: Segment | null = null;
  private staleTransactions: readonly number[] = [];
  private staleProducersFrom: number | null;

  constructor(
    private readonly files: FileSystem,
    private readonly job: RecoveryJob,
    private readonly segments: readonly Segment[],
  ) {
    const inventory = this.inventory = job.repair?.inventory ?? null;
    this.fsyncedOffset = Math.max(job.recoveryPoint, inventory?.fsyncedOffset ?? 0);
    this.intactTransactions = new Set(job.repair?.intactTransactions);
    const damaged = inventory?.segments.filter(({ isDamaged }) => isDamaged);
    this.known = new Set(damaged?.map(({ baseOffset }) => baseOffset));
    this.staleProducersFrom = inventory?.staleProducersFrom ?? null;
  }

  /** Whether other replicas can repair the log. */
  private get isRepairable(): boolean {
    return this.job.repair !== undefined && this.job.isReplicated === true;
  }

  /** Whether no damage is known or has been found so far. */
  get isEmpty(): boolean {
    return this.known.size === 0 && this.staleProducersFrom === null &&
      this.staleTransactions.length === 0 &&
      !this.segments.some(({ integrity }) => integrity.isDamaged);
  }

  get hasReplacedInventory(): boolean {
    return this.inventory !== (this.job.repair?.inventory ?? null);
  }

  /** Whether the inventory has an offset's leader epoch, which no CRC covers in the batch. */
  hasEpochAt(offset: number): boolean {
    const { inventory } = this;
    return inventory !== null && inventory.epochs.length > 0 && offset < inventory.fsyncedOffset;
  }

  /** Whether an offset is in a damaged range of the segment that is being scanned. */
  covers(offset: number): boolean {
    return this.current?.integrity.damageAt(offset) !== undefined;
  }

  hasIntactTransactions(baseOffset: number): boolean {
    return this.intactTransactions.has(baseOffset);
  }

  /** Validates a segment's batches, up to the first fault that is not left for a repair. */
  checkSegment(
    at: number,
    onProgress: () => void,
    visit: (batch: BatchView, position: number) => void,
  ): CheckedBatches {
    const { segments, inventory, job } = this;
    const segment = this.current = segments[at];
    const limits = segmentCheckStart(segments, at);
    const checksEpochs = inventory !== null && job.recoveryPoint < Infinity &&
      !this.hasEpochAt(limits.offsetLimit - 1);
    const start = {
      ...limits,
      contiguousFrom: inventory?.contiguousFrom,
      leaderEpochMax: checksEpochs ? job.repair?.leaderEpochMax : undefined,
    };
    const isActive = at === segments.length - 1;
    const isKnown = this.known.has(segment.baseOffset) && !isActive;
    if (!this.isRepairable && !isKnown) return checkBatches(segment, start, visit);
    const fsyncedOffset = isKnown ? Infinity : this.fsyncedOffset;
    const { highWatermark } = job.repair!;
    return checkAroundDamage({
      segment,
      start,
      isActive,
      fsyncedOffset,
      highWatermark,
      visit,
      onProgress,
    });
  }

  /** A power failure can leave a gap between two segments of a log that is not replicated. */
  onScanned(at: number, nextOffset: number): void {
    const { inventory } = this;
    const nextBase = this.segments.at(at + 1)?.baseOffset ?? nextOffset;
    if (inventory === null || nextOffset < this.fsyncedOffset) return;
    if (nextBase <= Math.max(nextOffset, inventory.contiguousFrom)) return;
    this.weaken({ ...inventory, contiguousFrom: nextBase });
  }

  private weaken(inventory: Inventory): void {
    this.inventory = { ...inventory, generation: inventory.generation + 1 };
    replaceInventory(this.files, this.job.directory, this.inventory);
  }

  /** Call it before batches are removed from segment `at` or later ones. */
  beforeDropping(at: number, leavesGaps: boolean): void {
    const { inventory } = this;
    if (inventory === null) return;
    const { baseOffset } = this.segments[at];
    this.intactTransactions.delete(baseOffset);
    const unchanged = inventory.segments.filter((each) => each.baseOffset < baseOffset);
    const fsyncedOffset = Math.min(inventory.fsyncedOffset, baseOffset);
    this.weaken({
      ...inventory,
      fsyncedOffset,
      snapshotChecksum: undefined,
      epochs: inventory.epochs.filter(({ startOffset }) => startOffset < fsyncedOffset),
      contiguousFrom: leavesGaps ? ANY_GAPS : inventory.contiguousFrom,
      segments: [...unchanged, { baseOffset }],
    });
  }

  /** A producer snapshot may list a transaction as open whose marker compaction has removed. */
  replayStartFor(baseOffset: number): number {
    const isCompacted = this.job.repair?.isCompacted && !this.job.isTiered &&
      baseOffset < Math.min(this.fsyncedOffset, this.inventory?.contiguousFrom ?? Infinity);
    return isCompacted ? 0 : baseOffset;
  }

  /** Runs `rebuild`, which replays the log from `offset` for these segments' transaction indexes. */
  rebuildTransactions(offset: number, baseOffsets: readonly number[], rebuild: () => void): void {
    if (!this.isReplayComplete(offset, rebuild)) this.staleTransactions = baseOffsets;
  }

  /** Runs `rebuild`, which replays the log from `offset` for the producer state. */
  rebuildProducers(offset: number, rebuild: () => void): void {
    if (this.isReplayComplete(offset, rebuild)) return;
    this.staleProducersFrom = Math.min(offset, this.staleProducersFrom ?? offset);
  }

  private isReplayComplete(offset: number, replay: () => void): boolean {
    try {
      replay();
    } catch (error) {
      const isExpected = this.isRepairable || this.known.size > 0;
      if (!(error instanceof CorruptBatchError) || !isExpected) throw error;
      return false; // The repair finds the same batch when it replays the log.
    }
    return this.segments.every(({ integrity }) =>
      integrity.damage.every(({ nextOffset }) => nextOffset <= offset)
    );
  }

  get output(): RepairOutput {
    const { inventory, staleTransactions, staleProducersFrom } = this;
    const damaged = this.segments.filter(({ integrity }) => integrity.isDamaged);
    const damage = new Map(damaged.map((each) => [each.baseOffset, each.integrity.damage]));
    return { inventory, damage, staleTransactions, staleProducersFrom };
  }
}

/**
 * Lets recovery continue after corrupt batches that the open log repairs (ADR 37). Truncating there
 * would delete later records, of which this replica may have the only intact copy. Like `checkBatches`,
 * but adds corrupt ranges to the segment's damage. Stops at a torn write.
 */
function checkAroundDamage(scan: DamagedScan): CheckedBatches {
  const { segment, start, start: { offsetLimit }, onProgress, visit } = scan;
  for (let checked = checkBatches(segment, start, visit);;) {
    const { fault, nextOffset: firstOffset } = checked;
    if (fault === null) return checked;
    const limits = { nextOffset: firstOffset, offsetLimit, onProgress };
    const next = findBatchAfter(segment, fault, limits);
    const end = next?.position ?? segment.size;
    const isCorrupt = firstOffset < scan.fsyncedOffset ||
      (next !== null && next.baseOffset < scan.highWatermark) ||
      (!hasUnwrittenPage(segment, fault, end) && (next !== null || !isTornEnd(segment, fault)));
    if (!isCorrupt || (next === null && scan.isActive)) return checked;
    const nextOffset = next?.baseOffset ?? offsetLimit;
    const range = { position: fault.position, end, firstOffset, nextOffset };
    segment.integrity.damage = [...segment.integrity.damage, range];
    checked = checkBatches(segment, { ...start, position: end, nextOffset }, visit);
  }
}
