/** Keeps the inventory of an open log up to date, and reports suspected corruption (ADR 37). */
import { isOutOfResources, joinPath } from "../../lib/fs/files.ts";
import {
  type InventoriedSegment,
  type Inventory,
  inventoryBytes,
  inventoryName,
} from "../integrity/inventory.ts";
import { checksumOfSnapshot } from "../integrity/startup_check.ts";
import type { SegmentOwner } from "../segment/log_segments.ts";
import type { Segment } from "../segment/segment.ts";
import { DamagedReadError } from "../segment/segment_integrity.ts";
import { syncFile } from "../segment/sync_file.ts";
import { epochAt } from "./leader_epoch_cache.ts";
import type { LogState } from "./log_environment.ts";
import type { LogParts } from "./log_parts.ts";

export class LogIntegrity implements SegmentOwner {
  /** The name of the inventory on disk, if there is one. */
  fileName: string | null;
  /** See `Inventory`. */
  staleProducersFrom: number | null;
  /** Whether a verification or repair is pending. */
  isUnderRepair = false;
  private isSaveQueued = false;
  /** Whether the inventory must be saved with the next append. */
  private awaitsAppend = true;

  /** @param requestCheck Asks the broker to verify and repair the log. */
  constructor(
    readonly parts: LogParts,
    private readonly topicId: string,
    state: LogState,
    readonly requestCheck: () => void,
  ) {
    this.fileName = state.inventoryName ?? null;
    this.staleProducersFrom = state.staleProducersFrom ?? null;
  }

  get needsRepair(): boolean {
    for (const { integrity } of this.parts.segments) if (integrity.needsRepair) return true;
    return this.staleProducersFrom !== null;
  }

  /** Whether clients may get errors, whereas a corrupt offset or time index is simply replaced. */
  get rejectsReads(): boolean {
    const isRejected = ({ integrity: { isDamaged, needsTransactions, needsCopy } }: Segment) =>
      isDamaged || needsTransactions || needsCopy;
    return this.staleProducersFrom !== null || [...this.parts.segments].some(isRejected);
  }

  /** Whether the log combines the results of two replicas' compactions, which can revive a key. */
  get isMixed(): boolean {
    return this.isUnderRepair &&
      this.parts.segments.closed.some((each) => each.integrity.needsCopy);
  }

  /** Only a closed segment can be replaced. An empty one just gets its files back. */
  closeActiveSegment(): void {
    const { parts, parts: { segments: { active } } } = this;
    if (parts.offsets.logEndOffset > active.baseOffset) return parts.roll(0);
    parts.environment.openFiles.close(active);
    active.create(0);
    active.integrity.needsRewrite = false;
  }

  /** Recovery, Kafka or an earlier version may have removed the inventory. */
  onOpened(): void {
    if (this.fileName === null) this.saveSoon();
  }

  /** Saves the checksums that a verification has computed, and retries a failed save. */
  onScrubbed(): void {
    if (!this.parts.syncs.blocksAcks) this.saveSoon();
  }

  /** Saves and fsyncs the inventory, so that a power failure cannot hide known damage. */
  async saveDurably(): Promise<void> {
    const { environment: { files }, segments } = this.parts;
    this.save();
    if (this.fileName !== null) await syncFile(files, joinPath(segments.directory, this.fileName));
  }

  onSuspect(): void {
    this.isUnderRepair = true;
    this.requestCheck();
  }

  /** The gaps of a compacted segment can hide a corrupt offset, so its digest is computed now. */
  onCompacted({ integrity }: Segment): void {
    integrity.uncheckedEnd = 0;
    integrity.isNew = true;
    this.requestCheck();
  }

  /** Throws `DamagedReadError` if duplicates and open transactions cannot be recognized. */
  requireProducers(): void {
    if (this.staleProducersFrom === null) return;
    throw new DamagedReadError("its producer state depends on corrupt records");
  }

  /** Records that the producer state is being replayed from `offset`, which may skip damage. */
  onReplay(offset: number): void {
    const isAffected = ({ integrity }: Segment) =>
      integrity.suspicion !== null ||
      integrity.damage.some(({ nextOffset }) => nextOffset > offset);
    if (![...this.parts.segments].some(isAffected)) return;
    this.staleProducersFrom = Math.min(offset, this.staleProducersFrom ?? offset);
    this.onSuspect();
  }

  epochAt(offset: number): number {
    return epochAt(this.parts.leaderEpochs.all, offset);
  }

  /** A new log gets its inventory with its first records, but not before it has its topic ID. */
  onAppended(): void {
    const { syncs, segments } = this.parts;
    if (!this.awaitsAppend || syncs.blocksAcks) return;
    this.awaitsAppend = false;
    // The inventory of a clean shutdown still holds, unless it lists the active segment as empty.
    if (this.fileName === null || segments.active.integrity.uncheckedEnd === 0) this.saveSoon();
  }

  invalidate(): void {
    this.remove();
    this.saveSoon();
  }

  private remove(): void {
    const { environment: { files }, segments } = this.parts;
    if (this.fileName !== null) files.remove(joinPath(segments.directory, this.fileName));
    this.fileName = null;
  }

  /** Saves the inventory once the current operation is complete. */
  saveSoon(): void {
    if (this.isSaveQueued) return;
    this.isSaveQueued = true;
    Promise.resolve().then(() => {
      this.isSaveQueued = false;
      this.save();
    }).catch(this.parts.onFailure);
  }

  /** Writes the inventory if it has changed. It needs no fsync, because a torn one is ignored. */
  save(): void {
    const { environment: { files }, segments, offsets, isReleased } = this.parts;
    if (isReleased || offsets.logEndOffset === 0) return;
    const bytes = inventoryBytes(this.inventory());
    const name = inventoryName(bytes);
    if (name === this.fileName) return;
    this.remove();
    this.fileName = name;
    try {
      files.writeFile(joinPath(segments.directory, name), bytes);
    } catch (error) {
      if (!isOutOfResources(error)) throw error;
      this.remove(); // The scrubber retries.
    }
  }

  private inventory(): Inventory {
    const { segments, progress: { recoveryPoint }, leaderEpochs, offsets } = this.parts;
    const { isClosing, producerState, environment: { files } } = this.parts;
    const all = [...segments];
    return {
      topicId: this.topicId,
      fsyncedOffset: recoveryPoint,
      contiguousFrom: segments.contiguousFrom,
      staleProducersFrom: this.staleProducersFrom,
      snapshotChecksum: isClosing && producerState.entries.size > 0
        ? checksumOfSnapshot(files, segments.directory, recoveryPoint)
        : undefined,
      epochs: leaderEpochs.all.filter(({ startOffset }) => startOffset < recoveryPoint),
      segments: all.map((segment, at) => {
        const endOffset = all.at(at + 1)?.baseOffset ?? offsets.logEndOffset;
        // An empty active segment will get records without another inventory being written.
        const isOpen = segment === segments.active && segment.size === 0 && !isClosing;
        return entryOf(segment, endOffset <= recoveryPoint && !isOpen);
      }),
    };
  }
}

function entryOf(segment: Segment, isFsynced: boolean): InventoriedSegment {
  const { baseOffset, size, integrity } = segment;
  return {
    baseOffset,
    size: isFsynced ? size : undefined,
    digest: isFsynced ? integrity.knownDigest : undefined,
    indexes: isFsynced ? segment.indexFiles.map(({ summary }) => summary) : undefined,
    isDamaged: integrity.isDamaged || undefined,
    lost: integrity.isLost ? integrity.damage : undefined,
    needsTransactions: integrity.needsTransactions || undefined,
    needsCopy: integrity.needsCopy || undefined,
  };
}
