/** Idle producers in a buffer outside the heap, with the fields that a snapshot would store. */
import type { ProducerSnapshotEntry } from "./producer_snapshot.ts";

/** The byte offsets in a row. A packed producer has no open transaction. */
const PRODUCER_ID = 0;
const LAST_OFFSET = 8;
const TIMESTAMP = 16;
const LAST_SEQUENCE = 24;
const OFFSET_DELTA = 28;
const COORDINATOR_EPOCH = 32;
const EPOCH = 36;
const IS_REMOVED = 38;
const ROW_BYTES = 40;

/** The approximate size of an instance without its rows. */
const OVERHEAD_BYTES = 300;

export class PackedProducers {
  /** Sorted by producer ID. */
  private readonly rows: DataView;
  private readonly idMin: number;
  private readonly idMax: number;
  size: number;

  /** `entries` must not be empty. */
  constructor(entries: readonly ProducerSnapshotEntry[]) {
    const sorted = entries.toSorted((a, b) => a.producerId - b.producerId);
    const rows = this.rows = new DataView(new ArrayBuffer(sorted.length * ROW_BYTES));
    sorted.forEach((entry, i) => {
      const at = i * ROW_BYTES;
      rows.setFloat64(at + PRODUCER_ID, entry.producerId);
      rows.setFloat64(at + LAST_OFFSET, entry.lastOffset);
      rows.setFloat64(at + TIMESTAMP, entry.timestamp);
      rows.setInt32(at + LAST_SEQUENCE, entry.lastSequence);
      rows.setInt32(at + OFFSET_DELTA, entry.offsetDelta);
      rows.setInt32(at + COORDINATOR_EPOCH, entry.coordinatorEpoch);
      rows.setInt16(at + EPOCH, entry.epoch);
    });
    this.size = sorted.length;
    this.idMin = sorted[0].producerId;
    this.idMax = sorted.at(-1)!.producerId;
  }

  get bytes(): number {
    return OVERHEAD_BYTES + this.rows.byteLength;
  }

  /** Whether more than half of the rows have been removed. */
  get isSparse(): boolean {
    return 2 * this.size * ROW_BYTES < this.rows.byteLength;
  }

  /** Removes and returns a producer. */
  take(producerId: number): ProducerSnapshotEntry | undefined {
    if (producerId < this.idMin || producerId > this.idMax) return undefined;
    const { rows } = this;
    let from = 0;
    for (let to = rows.byteLength / ROW_BYTES - 1; from < to;) {
      const middle = (from + to) >>> 1;
      if (rows.getFloat64(middle * ROW_BYTES + PRODUCER_ID) < producerId) from = middle + 1;
      else to = middle;
    }
    const at = from * ROW_BYTES;
    if (rows.getFloat64(at + PRODUCER_ID) !== producerId || this.isRemoved(at)) return undefined;
    this.remove(at);
    return this.entryAt(at);
  }

  /** Removes the producers whose last timestamp is at most `timestamp`. */
  removeUntil(timestamp: number): void {
    for (let at = 0; at < this.rows.byteLength; at += ROW_BYTES) {
      if (!this.isRemoved(at) && this.rows.getFloat64(at + TIMESTAMP) <= timestamp) this.remove(at);
    }
  }

  *[Symbol.iterator](): Generator<ProducerSnapshotEntry> {
    for (let at = 0; at < this.rows.byteLength; at += ROW_BYTES) {
      if (!this.isRemoved(at)) yield this.entryAt(at);
    }
  }

  private isRemoved(at: number): boolean {
    return this.rows.getUint8(at + IS_REMOVED) === 1;
  }

  private remove(at: number): void {
    this.rows.setUint8(at + IS_REMOVED, 1);
    this.size--;
  }

  private entryAt(at: number): ProducerSnapshotEntry {
    const { rows } = this;
    return {
      producerId: rows.getFloat64(at + PRODUCER_ID),
      epoch: rows.getInt16(at + EPOCH),
      lastSequence: rows.getInt32(at + LAST_SEQUENCE),
      lastOffset: rows.getFloat64(at + LAST_OFFSET),
      offsetDelta: rows.getInt32(at + OFFSET_DELTA),
      timestamp: rows.getFloat64(at + TIMESTAMP),
      coordinatorEpoch: rows.getInt32(at + COORDINATOR_EPOCH),
      currentTxnFirstOffset: -1,
    };
  }
}
