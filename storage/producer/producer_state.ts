/**
 * What a log knows of the producers that write to it (KIP-98): epoch, the last five batches by
 * sequence number, and open transactions. From it duplicates are answered with their first offset,
 * gaps in the sequence and stale epochs are refused.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { LazyMap } from "../../lib/collections/lazy_map.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { endTxnMarkerOf } from "../../protocol/records/end_txn_marker.ts";
import { ProducerJournal } from "./producer_journal.ts";
import {
  hasOpenTransaction,
  type ProducedBy,
  requireEpoch,
  requireMarker,
  requireSequence,
  requireTransactional,
  requireVerified,
  type TransactionContext,
} from "./producer_checks.ts";
import {
  BATCHES_RETAINED,
  type ProducedBatch,
  producedBatch,
  type ProducerEntry,
  producerEntryOf,
  type RecalledBatches,
  snapshotEntryOf,
} from "./producer_entry.ts";
import type { ProducerSnapshotEntry } from "./producer_snapshot.ts";
import { ProducerSnapshots } from "./producer_snapshots.ts";
import type { AppendOrigin } from "../log/record_validator.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";
import { TransactionVerifications, type VerificationGuard } from "./transaction_verification.ts";

/** A transaction that a marker ended, by the offsets of its first record and of the marker. */
export interface CompletedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly isAborted: boolean;
}

export class ProducerState {
  private readonly producers = new LazyMap<number, ProducerEntry>();
  /** Producers with an open transaction, and its first offset. */
  private readonly openTransactions = new LazyMap<number, number>();
  /** Transactions that have ended, and whose markers are not known to be committed. */
  private undelivered: { readonly firstOffset: number; readonly lastOffset: number }[] = [];
  private verifications = new TransactionVerifications();
  private journal: ProducerJournal | null = null;
  /** Up to which offset the state has seen the log. */
  endOffset = 0;
  private readonly snapshots: ProducerSnapshots;

  /** @param snapshotOffsets Saves listing the directory if the caller knows them. */
  constructor(
    files: FileSystem,
    directory: string,
    private readonly partitionName: string,
    snapshotOffsets?: number[],
  ) {
    this.snapshots = new ProducerSnapshots(files, directory, snapshotOffsets);
  }

  get entries(): ReadonlyMap<number, ProducerEntry> {
    return this.producers.all;
  }

  /** First offset of the oldest open transaction, or undefined. */
  get firstOpenOffset(): number | undefined {
    // They are in the order of their offsets.
    for (const firstOffset of this.openTransactions.all.values()) return firstOffset;
    return undefined;
  }

  /**
   * First offset of the oldest transaction of which readers cannot know how it ended: it is open, or
   * its marker is not committed. Undefined where there is none.
   */
  firstUndecidedOffset(highWatermark: number): number | undefined {
    const open = this.firstOpenOffset;
    if (this.undelivered.length === 0) return open;
    this.undelivered = this.undelivered.filter(({ lastOffset }) => lastOffset >= highWatermark);
    const ended = this.undelivered.map(({ firstOffset }) => firstOffset);
    const first = Math.min(open ?? Infinity, ...ended);
    return first === Infinity ? undefined : first;
  }

  /** The batch that was already written with exactly this sequence range, if it is remembered. */
  findDuplicate(batch: BatchView): ProducedBatch | undefined {
    const entry = this.producers.get(batch.producerId);
    if (entry === undefined || entry.epoch !== batch.producerEpoch) return undefined;
    const { baseSequence, lastSequence } = batch;
    return entry.batches.find((known) =>
      known.firstSequence === baseSequence && known.lastSequence === lastSequence
    );
  }

  /** Whether a producer's transaction is open in this epoch. */
  hasOpenTransaction(producerId: number, epoch: number): boolean {
    return hasOpenTransaction(this.producers.get(producerId), epoch);
  }

  /**
   * The guard with which the coordinator is to be asked whether this batch belongs to a transaction;
   * null where it is known. Throws INVALID_PRODUCER_EPOCH.
   */
  beginVerification(
    batch: ProducedBy,
    bumpsEpoch: boolean,
    nowMs: number,
  ): VerificationGuard | null {
    const entry = this.producers.get(batch.producerId);
    requireEpoch(batch, entry, this.partitionName);
    if (hasOpenTransaction(entry, batch.producerEpoch)) return null;
    return this.verifications.begin(batch, bumpsEpoch, nowMs);
  }

  /**
   * Checks a batch against what is known of its producer. `context` is what is known of its
   * transaction, null where nobody asks for that. Throws `KafkaError` (`producer_checks.ts`).
   */
  check(batch: BatchView, origin: AppendOrigin, context: TransactionContext | null): void {
    const { partitionName: log, verifications } = this;
    const entry = this.producers.get(batch.producerId);
    if (batch.isControl) {
      const marker = endTxnMarkerOf(batch);
      if (marker === null) return;
      return requireMarker(batch, marker, entry, context?.markerVersion ?? 0, log);
    }
    if (context !== null) {
      const isVerified = verifications.isGood(batch.producerId, context.guard);
      requireVerified(batch, entry, isVerified, log);
    }
    requireEpoch(batch, entry, log);
    if (origin === "client") requireSequence(batch, entry, verifications, log);
    requireTransactional(batch, entry, log);
  }

  /**
   * Takes over a batch that was appended, by a client, by replication or at loading. Returns the
   * transaction that it ended, if it did.
   */
  update(batch: BatchView): CompletedTransaction | null {
    const { producerId, nextOffset } = batch;
    this.endOffset = nextOffset;
    if (producerId < 0) return null;
    this.journal?.note(batch.baseOffset, producerId, this.producers.get(producerId));
    if (batch.isControl) return this.endTransaction(batch);
    this.addBatch(batch);
    return null;
  }

  private entryOf(producerId: number, epoch: number): ProducerEntry {
    let entry = this.producers.get(producerId);
    if (entry === undefined) {
      entry = {
        epoch,
        coordinatorEpoch: -1,
        lastTimestamp: -1,
        currentTxnFirstOffset: -1,
        batches: [],
        isFromSnapshot: false,
      };
      this.producers.set(producerId, entry);
    }
    if (entry.epoch !== epoch) {
      entry.epoch = epoch;
      entry.batches = [];
      entry.isFromSnapshot = false;
    }
    return entry;
  }

  private addBatch(batch: BatchView): void {
    if (batch.isTransactional) this.verifications.end(batch.producerId);
    const entry = this.entryOf(batch.producerId, batch.producerEpoch);
    const firstOffset = batch.baseOffset;
    const timestamp = batch.maxTimestamp;
    if (entry.batches.length === BATCHES_RETAINED) entry.batches.shift();
    entry.batches.push(producedBatch(batch));
    entry.lastTimestamp = timestamp;
    if (batch.isTransactional && entry.currentTxnFirstOffset < 0) {
      entry.currentTxnFirstOffset = firstOffset;
      this.openTransactions.set(batch.producerId, firstOffset);
    }
  }

  /** What a snapshot does not hold of the present state. */
  get recalledBatches(): RecalledBatches[] {
    return [...this.producers.all].flatMap(([producerId, { epoch, batches }]) =>
      batches.length > 1 ? [{ producerId, epoch, batches }] : []
    );
  }

  /** Adds to a state that was just loaded from a snapshot what that one did not hold. */
  remember(recalled: readonly RecalledBatches[]): void {
    for (const { producerId, epoch, batches } of recalled) {
      const entry = this.producers.get(producerId);
      if (entry?.epoch === epoch) entry.batches = [...batches];
    }
  }

  /** A control batch with a producer id is the marker that ends a transaction. */
  private endTransaction(batch: BatchView): CompletedTransaction | null {
    const marker = endTxnMarkerOf(batch);
    if (marker === null) return null;
    const { producerId, baseOffset } = batch;
    this.verifications.end(producerId);
    const entry = this.entryOf(producerId, batch.producerEpoch);
    const firstOffset = entry.currentTxnFirstOffset;
    entry.coordinatorEpoch = marker.coordinatorEpoch;
    entry.currentTxnFirstOffset = -1;
    entry.lastTimestamp = marker.timestamp;
    this.openTransactions.delete(producerId);
    if (firstOffset < 0) return null;
    this.undelivered.push({ firstOffset, lastOffset: baseOffset });
    return { producerId, firstOffset, lastOffset: baseOffset, isAborted: !marker.committed };
  }

  /** How the transaction that a marker is about to abort stands in the index; null for any other batch. */
  abortedBy(batch: BatchView): AbortedTransaction | null {
    if (!batch.isControl || endTxnMarkerOf(batch)?.committed !== false) return null;
    const { producerId, baseOffset: lastOffset } = batch;
    const firstOffset = this.openTransactions.get(producerId);
    if (firstOffset === undefined) return null;
    const next = [...this.openTransactions.all].find(([other]) => other !== producerId);
    return { producerId, firstOffset, lastOffset, lastStableOffset: next?.[1] ?? lastOffset + 1 };
  }

  /** How a transaction that was just aborted stands in the index. */
  abortedTransaction(
    { producerId, firstOffset, lastOffset }: CompletedTransaction,
  ): AbortedTransaction {
    const lastStableOffset = this.firstOpenOffset ?? lastOffset + 1;
    return { producerId, firstOffset, lastOffset, lastStableOffset };
  }

  /** Forgets producers without an open transaction that wrote nothing for `expirationMs`. */
  removeExpired(nowMs: number, expirationMs: number): void {
    for (const [producerId, entry] of this.producers.all) {
      const idle = entry.currentTxnFirstOffset < 0;
      if (idle && nowMs - entry.lastTimestamp >= expirationMs) this.producers.delete(producerId);
    }
    this.verifications.removeExpired(nowMs, expirationMs);
  }

  /** Writes a snapshot at the present end, unless there is one. */
  takeSnapshot(): void {
    const offset = this.endOffset;
    if (offset <= this.snapshots.latestOffset) return;
    const entries = Array.from(this.producers.all, ([id, entry]) => snapshotEntryOf(id, entry));
    this.snapshots.write({ offset, entries });
  }

  /**
   * Forgets everything, then loads the newest usable snapshot within the log. `endOffset` says
   * from where the log itself must be read to catch up.
   */
  reload(logStartOffset: number, logEndOffset: number, nowMs: number, expirationMs: number): void {
    this.loadBefore(logEndOffset, logStartOffset);
    const { endOffset } = this;
    // What is newer cannot be read, or is of records that the log does not have.
    this.snapshots.keep((offset) => offset > logStartOffset && offset <= endOffset);
    if (endOffset > logStartOffset) this.removeExpired(nowMs, expirationMs);
  }

  /** Loads the newest snapshot from before `offset`, and leaves all of them where they are. */
  loadBefore(offset: number, logStartOffset: number): void {
    this.clear();
    const snapshot = this.snapshots.readBefore(offset, logStartOffset);
    this.endOffset = snapshot?.offset ?? logStartOffset;
    this.restartJournal();
    if (snapshot !== null) this.takeOver(snapshot.entries);
  }

  /** The log's folder has been renamed to this. */
  movedTo(directory: string): void {
    this.snapshots.directory = directory;
  }

  /**
   * Takes over what another log knows, of which this one is a copy, and writes it to a snapshot:
   * producers whose batches are gone are found in no other place.
   */
  copyFrom(other: ProducerState): void {
    this.clear();
    for (const [producerId, entry] of other.producers.all) {
      this.producers.set(producerId, { ...entry, batches: [...entry.batches] });
    }
    for (const [producerId, offset] of other.openTransactions.all) {
      this.openTransactions.set(producerId, offset);
    }
    this.undelivered = [...other.undelivered];
    this.verifications = other.verifications;
    this.endOffset = other.endOffset;
    this.snapshots.keep((offset) => offset !== this.endOffset);
    this.takeSnapshot();
  }

  /** Forgets everything; the log begins anew at `offset`. */
  restartAt(offset: number): void {
    this.clear();
    this.snapshots.keep(() => false);
    this.endOffset = offset;
    this.restartJournal();
  }

  private clear(): void {
    this.producers.clear();
    this.openTransactions.clear();
    this.undelivered = [];
  }

  private takeOver(entries: readonly ProducerSnapshotEntry[]): void {
    for (const entry of entries) this.producers.set(entry.producerId, producerEntryOf(entry));
    this.findOpenTransactions();
  }

  /** By the offsets that they begin at. */
  private findOpenTransactions(): void {
    this.openTransactions.clear();
    [...this.producers.all]
      .filter(([, { currentTxnFirstOffset }]) => currentTxnFirstOffset >= 0)
      .sort(([, a], [, b]) => a.currentTxnFirstOffset - b.currentTxnFirstOffset)
      .forEach(([id, entry]) => this.openTransactions.set(id, entry.currentTxnFirstOffset));
  }

  /** Remembers how producers were before each batch that is yet to be committed: see `rewindTo`. */
  keepJournal(): void {
    this.journal ??= new ProducerJournal(this.endOffset);
  }

  private restartJournal(): void {
    if (this.journal !== null) this.journal = new ProducerJournal(this.endOffset);
  }

  /** Nothing before `offset` is cut any more. */
  commit(offset: number): void {
    this.journal?.commit(offset);
    // Without this, a replica that no consumer reads would keep an entry for every transaction.
    const { undelivered } = this;
    while (undelivered.length > 0 && undelivered[0].lastOffset < offset) undelivered.shift();
  }

  /** Forgets what was written from `offset` on. Returns false where that is not known any more. */
  rewindTo(offset: number): boolean {
    const earlier = this.journal?.rewind(offset) ?? null;
    if (earlier === null) return false;
    for (const [producerId, entry] of earlier) {
      if (entry === undefined) this.producers.delete(producerId);
      else this.producers.set(producerId, entry);
    }
    this.findOpenTransactions();
    this.undelivered = this.undelivered.filter(({ lastOffset }) => lastOffset < offset);
    this.snapshots.keep((known) => known <= offset);
    this.endOffset = offset;
    return true;
  }

  /** Removes snapshots that no segment and no restart needs: all but those of `keep` and the last. */
  removeStraySnapshots(keep: ReadonlySet<number>): void {
    const { latestOffset } = this.snapshots;
    this.snapshots.keep((offset) => offset === latestOffset || keep.has(offset));
  }

  /** Removes snapshots of segments that are gone, off the event loop. */
  removeSnapshotsBefore(offset: number, onFailure: (error: unknown) => void): void {
    this.snapshots.removeBefore(offset, onFailure);
  }

  /** Notes that the log now begins at `logStartOffset`. */
  onLogStartIncremented(logStartOffset: number): void {
    if (this.endOffset < logStartOffset) this.endOffset = logStartOffset;
  }
}
