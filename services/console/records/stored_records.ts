/** The records in what a Fetch has brought, with what their batches tell of them. */
import type { FetchedBatches } from "../../../client/consumer/fetch.ts";
import { TransactionOutcomes } from "../../../client/consumer/transactions.ts";
import { ControlType } from "../../../protocol/control_records/mod.ts";
import { type BatchView, MAGIC_V2 } from "../../../protocol/records/batch.ts";
import {
  type CompressionId,
  decompress,
  DecompressError,
} from "../../../protocol/records/compression/compression.ts";
import { batchesOf, type Record, recordsOf } from "../../../protocol/records/read.ts";
import { InvalidRecordError } from "../../../protocol/records/record_cursor.ts";
import type { TransactionState } from "./record_json.ts";

/** A batch that becomes larger than this when it is decompressed is not shown, in bytes. */
export const BATCH_BYTES_MAX = 16 * 1024 * 1024;

export interface StoredRecord extends Record {
  readonly batch: BatchView;
  readonly control: string | null;
  readonly transaction: TransactionState | null;
}

/** Offsets whose records cannot be shown, and why. */
export interface Unreadable {
  readonly offset: number;
  readonly lastOffset: number;
  readonly reason: string;
}

/** One batch's worth: its records, or why there are none. */
export interface StoredBatch {
  readonly nextOffset: number;
  readonly bytes: number;
  /** How many records it has, wanted or not. */
  readonly recordCount: number;
  /** Whether compaction has removed some of its records. */
  readonly hasGaps: boolean;
  /** Times of its oldest record from `from` on and of its newest one, or later, as far as its header tells. */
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

/** Spares looking at records that nobody wants. */
export interface Wanted {
  /** Whether there may be one in a batch, by its header. */
  batch(batch: BatchView): boolean;
  /** The same by all that the batch holds, decompressed. */
  data(data: Uint8Array, batch: BatchView): boolean;
}

function recordsIn(
  batch: BatchView,
  from: number,
  transaction: TransactionState | null,
  wanted: Wanted | null,
  bytesMax: number,
): StoredRecord[] {
  if (!batch.isValid) throw new InvalidRecordError("The batch is corrupt: its CRC does not match");
  if (wanted?.batch(batch) === false) return [];
  const stored = batch.bytes.subarray(batch.recordsStart, batch.end);
  const data = decompress(batch.compression as CompressionId, stored, bytesMax);
  if (wanted?.data(data, batch) === false) return [];
  const { isControl } = batch;
  const records: StoredRecord[] = [];
  for (const record of recordsOf(batch, data)) {
    if (record.offset < from) continue;
    const control = isControl ? controlName(record.key) : null;
    records.push({ ...record, batch, control, transaction });
  }
  return records;
}

function factsOf(batch: BatchView, from: number) {
  if (batch.magic !== MAGIC_V2) {
    return { recordCount: 0, hasGaps: false, firstTime: NaN, lastTime: NaN };
  }
  const { recordCount, maxTimestamp: lastTime } = batch;
  // The place of the first record's time may have another one.
  const isOther = batch.isLogAppendTime || batch.hasDeleteHorizon || batch.baseOffset < from;
  const hasGaps = recordCount < batch.nextOffset - batch.baseOffset;
  return { recordCount, hasGaps, firstTime: isOther ? lastTime : batch.baseTimestamp, lastTime };
}

/**
 * The batches, with their records from `from` on, control records included. Takes as long as decompressing
 * does: there is time for others between two batches.
 */
export function* storedBatches(
  { bytes, aborted, lastStableOffset }: FetchedBatches,
  from: number,
  wanted: Wanted | null = null,
  batchBytesMax = BATCH_BYTES_MAX,
): Generator<StoredBatch> {
  const outcomes = new TransactionOutcomes(aborted, lastStableOffset);
  for (const batch of batchesOf(bytes)) {
    const { nextOffset, size } = batch;
    const transaction = batch.magic === MAGIC_V2 ? outcomes.of(batch) : null;
    if (nextOffset <= from) continue;
    const whole = {
      nextOffset,
      bytes: size,
      ...factsOf(batch, from),
      records: [],
      unreadable: null,
    };
    try {
      if (batch.magic !== MAGIC_V2) {
        throw new InvalidRecordError("It has a format from before 2017");
      }
      yield { ...whole, records: recordsIn(batch, from, transaction, wanted, batchBytesMax) };
    } catch (error) {
      if (!(error instanceof DecompressError || error instanceof InvalidRecordError)) throw error;
      const offset = Math.max(from, batch.baseOffset);
      const unreadable = { offset, lastOffset: nextOffset - 1, reason: error.message };
      yield { ...whole, unreadable };
    }
  }
}
