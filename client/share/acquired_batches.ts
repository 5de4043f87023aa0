/**
 * Extracts the acquired records from a ShareFetch response. Its batches can also contain records that
 * other members hold, that are finished, or that belong to aborted transactions.
 */
import type { BatchView } from "../../protocol/records/batch.ts";
import {
  type CompressionId,
  decompressAsync,
} from "../../protocol/records/compression/compression.ts";
import {
  batchesOf,
  MAX_DECOMPRESSED_BATCH_BYTES,
  type Record,
} from "../../protocol/records/read.ts";
import { RecordCursor } from "../../protocol/records/record_cursor.ts";
import { convertLegacyMessages } from "../../protocol/records/legacy.ts";
import type { Tagged } from "../../protocol/share_exemption.ts";

export interface OffsetRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export interface AcquiredRange extends OffsetRange, Tagged {
  readonly deliveryCount: number;
}

export interface AcquiredBatches {
  readonly records: { readonly record: Record; readonly range: AcquiredRange }[];
  /** Acquired offsets without a record: control batches, and holes left by compaction. */
  readonly gaps: OffsetRange[];
  /** Acquired offsets that may have a record which could not be read. They must not be skipped. */
  readonly unread: OffsetRange[];
  /** Why a batch could not be read. */
  readonly error: Error | null;
}

/** Decodes only the records in a range. It is asynchronous because Node.js 20 has no synchronous Zstandard decoder. */
async function readRecords(
  batch: BatchView,
  firstOffset: number,
  lastOffset: number,
): Promise<Record[]> {
  const stored = batch.bytes.subarray(batch.recordsStart, batch.end);
  const codec = batch.compression as CompressionId;
  const data = await decompressAsync(codec, stored, MAX_DECOMPRESSED_BATCH_BYTES);
  const cursor = new RecordCursor().reset(data, 0, data.length, batch.recordCount);
  const { baseOffset, baseTimestamp, isLogAppendTime, maxTimestamp } = batch;
  const records: Record[] = [];
  while (cursor.next()) {
    const offset = baseOffset + cursor.offsetDelta;
    if (offset > lastOffset) break;
    if (offset < firstOffset) continue;
    const timestamp = isLogAppendTime ? maxTimestamp : baseTimestamp + cursor.timestampDelta;
    records.push({
      offset,
      timestamp,
      key: cursor.key,
      value: cursor.value,
      headers: cursor.headers(),
    });
  }
  return records;
}

/** Reads the batches that overlap a range, up to the first corrupt one. Offsets below `endOffset` were covered. */
async function readBatches(bytes: Uint8Array, ranges: readonly OffsetRange[]) {
  const records: Record[] = [];
  let endOffset = 0;
  let next = 0;
  try {
    const converted = convertLegacyMessages(bytes, MAX_DECOMPRESSED_BATCH_BYTES);
    for (const batch of batchesOf(converted.bytes)) {
      if (!batch.isValid) throw new Error("its CRC does not match");
      while (next < ranges.length && ranges[next].lastOffset < batch.baseOffset) next++;
      const isAcquired = next < ranges.length && ranges[next].firstOffset <= batch.lastOffset;
      if (isAcquired && !batch.isControl) {
        const read = await readRecords(batch, ranges[next].firstOffset, ranges.at(-1)!.lastOffset);
        for (const record of read) records.push(record);
      }
      endOffset = batch.nextOffset;
    }
    if (converted.problem !== null) throw new Error(converted.problem);
  } catch (error) {
    return { records, endOffset, error: error as Error };
  }
  return { records, endOffset, error: null };
}

/** Assigns each acquired offset to exactly one of the result's three lists. */
export async function readAcquired(
  bytes: Uint8Array,
  acquired: readonly AcquiredRange[],
): Promise<AcquiredBatches> {
  const ranges = acquired.toSorted((a, b) => a.firstOffset - b.firstOffset);
  const { records, endOffset, error } = await readBatches(bytes, ranges);
  const result: AcquiredBatches = { records: [], gaps: [], unread: [], error };
  let index = 0;
  for (const range of ranges) {
    const { firstOffset, lastOffset } = range;
    let next = firstOffset;
    for (; index < records.length && records[index].offset <= lastOffset; index++) {
      const record = records[index];
      if (record.offset < next) continue;
      if (record.offset > next) {
        result.gaps.push({ firstOffset: next, lastOffset: record.offset - 1 });
      }
      result.records.push({ record, range });
      next = record.offset + 1;
    }
    const lastCovered = Math.min(lastOffset, endOffset - 1);
    if (next <= lastCovered) result.gaps.push({ firstOffset: next, lastOffset: lastCovered });
    next = Math.max(next, lastCovered + 1);
    if (next <= lastOffset) result.unread.push({ firstOffset: next, lastOffset });
  }
  return result;
}
