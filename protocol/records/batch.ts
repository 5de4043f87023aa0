/**
 * A zero-copy view of a record batch (magic 2), with getters and setters for its header.
 *
 * The CRC covers everything from the attributes onward (KIP-98). The base offset and partition
 * leader epoch are outside it, so the leader can set both in place.
 */
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { readInt16, readInt32, readInt64, readInt8, writeInt32, writeInt64 } from "./integers.ts";

export const BATCH_HEADER_BYTES = 61;
/** The base offset and length fields, which the batch length does not include. */
export const LOG_OVERHEAD_BYTES = 12;
export const MAGIC_V2 = 2;

/** The smallest length that Kafka accepts (the overhead of a magic 0 record). */
const LENGTH_MIN = 14;

const LENGTH = 8;
const LEADER_EPOCH = 12;
const MAGIC = 16;
const CRC = 17;
const ATTRIBUTES = 21;
const LAST_OFFSET_DELTA = 23;
const BASE_TIMESTAMP = 27;
const MAX_TIMESTAMP = 35;
const PRODUCER_ID = 43;
const PRODUCER_EPOCH = 51;
const BASE_SEQUENCE = 53;
const RECORD_COUNT = 57;

const COMPRESSION_MASK = 0x07;
const LOG_APPEND_TIME = 0x08;
const TRANSACTIONAL = 0x10;
const CONTROL = 0x20;
const DELETE_HORIZON = 0x40;
/**
 * Set in the high byte of the attributes, which Kafka does not use, if the batch is in an encrypted
 * part of a log.
 */
const ENCRYPTED = 0x80;

export const NO_PRODUCER_ID = -1;
export const NO_PRODUCER_EPOCH = -1;
export const NO_SEQUENCE = -1;
export const NO_TIMESTAMP = -1;

const TWO_32 = 4294967296;

/**
 * Reads an int64 as a number. Values outside the safe integer range become Infinity or -Infinity.
 */
export function getInt64(view: DataView, at: number): number {
  const high = view.getInt32(at);
  if (high >= 2097152) return Infinity;
  if (high < -2097152) return -Infinity;
  return high * TWO_32 + view.getUint32(at + 4);
}

export function setInt64(view: DataView, at: number, value: number): void {
  if (value === Infinity) {
    view.setInt32(at, 0x7fffffff);
    view.setInt32(at + 4, -1);
  } else if (value === -Infinity) {
    view.setInt32(at, -0x80000000);
    view.setInt32(at + 4, 0);
  } else {
    view.setInt32(at, Math.floor(value / TWO_32));
    view.setInt32(at + 4, value);
  }
}

/** Adds `increment` to a sequence number, wrapping around after the largest int32 (KIP-98). */
export function incrementSequence(sequence: number, increment: number): number {
  const sum = sequence + increment;
  return sum > 0x7fffffff ? sum - 0x80000000 : sum;
}

/** Subtracts `decrement` from a sequence number, wrapping around below 0. */
export function decrementSequence(sequence: number, decrement: number): number {
  const difference = sequence - decrement;
  return difference < 0 ? difference + 0x80000000 : difference;
}

/** The bytes are not a valid record batch (Kafka's CORRUPT_MESSAGE). */
export class CorruptBatchError extends Error {
  override name = "CorruptBatchError";
}

/** The batch at position `at` of `bytes`. Use `moveTo` to reuse the view for another batch. */
export class BatchView {
  #view: DataView | null = null;

  constructor(readonly bytes: Uint8Array, public at = 0) {}

  /** Created on first use, because that costs more than reading the whole header. */
  get view(): DataView {
    const { bytes } = this;
    return this.#view ??= new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /** Returns the codec of the batch that starts `bytes`, without the cost of a view. */
  static compressionOf(bytes: Uint8Array): number {
    return bytes[ATTRIBUTES + 1] & COMPRESSION_MASK;
  }

  moveTo(at: number): this {
    this.at = at;
    return this;
  }

  /**
   * Returns the size of the batch, or -1 if it is incomplete. Throws `CorruptBatchError` if its
   * length or magic is invalid.
   */
  sizeIfComplete(end = this.bytes.length): number {
    const left = end - this.at;
    if (left < LOG_OVERHEAD_BYTES) return -1;
    const length = readInt32(this.bytes, this.at + LENGTH);
    if (length < LENGTH_MIN) {
      throw new CorruptBatchError(
        `Batch length ${length} is less than the minimum record overhead`,
      );
    }
    if (left <= MAGIC) return -1;
    const magic = this.magic;
    if (magic < 0 || magic > MAGIC_V2) {
      throw new CorruptBatchError(`Invalid magic found in record: ${magic}`);
    }
    const size = length + LOG_OVERHEAD_BYTES;
    return size > left ? -1 : size;
  }

  /** The size in bytes, including the header. */
  get size(): number {
    return readInt32(this.bytes, this.at + LENGTH) + LOG_OVERHEAD_BYTES;
  }

  get end(): number {
    return this.at + this.size;
  }

  get baseOffset(): number {
    return readInt64(this.bytes, this.at);
  }

  set baseOffset(offset: number) {
    writeInt64(this.bytes, this.at, offset);
  }

  get lastOffsetDelta(): number {
    return readInt32(this.bytes, this.at + LAST_OFFSET_DELTA);
  }

  get lastOffset(): number {
    return this.baseOffset + this.lastOffsetDelta;
  }

  get nextOffset(): number {
    return this.lastOffset + 1;
  }

  get leaderEpoch(): number {
    return readInt32(this.bytes, this.at + LEADER_EPOCH);
  }

  set leaderEpoch(epoch: number) {
    writeInt32(this.bytes, this.at + LEADER_EPOCH, epoch);
  }

  get magic(): number {
    return readInt8(this.bytes, this.at + MAGIC);
  }

  /** The CRC stored in the header. */
  get crc(): number {
    return readInt32(this.bytes, this.at + CRC) >>> 0;
  }

  computeCrc(): number {
    return crc32c(this.bytes, this.at + ATTRIBUTES, this.at + this.size);
  }

  /** Whether the batch has a complete header and a matching CRC. */
  get isValid(): boolean {
    return this.size >= BATCH_HEADER_BYTES && this.crc === this.computeCrc();
  }

  updateCrc(): void {
    writeInt32(this.bytes, this.at + CRC, this.computeCrc());
  }

  /** The low byte of the attributes, which is the only one that Kafka uses. */
  get attributes(): number {
    return this.bytes[this.at + ATTRIBUTES + 1];
  }

  get compression(): number {
    return this.attributes & COMPRESSION_MASK;
  }

  get isLogAppendTime(): boolean {
    return (this.attributes & LOG_APPEND_TIME) !== 0;
  }

  get isTransactional(): boolean {
    return (this.attributes & TRANSACTIONAL) !== 0;
  }

  get isControl(): boolean {
    return (this.attributes & CONTROL) !== 0;
  }

  get hasDeleteHorizon(): boolean {
    return (this.attributes & DELETE_HORIZON) !== 0;
  }

  /**
   * Whether the batch's records are encrypted or, if it has no client records, those of its
   * neighbors (`storage/encryption/`). Only other replicas ever receive an encrypted batch.
   */
  get isEncrypted(): boolean {
    return (this.bytes[this.at + ATTRIBUTES] & ENCRYPTED) !== 0;
  }

  /**
   * Sets the header fields that depend on the stored form: length, encrypted flag and CRC. The
   * records must already be written.
   */
  setStored(size: number, isEncrypted: boolean): this {
    writeInt32(this.bytes, this.at + LENGTH, size - LOG_OVERHEAD_BYTES);
    this.setEncryptedFlag(isEncrypted);
    this.updateCrc();
    return this;
  }

  /** Sets the length and clears the codec, but does not update the CRC. */
  setUncompressed(size: number): this {
    writeInt32(this.bytes, this.at + LENGTH, size - LOG_OVERHEAD_BYTES);
    this.bytes[this.at + ATTRIBUTES + 1] &= ~COMPRESSION_MASK;
    return this;
  }

  private setEncryptedFlag(isEncrypted: boolean): void {
    if (isEncrypted) this.bytes[this.at + ATTRIBUTES] |= ENCRYPTED;
    else this.bytes[this.at + ATTRIBUTES] &= ~ENCRYPTED;
  }

  /** Clears the header fields that depend on the stored form: length, encrypted flag and CRC. */
  clearStored(): void {
    writeInt32(this.bytes, this.at + LENGTH, 0);
    writeInt32(this.bytes, this.at + CRC, 0);
    this.setEncryptedFlag(false);
  }

  get baseTimestamp(): number {
    return readInt64(this.bytes, this.at + BASE_TIMESTAMP);
  }

  /** The base timestamp as a bigint, because a number cannot represent every int64. */
  get wideBaseTimestamp(): bigint {
    return this.view.getBigInt64(this.at + BASE_TIMESTAMP);
  }

  get wideMaxTimestamp(): bigint {
    return this.view.getBigInt64(this.at + MAX_TIMESTAMP);
  }

  get maxTimestamp(): number {
    return readInt64(this.bytes, this.at + MAX_TIMESTAMP);
  }

  /**
   * The largest record timestamp, or -1 if compaction removed all records (the header keeps its old
   * value). Time indexes use this, because Kafka's DumpLogSegments reports an index entry without a
   * matching record as an error.
   */
  get recordsMaxTimestamp(): number {
    return this.recordCount === 0 ? NO_TIMESTAMP : this.maxTimestamp;
  }

  /**
   * Sets the timestamp type and the maximum timestamp. Recomputes the CRC only if either changes.
   */
  setMaxTimestamp(logAppendTime: boolean, timestamp: number): void {
    if (this.isLogAppendTime === logAppendTime && this.maxTimestamp === timestamp) return;
    const attributes = logAppendTime
      ? this.attributes | LOG_APPEND_TIME
      : this.attributes & ~LOG_APPEND_TIME;
    this.view.setInt16(this.at + ATTRIBUTES, attributes);
    writeInt64(this.bytes, this.at + MAX_TIMESTAMP, timestamp);
    this.updateCrc();
  }

  get producerId(): number {
    return readInt64(this.bytes, this.at + PRODUCER_ID);
  }

  get hasProducerId(): boolean {
    return this.producerId > NO_PRODUCER_ID;
  }

  get producerEpoch(): number {
    return readInt16(this.bytes, this.at + PRODUCER_EPOCH);
  }

  get baseSequence(): number {
    return readInt32(this.bytes, this.at + BASE_SEQUENCE);
  }

  get lastSequence(): number {
    const base = this.baseSequence;
    return base === NO_SEQUENCE ? NO_SEQUENCE : incrementSequence(base, this.lastOffsetDelta);
  }

  get recordCount(): number {
    return readInt32(this.bytes, this.at + RECORD_COUNT);
  }

  /** The position of the first record in `bytes`. */
  get recordsStart(): number {
    return this.at + BATCH_HEADER_BYTES;
  }
}

/** The header fields that change when a batch's records are rewritten. */
export interface RewrittenRecords {
  readonly compression: number;
  readonly recordCount: number;
  readonly maxTimestamp: number;
  /**
   * When the batch's tombstones can be removed (KIP-534), as Unix time in milliseconds; null leaves
   * it unchanged.
   */
  readonly deleteHorizonMs: number | null;
}

/**
 * Writes the header of the batch that fills `bytes`, copying the unchanged fields from `original`.
 * The records must already be written. A new delete horizon replaces the base timestamp. An
 * infinite `maxTimestamp` (outside the safe integer range) keeps the original value.
 */
export function rewriteBatchHeader(
  bytes: Uint8Array,
  original: BatchView,
  { compression, recordCount, maxTimestamp, deleteHorizonMs }: RewrittenRecords,
): void {
  bytes.set(original.bytes.subarray(original.at, original.recordsStart));
  const batch = new BatchView(bytes);
  const { view } = batch;
  view.setInt32(LENGTH, bytes.length - LOG_OVERHEAD_BYTES);
  const attributes = (batch.attributes & ~COMPRESSION_MASK) | compression;
  if (deleteHorizonMs === null) view.setInt16(ATTRIBUTES, attributes);
  else {
    view.setInt16(ATTRIBUTES, attributes | DELETE_HORIZON);
    setInt64(view, BASE_TIMESTAMP, deleteHorizonMs);
  }
  if (Number.isFinite(maxTimestamp)) setInt64(view, MAX_TIMESTAMP, maxTimestamp);
  view.setInt32(RECORD_COUNT, recordCount);
  batch.updateCrc();
}

/**
 * Returns an empty batch that preserves the offsets, producer state and maximum timestamp of
 * `original`.
 */
export function emptyBatch(original: BatchView): Uint8Array {
  const bytes = new Uint8Array(BATCH_HEADER_BYTES);
  writeBatchHeader(bytes, {
    baseOffset: original.baseOffset,
    leaderEpoch: original.leaderEpoch,
    compression: 0,
    logAppendTime: original.isLogAppendTime,
    transactional: original.isTransactional,
    control: original.isControl,
    lastOffsetDelta: original.lastOffsetDelta,
    baseTimestamp: NO_TIMESTAMP,
    maxTimestamp: original.maxTimestamp,
    producerId: original.producerId,
    producerEpoch: original.producerEpoch,
    baseSequence: original.baseSequence,
    recordCount: 0,
  });
  return bytes;
}

/** The header fields of a new batch. `writeBatchHeader` computes the length and CRC. */
export interface BatchHeader {
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  readonly compression: number;
  readonly logAppendTime: boolean;
  readonly transactional: boolean;
  readonly control: boolean;
  readonly lastOffsetDelta: number;
  readonly baseTimestamp: number;
  readonly maxTimestamp: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly recordCount: number;
}

/** Writes the header of the batch that fills `bytes`. The records must already be written. */
export function writeBatchHeader(bytes: Uint8Array, header: BatchHeader): void {
  const batch = new BatchView(bytes);
  const view = batch.view;
  setInt64(view, 0, header.baseOffset);
  view.setInt32(LENGTH, bytes.length - LOG_OVERHEAD_BYTES);
  view.setInt32(LEADER_EPOCH, header.leaderEpoch);
  view.setInt8(MAGIC, MAGIC_V2);
  view.setInt16(
    ATTRIBUTES,
    header.compression | (header.logAppendTime ? LOG_APPEND_TIME : 0) |
      (header.transactional ? TRANSACTIONAL : 0) | (header.control ? CONTROL : 0),
  );
  view.setInt32(LAST_OFFSET_DELTA, header.lastOffsetDelta);
  setInt64(view, BASE_TIMESTAMP, header.baseTimestamp);
  setInt64(view, MAX_TIMESTAMP, header.maxTimestamp);
  setInt64(view, PRODUCER_ID, header.producerId);
  view.setInt16(PRODUCER_EPOCH, header.producerEpoch);
  view.setInt32(BASE_SEQUENCE, header.baseSequence);
  view.setInt32(RECORD_COUNT, header.recordCount);
  batch.updateCrc();
}
