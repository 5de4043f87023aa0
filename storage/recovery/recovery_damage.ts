/** Records the corruption that recovery leaves for the open log to repair (ADR 6). */
import type { FileSystem } from "../../lib/fs/files.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { ANY_GAPS, type Inventory, replaceInventory } from "../integrity/inventory.ts";
import type { Segment } from "../segment/segment.ts";
import type { Examination } from "./examine_segment.ts";
import type { RecoveryJob, RepairOutput } from "./recovery.ts";
import { offsetLimitOf } from "./scan_segment.ts";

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
    const inventory = job.repair?.inventory ?? null;
    this.inventory = inventory;
    this.fsyncedOffset = Math.max(job.recoveryPoint, inventory?.fsyncedOffset ?? 0);
    this.intactTransactions = new Set(job.repair?.intactTransactions);
    const damaged = inventory?.segments.filter(({ isDamaged }) => isDamaged);
    this.known = new Set(damaged?.map(({ baseOffset }) => baseOffset));
    this.staleProducersFrom = inventory?.staleProducersFrom ?? null;
  }

  /** Whether other replicas can repair the log. */
  private get isRepairable(): boolean {
    const { repair, isReplicated, isMirror } = this.job;
    return repair !== undefined && (isReplicated || isMirror);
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

  /** Starts the scan of a segment, and returns what the inventory knows about it. */
  startScan(at: number): Omit<Examination, "visit"> {
    const { segments, inventory, job, fsyncedOffset } = this;
    this.current = segments[at];
    const { baseOffset } = this.current;
    const nextBase = segments.at(at + 1)?.baseOffset;
    const checksEpochs = inventory !== null && job.recoveryPoint < Infinity &&
      !this.hasEpochAt(offsetLimitOf(baseOffset, nextBase) - 1);
    return {
      job,
      segments,
      fsyncedOffset,
      canRepair: this.isRepairable,
      isKnown: this.known.has(baseOffset) && nextBase !== undefined,
      contiguousFrom: inventory?.contiguousFrom,
      leaderEpochMax: checksEpochs ? job.repair?.leaderEpochMax : undefined,
    };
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
      purgedOffset: leavesGaps ? undefined : inventory.purgedOffset,
      segments: [...unchanged, { baseOffset }],
    });
  }

  /** A producer snapshot may list a transaction as open whose marker compaction has removed. */
  replayStartFor(baseOffset: number): number {
    const isCompacted = this.job.repair && this.job.isCompacted && !this.job.isTiered &&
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
