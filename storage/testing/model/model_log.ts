/**
 * A minimal reference model of a log: every record that was appended and not truncated, by offset,
 * and the reasons that a record may be missing. It has no concept of segments, files or indexes.
 */
import { assert } from "../../../lib/testing/assert.ts";

/** `delete.retention.ms` for all modeled logs. */
export const DELETE_RETENTION_MS = 10_000;

/** `producer.id.expiration.ms` for all modeled logs. */
export const PRODUCER_EXPIRATION_MS = 200_000;

/** The producer fields of a batch. */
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
  /** The original bytes, for retries. */
  readonly sent: Uint8Array;
  /** Whether the batch was lost in a power failure. */
  isLost: boolean;
  /**
   * Whether compaction may have removed the batch, either because its producer expired or because
   * of a later batch that was then truncated.
   */
  mayBeMissing: boolean;
  /** A crash undid its deletion. Its producer may have been evicted in the meantime. */
  wasDeleted?: true;
}

export interface ModelRecord {
  readonly offset: number;
  readonly key: string | null;
  /** Null for a tombstone. */
  readonly value: string | null;
  readonly timestamp: number;
  readonly batch: ModelBatch;
  /** When the record first became eligible for compaction, or Infinity if it never has. */
  cleanableMs: number;
  /**
   * Whether compaction may have removed the record because of a later one that was then truncated.
   */
  mayBeMissing: boolean;
}

export class ModelLog {
  /** Indexed by offset. Null if the record was truncated with its batch, lost or skipped. */
  readonly records: (ModelRecord | null)[] = [];
  batches: ModelBatch[] = [];
  startOffset = 0;
  /** The highest log start offset so far. Leader epochs below it may have been dropped. */
  startMax = 0;
  /** The checkpointed log start offset, which is the minimum after a crash. */
  checkpointedStart = 0;
  /** The offset to which the empty log last skipped ahead without an fsync. */
  skippedTo: number | null = null;
  highWatermark = 0;
  /** Records below this offset are written to the file and survive a crash. */
  flushedEnd = 0;
  /** Records below this offset are fsynced and survive a power failure. */
  syncedEnd = 0;
  /** Records at or above this offset have never been eligible for compaction. */
  cleanableEnd = 0;
  /** The minimum number of recent batches that the log must retain for each known producer. */
  readonly batchesKnown = new Map<number, number>();

  get endOffset(): number {
    return this.records.length;
  }

  /** Returns the offset after the last record below `offset` that must be present. */
  lastRecordEnd(offset: number): number {
    return this.records.findLastIndex((record, at) =>
      at < offset && record !== null && !record.mayBeMissing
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
        mayBeMissing: false,
      })
    );
    this.batches.push(batch);
    const { producer } = batch;
    if (producer === null) return;
    const isNewEpoch = this.lastOf(producer.id, batch)?.producer?.epoch !== producer.epoch;
    const known = isNewEpoch ? 0 : this.batchesKnown.get(producer.id) ?? 0;
    this.batchesKnown.set(producer.id, Math.min(5, known + 1));
  }

  private lastOf(producerId: number, before: ModelBatch): ModelBatch | undefined {
    return this.batches.findLast((batch) => batch !== before && batch.producer?.id === producerId);
  }

  /** All batches of a producer, in order. */
  batchesOf(producerId: number): ModelBatch[] {
    return this.batches.filter(({ producer }) => producer?.id === producerId);
  }

  /** After loading, only each producer's last batch is guaranteed to be retained. */
  resetKnownBatches(): void {
    for (const id of this.batchesKnown.keys()) this.batchesKnown.set(id, 1);
  }

  /** Marks the records below `offset` as eligible for compaction from `nowMs` to `endMs`. */
  markCleanable(offset: number, nowMs: number, endMs: number): void {
    for (let at = this.cleanableEnd; at < offset; at++) {
      const record = this.records[at];
      if (record !== null) record.cleanableMs = nowMs;
    }
    this.cleanableEnd = Math.max(this.cleanableEnd, offset);
    for (const batch of this.batches) {
      const isExpired = endMs - batch.maxTimestamp >= PRODUCER_EXPIRATION_MS;
      if (isExpired && batch.baseOffset < this.cleanableEnd) batch.mayBeMissing = true;
    }
  }

  /** Returns each key's last offset that compaction could have seen. */
  private lastCleanable(): Map<string, number> {
    const last = new Map<string, number>();
    for (let at = 0; at < this.cleanableEnd; at++) {
      const record = this.records[at];
      if (record?.key != null) last.set(record.key, at);
    }
    return last;
  }

  /** Returns a predicate for whether compaction may have removed a record. */
  compactionRule(nowMs: number): (record: ModelRecord) => boolean {
    const last = this.lastCleanable();
    return (record) => {
      if (record.mayBeMissing) return true;
      if (record.offset >= this.cleanableEnd) return false;
      if (record.key === null || last.get(record.key)! > record.offset) return true;
      return this.isExpiredTombstone(record, nowMs);
    };
  }

  isExpiredTombstone({ value, cleanableMs }: ModelRecord, nowMs: number): boolean {
    return value === null && nowMs >= cleanableMs + DELETE_RETENTION_MS;
  }

  /** Before a truncation, stops requiring the records that compaction may already have removed. */
  allowCompactedMissing(nowMs: number): void {
    const mayBeCompacted = this.compactionRule(nowMs);
    for (const record of this.records) {
      if (record !== null && mayBeCompacted(record)) record.mayBeMissing = true;
    }
    const later = new Set<number | undefined>();
    for (const batch of this.batches.toReversed()) {
      const id = batch.producer?.id;
      if (later.has(id) && batch.baseOffset < this.cleanableEnd) batch.mayBeMissing = true;
      later.add(id);
    }
  }

  /** Truncates to `offset`. The batch that contains it is removed entirely. */
  truncateTo(offset: number, nowMs: number): void {
    this.allowCompactedMissing(nowMs);
    const retained = this.batches.filter(({ lastOffset }) => lastOffset < offset);
    const end = this.batches[retained.length]?.baseOffset ?? offset;
    this.batches = retained;
    this.records.fill(null, Math.min(end, offset));
    this.endAt(offset);
    this.startOffset = Math.min(this.startOffset, offset);
    this.resetKnownBatches();
  }

  /** Removes all records, so that the log starts and ends at `offset`. */
  restartAt(offset: number): void {
    this.batches = [];
    this.records.fill(null);
    this.endAt(offset);
    this.startOffset = offset;
    this.highWatermark = offset;
    this.cleanableEnd = Math.min(this.cleanableEnd, offset);
    this.batchesKnown.clear();
  }

  /** Sets the end offset, dropping later records or padding with gaps. */
  private endAt(offset: number): void {
    while (this.records.length < offset) this.records.push(null);
    this.records.length = offset;
    this.highWatermark = Math.min(this.highWatermark, offset);
    this.flushedEnd = Math.min(this.flushedEnd, offset);
    this.syncedEnd = Math.min(this.syncedEnd, offset);
    this.cleanableEnd = Math.min(this.cleanableEnd, offset);
  }

  /** Drops the records at or after `offset`, which were lost in a crash. */
  loseEnd(offset: number): void {
    this.batches = this.batches.filter(({ baseOffset }) => baseOffset < offset);
    this.endAt(offset);
  }

  /** Drops the unsynced records that did not survive a power failure. */
  loseUnsynced(isPresent: (offset: number) => boolean, nowMs: number): void {
    const later = new Set<string>();
    for (let at = this.endOffset - 1; at >= Math.max(this.syncedEnd, this.startOffset); at--) {
      const record = this.records[at];
      if (record === null) continue;
      const { key } = record;
      const isCleanable = at < this.cleanableEnd;
      const isReplaced = isCleanable && (key === null || later.has(key));
      if (!isPresent(at) && !isReplaced) {
        // The tombstone was either compacted or lost, so the state of its key is unknown.
        if (isCleanable && this.isExpiredTombstone(record, nowMs)) record.mayBeMissing = true;
        if (!record.mayBeMissing) {
          record.batch.isLost = true;
          this.records[at] = null;
          continue;
        }
      }
      if (isCleanable && key !== null) later.add(key);
    }
  }
}
