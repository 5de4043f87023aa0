/**
 * The plainest thing that says what a log must hold: every record that was ever appended and not cut,
 * by offset, with what may be missing of it and why. It knows nothing of segments, files or indexes.
 */
import { assert } from "../../../lib/testing/assert.ts";

/** How long tombstones outlive compaction, in all logs of the model, in milliseconds. */
export const DELETE_RETENTION_MS = 10_000;

/** After how long an idle producer is forgotten, in milliseconds. */
export const PRODUCER_EXPIRATION_MS = 200_000;

/** Who wrote a batch, and as what. */
export interface ModelProducer {
  readonly id: number;
  readonly epoch: number;
  readonly firstSequence: number;
  readonly lastSequence: number;
}

export interface ModelBatch {
  readonly baseOffset: number;
  readonly lastOffset: number;
  readonly leaderEpoch: number;
  readonly maxTimestamp: number;
  readonly producer: ModelProducer | null;
  /** The bytes that were sent, for a retry. */
  readonly sent: Uint8Array;
  /** A power loss has taken it. */
  isLost: boolean;
  /**
   * It was compacted away, perhaps: for a later one of its producer, which was cut then, or since the
   * producer was forgotten.
   */
  isForgiven: boolean;
}

export interface ModelRecord {
  readonly offset: number;
  readonly key: string | null;
  /** Null for a tombstone. */
  readonly value: string | null;
  readonly timestamp: number;
  readonly batch: ModelBatch;
  /** When it could be compacted for the first time; Infinity where it never could. */
  cleanableMs: number;
  /** It was compacted away, perhaps; what that was for was cut then. */
  isForgiven: boolean;
}

export class ModelLog {
  /** By offset; null where there is no record: cut within a batch, lost, or skipped. */
  readonly records: (ModelRecord | null)[] = [];
  batches: ModelBatch[] = [];
  startOffset = 0;
  /** The furthest start that the log ever had; epochs before it are not all known. */
  startMax = 0;
  /** Where the log begins at the latest after a crash: what the checkpoint says. */
  checkpointedStart = 0;
  highWatermark = 0;
  /** Everything before it is on file, and outlives a kill. */
  flushedEnd = 0;
  /** Everything before it is on the device, and outlives a power loss. */
  syncedEnd = 0;
  /** What lies at or beyond it was never open to compaction. */
  openedUpTo = 0;
  /** How many of its last batches a log must know of a producer that it knows, by producer. */
  readonly batchesKnown = new Map<number, number>();

  get endOffset(): number {
    return this.records.length;
  }

  /** The offset after the last record before `offset` that is there for sure. */
  lastRecordEnd(offset: number): number {
    return this.records.findLastIndex((record, at) =>
      at < offset && record !== null && !record.isForgiven
    ) + 1;
  }

  add(batch: ModelBatch, records: readonly Pick<ModelRecord, "key" | "value" | "timestamp">[]) {
    assert(batch.baseOffset === this.endOffset, "the model appends at its end");
    records.forEach((record, i) =>
      this.records.push({
        ...record,
        offset: batch.baseOffset + i,
        batch,
        cleanableMs: Infinity,
        isForgiven: false,
      })
    );
    this.batches.push(batch);
    const { producer } = batch;
    if (producer === null) return;
    const begins = this.lastOf(producer.id, batch)?.producer?.epoch !== producer.epoch;
    const known = begins ? 0 : this.batchesKnown.get(producer.id) ?? 0;
    this.batchesKnown.set(producer.id, Math.min(5, known + 1));
  }

  private lastOf(producerId: number, before: ModelBatch): ModelBatch | undefined {
    return this.batches.findLast((batch) => batch !== before && batch.producer?.id === producerId);
  }

  /** All batches of a producer, in order. */
  batchesOf(producerId: number): ModelBatch[] {
    return this.batches.filter(({ producer }) => producer?.id === producerId);
  }

  /** A log that is loaded knows no more than the last batch of each producer for sure. */
  forgetBatches(): void {
    for (const id of this.batchesKnown.keys()) this.batchesKnown.set(id, 1);
  }

  /** Notes that everything before `offset` is open to compaction from now on until some time. */
  openUpTo(offset: number, nowMs: number, endMs: number): void {
    for (let at = this.openedUpTo; at < offset; at++) {
      const record = this.records[at];
      if (record !== null) record.cleanableMs = nowMs;
    }
    this.openedUpTo = Math.max(this.openedUpTo, offset);
    for (const batch of this.batches) {
      const isForgotten = endMs - batch.maxTimestamp >= PRODUCER_EXPIRATION_MS;
      if (isForgotten && batch.baseOffset < this.openedUpTo) batch.isForgiven = true;
    }
  }

  /** The offset of the last record of each key that compaction could have seen. */
  private lastCleanable(): Map<string, number> {
    const last = new Map<string, number>();
    for (let at = 0; at < this.openedUpTo; at++) {
      const record = this.records[at];
      if (record?.key != null) last.set(record.key, at);
    }
    return last;
  }

  /** Tells for any record of the log whether compaction may have taken it. */
  compactionRule(nowMs: number): (record: ModelRecord) => boolean {
    const last = this.lastCleanable();
    return (record) => {
      if (record.isForgiven) return true;
      if (record.offset >= this.openedUpTo) return false;
      if (record.key === null || last.get(record.key)! > record.offset) return true;
      return this.isExpiredTombstone(record, nowMs);
    };
  }

  isExpiredTombstone({ value, cleanableMs }: ModelRecord, nowMs: number): boolean {
    return value === null && nowMs >= cleanableMs + DELETE_RETENTION_MS;
  }

  /** What may have been compacted away is not asked for any more: what that was for is cut. */
  forgiveCompacted(nowMs: number): void {
    const mayBeGone = this.compactionRule(nowMs);
    for (const record of this.records) {
      if (record !== null && mayBeGone(record)) record.isForgiven = true;
    }
    const later = new Set<number | undefined>();
    for (const batch of this.batches.toReversed()) {
      const id = batch.producer?.id;
      if (later.has(id) && batch.baseOffset < this.openedUpTo) batch.isForgiven = true;
      later.add(id);
    }
  }

  /** The log is cut at `offset`: the batch that holds it goes as a whole. */
  cutAt(offset: number, nowMs: number): void {
    this.forgiveCompacted(nowMs);
    const kept = this.batches.filter(({ lastOffset }) => lastOffset < offset);
    const end = this.batches[kept.length]?.baseOffset ?? offset;
    this.batches = kept;
    this.records.fill(null, Math.min(end, offset));
    this.endAt(offset);
    this.startOffset = Math.min(this.startOffset, offset);
    this.forgetBatches();
  }

  /** The log has lost everything; it begins and ends at `offset`. */
  restartAt(offset: number): void {
    this.batches = [];
    this.records.fill(null);
    this.endAt(offset);
    this.startOffset = offset;
    this.highWatermark = offset;
    this.openedUpTo = Math.min(this.openedUpTo, offset);
    this.batchesKnown.clear();
  }

  /** The log ends at `offset`; there are no records behind it, or none any more. */
  private endAt(offset: number): void {
    while (this.records.length < offset) this.records.push(null);
    this.records.length = offset;
    this.highWatermark = Math.min(this.highWatermark, offset);
    this.flushedEnd = Math.min(this.flushedEnd, offset);
    this.syncedEnd = Math.min(this.syncedEnd, offset);
    this.openedUpTo = Math.min(this.openedUpTo, offset);
  }

  /** A kill has taken what was at or behind `offset`. */
  loseEnd(offset: number): void {
    this.batches = this.batches.filter(({ baseOffset }) => baseOffset < offset);
    this.endAt(offset);
  }

  /** A power loss has left, of what was not synced, only the records at these offsets. */
  loseUnsynced(isPresent: (offset: number) => boolean, nowMs: number): void {
    const later = new Set<string>();
    for (let at = this.endOffset - 1; at >= Math.max(this.syncedEnd, this.startOffset); at--) {
      const record = this.records[at];
      if (record === null) continue;
      const { key } = record;
      const isOpen = at < this.openedUpTo;
      const isReplaced = isOpen && (key === null || later.has(key));
      if (!isPresent(at) && !isReplaced) {
        // A tombstone may be compacted away or lost: nobody knows what of its key is left.
        if (isOpen && this.isExpiredTombstone(record, nowMs)) record.isForgiven = true;
        if (!record.isForgiven) {
          record.batch.isLost = true;
          this.records[at] = null;
          continue;
        }
      }
      if (isOpen && key !== null) later.add(key);
    }
  }
}
