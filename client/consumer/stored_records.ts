/** Parses the records of a Fetch response, together with their batch metadata. */
import type { FetchedBatches } from "./fetch.ts";
import { TransactionOutcomes } from "./transactions.ts";
import { ControlType } from "../../protocol/control_records/mod.ts";
import { type BatchView, MAGIC_V2 } from "../../protocol/records/batch.ts";
import {
  type CompressionId,
  decompress,
  DecompressError,
} from "../../protocol/records/compression/compression.ts";
import { batchesOf, type Record, recordsOf } from "../../protocol/records/read.ts";
import { InvalidRecordError } from "../../protocol/records/record_cursor.ts";

/** A batch whose decompressed size exceeds this is reported as unreadable. */
export const BATCH_BYTES_MAX = 16 * 1024 * 1024;

type TransactionState = NonNullable<ReturnType<TransactionOutcomes["of"]>>;

export interface StoredRecord extends Record {
  readonly batch: BatchView;
  readonly control: string | null;
  readonly transaction: TransactionState | null;
}

/** A range of offsets whose records cannot be read, and the reason. */
export interface Unreadable {
  readonly offset: number;
  readonly lastOffset: number;
  readonly reason: string;
}

/** A batch's records, or the reason why they are unreadable. */
export interface StoredBatch {
  readonly nextOffset: number;
  readonly bytes: number;
  /** The number of records in the batch, including those that were filtered out. */
  readonly recordCount: number;
  /** Whether compaction has removed some of its records. */
  readonly hasGaps: boolean;
  /**
   * Upper bounds, from the batch header, on the timestamps of its oldest record at or after `from`
   * and of its newest record.
   */
  readonly firstTime: number;
  readonly lastTime: number;
  readonly records: readonly StoredRecord[];
  readonly unreadable: Unreadable | null;
}

const CONTROL_NAMES = new Map(Object.entries(ControlType).map(([name, type]) => [type, name]));

function controlName(key: Uint8Array | null): string {
  const type = key !== null && key.length >= 4 ? (key[2] << 8) | key[3] : -1;
  return CONTROL_NAMES.get(type as never) ?? `type ${type}`;
}

/** Skips batches that cannot contain a match, which avoids parsing their records. */
export interface BatchFilter {
  /** Returns whether the batch may contain a match, based on its header. */
  batch(batch: BatchView): boolean;
  /** Returns whether the batch may contain a match, based on its decompressed data. */
  data(data: Uint8Array, batch: BatchView): boolean;
}

function readRecords(
  batch: BatchView,
  from: number,
  transaction: TransactionState | null,
  filter: BatchFilter | null,
  bytesMax: number,
): StoredRecord[] {
  if (!batch.isValid) throw new InvalidRecordError("The batch is corrupt: its CRC does not match");
  if (filter?.batch(batch) === false) return [];
  const stored = batch.bytes.subarray(batch.recordsStart, batch.end);
  const data = decompress(batch.compression as CompressionId, stored, bytesMax);
  if (filter?.data(data, batch) === false) return [];
  const { isControl } = batch;
  const records: StoredRecord[] = [];
  for (const record of recordsOf(batch, data)) {
    if (record.offset < from) continue;
    const control = isControl ? controlName(record.key) : null;
    records.push({ ...record, batch, control, transaction });
  }
  return records;
}

function summarizeBatch(batch: BatchView, from: number) {
  if (batch.magic !== MAGIC_V2) {
    return { recordCount: 0, hasGaps: false, firstTime: NaN, lastTime: NaN };
  }
  const { recordCount, maxTimestamp: lastTime } = batch;
  // In these cases, `baseTimestamp` is not the timestamp of the first returned record.
  const isBaseUnusable = batch.isLogAppendTime || batch.hasDeleteHorizon || batch.baseOffset < from;
  const hasGaps = recordCount < batch.nextOffset - batch.baseOffset;
  return {
    recordCount,
    hasGaps,
    firstTime: isBaseUnusable ? lastTime : batch.baseTimestamp,
    lastTime,
  };
}

/**
 * Yields the batches with their records from offset `from`, including control records.
 * Decompression is synchronous, so callers should yield to the event loop between batches.
 */
export function* storedBatches(
  { bytes, aborted, lastStableOffset }: FetchedBatches,
  from: number,
  filter: BatchFilter | null = null,
  batchBytesMax = BATCH_BYTES_MAX,
): Generator<StoredBatch> {
  const outcomes = new TransactionOutcomes(aborted, lastStableOffset);
  for (const batch of batchesOf(bytes)) {
    const { size } = batch;
    // An unconverted legacy message has its last offset where a batch has its first.
    const nextOffset = batch.magic === MAGIC_V2 ? batch.nextOffset : batch.baseOffset + 1;
    const transaction = batch.magic === MAGIC_V2 ? outcomes.of(batch) : null;
    if (nextOffset <= from) continue;
    const summary = {
      nextOffset,
      bytes: size,
      ...summarizeBatch(batch, from),
      records: [],
      unreadable: null,
    };
    try {
      if (batch.magic !== MAGIC_V2) {
        throw new InvalidRecordError(
          "The batch uses an unsupported legacy message format (v0 or v1)",
        );
      }
      yield { ...summary, records: readRecords(batch, from, transaction, filter, batchBytesMax) };
    } catch (error) {
      if (!(error instanceof DecompressError || error instanceof InvalidRecordError)) throw error;
      const offset = Math.max(from, batch.baseOffset);
      const unreadable = { offset, lastOffset: nextOffset - 1, reason: error.message };
      yield { ...summary, unreadable };
    }
  }
}
