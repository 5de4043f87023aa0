/** Keeps the inventory of an open log up to date, and reports suspected corruption (ADR 6). */
import type { Timer } from "../../lib/async/clock.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { BATCH_HEADER_BYTES } from "../../protocol/records/batch.ts";
import {
  ANY_GAPS,
  type InventoriedSegment,
  type Inventory,
  inventoryBytes,
  inventoryName,
  replaceInventory,
} from "../integrity/inventory.ts";
import { type Pause, SegmentReader } from "./segment_reader.ts";
import { checksumOfSnapshot } from "../integrity/startup_check.ts";
import { SAVED_FILE_PREFIX } from "../recovery/corruption.ts";
import { offsetFileName } from "../segment/file_names.ts";
import type { SegmentOwner } from "../segment/log_segments.ts";
import type { Segment } from "../segment/segment.ts";
import { DamagedReadError } from "../segment/segment_integrity.ts";
import { syncFile } from "../segment/sync_file.ts";
import { epochAt } from "./leader_epoch_cache.ts";
import type { LogState } from "./log_environment.ts";
import type { OpenLogState } from "./open_log_state.ts";

/** The inventory of a log with more segments is saved after a delay that grows with their number. */
const PROMPT_SEGMENTS_MAX = 100;
const SAVE_DELAY_MS_PER_SEGMENT = 1;

export class LogIntegrity implements SegmentOwner {
  /** The name of the inventory on disk, if there is one. */
  fileName: string | null;
  private staleFrom: number | null;
  private isRepairPending: boolean;
  /** The first offset that was given up, until the loss is reported. */
  private lostFrom: number | null;
  /** The files with corrupt ranges that repairs have removed. */
  private saved: readonly string[];
  private generation: number;
  /** The `purgedOffset` of the inventory on disk. */
  private storedPurgedOffset: number | undefined;
  /** The inventory on disk, if this process has written it and it is partial. */
  private partial: Inventory | null = null;
  /** Whether the inventory that the log was opened with says less than it could. */
  private readonly wasIncomplete: boolean;
  private isSaveQueued = false;
  private saveTimer: Timer | null = null;
  /** Whether the inventory must be saved with the next append. */
  private awaitsAppend = true;

  /** @param requestCheck Asks the broker to verify and repair the log. */
  constructor(
    private readonly parts: OpenLogState,
    private readonly topicId: string,
    state: LogState,
    readonly requestCheck: () => void,
  ) {
    const { inventory } = state;
    this.fileName = state.inventoryName ?? null;
    this.generation = inventory?.generation ?? 0;
    this.storedPurgedOffset = inventory?.purgedOffset;
    this.wasIncomplete = inventory?.isPartial ?? inventory?.contiguousFrom === ANY_GAPS;
    this.staleFrom = state.staleProducersFrom ?? null;
    this.isRepairPending = this.needsRepair;
    this.lostFrom = inventory?.lostFrom ?? null;
    this.saved = state.savedFiles ?? [];
  }

  /** See `Inventory`. */
  get staleProducersFrom(): number | null {
    return this.staleFrom;
  }

  /** Whether a verification or repair is pending. */
  get isUnderRepair(): boolean {
    return this.isRepairPending;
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
      this.parts.segments.closed.some(({ integrity }) => integrity.needsCopy && !integrity.isLost);
  }

  /** Only a closed segment can be replaced. An empty one just gets its files back. */
  closeActiveSegment(): void {
    const { parts, parts: { segments: { active } } } = this;
    if (parts.offsets.logEndOffset > active.baseOffset) return parts.roll(0);
    parts.environment.openFiles.close(active);
    active.create(0);
    active.integrity.onRecreated();
  }

  /** Completes the inventory after a crash, or after Kafka or an earlier version has removed it. */
  onOpened(): void {
    const { syncs, progress, segments } = this.parts;
    if (this.lostFrom !== null) this.requestCheck();
    if (progress.recoveryPoint < segments.active.baseOffset) syncs.scheduleClosedSegmentsSync();
    else if (this.fileName === null || this.wasIncomplete) this.saveSoon();
    if (this.storedPurgedOffset !== this.purgedOffset && this.fileName !== null) this.saveSoon();
  }

  /** Marks the records up to `endOffset` as damaged, because the log has once reached it. */
  markEndLost(endOffset: number): void {
    const { parts, parts: { segments: { active }, offsets } } = this;
    active.append(new Uint8Array(BATCH_HEADER_BYTES));
    offsets.setEnd(endOffset);
    parts.progress.markTouched();
    parts.roll(endOffset);
    active.suspect(`${parts.segments.directory} has lost its last records`);
  }

  /** Records that the log start offset is about to skip records that no replica has. */
  onStartLost(firstOffset: number): void {
    this.lostFrom ??= firstOffset;
  }

  /** Returns the first of those records once. */
  takeLostStart(): number | null {
    const { lostFrom } = this;
    this.lostFrom = null;
    return lostFrom;
  }

  onSaved(name: string): void {
    this.saved = [...this.saved, name];
  }

  /** A saved range expires with its segment. */
  removeExpiredSaves(): void {
    const { segments, offsets, environment: { files } } = this.parts;
    const start = Math.min(segments.first.baseOffset, offsets.logStartOffset);
    const isExpired = (name: string) => name < SAVED_FILE_PREFIX + offsetFileName(start, "");
    for (const name of this.saved.filter(isExpired)) {
      files.remove(joinPath(segments.directory, name));
    }
    this.saved = this.saved.filter((name) => !isExpired(name));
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
    this.isRepairPending = true;
    this.requestCheck();
  }

  onRepairAttempted(): void {
    this.saveSoon();
    this.isRepairPending = this.needsRepair;
  }

  /** Takes the log offline. */
  onDiskFailure(error: unknown): void {
    this.parts.onFailure(error);
  }

  readerOf(segment: Segment, pause: Pause): SegmentReader {
    return new SegmentReader(this.parts, segment, pause);
  }

  onCompacted({ integrity }: Segment): void {
    integrity.onCompacted();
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
    this.staleFrom = Math.min(offset, this.staleFrom ?? offset);
    this.onSuspect();
  }

  onProducersRebuilt(): void {
    this.staleFrom = null;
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
    if (this.fileName === null || segments.active.integrity.unchecked.isEmpty) this.saveSoon();
  }

  invalidate({ addsGaps, deletes }: Parameters<SegmentOwner["invalidate"]>[0] = {}): void {
    this.saveSoon();
    if (this.fileName === null) return;
    const before = this.partial ?? this.partialInventory();
    const segments = before.segments.filter(({ baseOffset }) => baseOffset !== deletes?.baseOffset);
    const contiguousFrom = addsGaps ? ANY_GAPS : before.contiguousFrom;
    const { purgedOffset } = this;
    const isSaved = before === this.partial && contiguousFrom === before.contiguousFrom &&
      segments.length === before.segments.length && purgedOffset === before.purgedOffset;
    if (!isSaved) this.write({ ...before, contiguousFrom, purgedOffset, segments });
  }

  /**
   * The purge offset to store. It is omitted during a repair, because an earlier release would
   * discard an inventory that has it, and with it the list of damaged segments.
   */
  private get purgedOffset(): number | undefined {
    const { purges: { endOffset }, segments: { config } } = this.parts;
    return (config.compact || endOffset > 0) && !this.isRepairPending ? endOffset : undefined;
  }

  /** Replaces an inventory that understates the purges. A disk error takes the log offline. */
  storePurges(): void {
    const { parts, storedPurgedOffset = Infinity } = this;
    if (storedPurgedOffset >= parts.purges.endOffset || parts.isReleased) return;
    try {
      this.invalidate();
      // An fsync of copied records alone would not make the old inventory's removal durable.
      parts.syncs.scheduleDirectorySync();
    } catch (error) {
      parts.onFailure(error);
      throw error;
    }
  }

  /** Saves the inventory once the current operation is complete. */
  saveSoon(): void {
    const { segments: { count }, environment: { clock }, isReleased } = this.parts;
    if (this.isSaveQueued || isReleased) return;
    this.isSaveQueued = true;
    new Promise<void>((resolve) => {
      if (count <= PROMPT_SEGMENTS_MAX) resolve();
      else this.saveTimer = clock.schedule(count * SAVE_DELAY_MS_PER_SEGMENT, resolve);
    }).then(() => this.saveIfQueued());
  }

  /** Runs a save now that would otherwise follow in a microtask. No operation may be in progress. */
  saveEarly(): void {
    if (this.parts.segments.count <= PROMPT_SEGMENTS_MAX) this.saveIfQueued();
  }

  private saveIfQueued(): void {
    if (!this.isSaveQueued) return;
    this.isSaveQueued = false;
    this.saveTimer?.cancel();
    try {
      this.save();
    } catch (error) {
      this.parts.onFailure(error);
    }
  }

  /** Writes the inventory if it has changed. It needs no fsync, because a torn one is ignored. */
  save(): void {
    const { offsets, isReleased, isClosing } = this.parts;
    // In a backup, the inventory of an empty log tells a restore from a loss.
    if (isReleased || (offsets.logEndOffset === 0 && this.fileName === null && !isClosing)) return;
    const inventory = this.inventory();
    if (inventoryName(inventoryBytes(inventory)) !== this.fileName) this.write(inventory);
  }

  /** Called when the log is closed or deleted. */
  release(): void {
    this.saveTimer?.cancel();
  }

  private write(inventory: Inventory): void {
    const { environment: { files }, segments: { directory } } = this.parts;
    const next = { ...inventory, generation: ++this.generation };
    this.fileName = replaceInventory(files, directory, next, this.fileName ? [this.fileName] : []);
    this.storedPurgedOffset = inventory.purgedOffset;
    this.partial = inventory.isPartial ? inventory : null;
  }

  private partialInventory(): Inventory {
    const { generation, topicId, staleProducersFrom, parts: { segments } } = this;
    const damaged = [...segments].filter(({ integrity }) => integrity.needsRepair);
    return {
      generation,
      isPartial: true,
      topicId,
      fsyncedOffset: 0,
      contiguousFrom: segments.contiguousFrom,
      staleProducersFrom,
      epochs: [],
      segments: damaged.map((segment) => entryOf(segment, false)),
    };
  }

  private inventory(): Inventory {
    const { segments, progress: { recoveryPoint }, leaderEpochs, offsets } = this.parts;
    const { isClosing, producerState, environment: { files } } = this.parts;
    const all = [...segments];
    return {
      generation: this.generation,
      topicId: this.topicId,
      fsyncedOffset: recoveryPoint,
      contiguousFrom: segments.contiguousFrom,
      purgedOffset: this.purgedOffset,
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
