/**
 * Decodes batches into record objects, for the metadata log, tools and clients. The broker's hot
 * path uses `BatchView` and `RecordCursor` instead.
 */
import { BATCH_HEADER_BYTES, BatchView } from "./batch.ts";
import {
  Compression,
  type CompressionId,
  decompress,
  withStoredRecords,
} from "./compression/compression.ts";
import { RecordCursor } from "./record_cursor.ts";

/** The maximum decompressed size of one batch, in bytes. */
export const MAX_DECOMPRESSED_BATCH_BYTES = 256 * 1024 * 1024;

/** A record whose key, value and headers are views into the batch or its decompressed data. */
export interface Record {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly (readonly [key: Uint8Array, value: Uint8Array | null])[];
}

/**
 * Returns the records of a batch, decompressing them if necessary. Throws `DecompressError` or
 * `InvalidRecordError` if the batch is corrupt.
 */
export function readRecords(
  batch: BatchView,
  bytesMax = MAX_DECOMPRESSED_BATCH_BYTES,
): Record[] {
  const stored = batch.bytes.subarray(batch.recordsStart, batch.end);
  const data = decompress(batch.compression as CompressionId, stored, bytesMax);
  return recordsOf(batch, data);
}

/**
 * Returns the batch if it is uncompressed, and otherwise a copy whose records can be read in place.
 * The copy is only for reading: its CRC is not valid. Throws like `decompress`.
 */
export function decompressBatch(
  batch: BatchView,
  bytesMax = MAX_DECOMPRESSED_BATCH_BYTES,
): BatchView {
  const { bytes, at, recordsStart, end, compression } = batch;
  if (compression === Compression.NONE) return batch;
  const stored = bytes.subarray(recordsStart, end);
  return withStoredRecords(compression as CompressionId, stored, bytesMax, (data) => {
    const copy = new Uint8Array(BATCH_HEADER_BYTES + data.length);
    copy.set(bytes.subarray(at, recordsStart));
    copy.set(data, BATCH_HEADER_BYTES);
    return new BatchView(copy).setUncompressed(copy.length);
  });
}

/** Returns the records of a batch from its already decompressed data. */
export function recordsOf(batch: BatchView, data: Uint8Array): Record[] {
  const cursor = new RecordCursor().reset(data, 0, data.length, batch.recordCount);
  const { baseOffset, baseTimestamp, isLogAppendTime, maxTimestamp } = batch;
  const records: Record[] = [];
  while (cursor.next()) {
    records.push({
      offset: baseOffset + cursor.offsetDelta,
      timestamp: isLogAppendTime ? maxTimestamp : baseTimestamp + cursor.timestampDelta,
      key: cursor.key,
      value: cursor.value,
      headers: cursor.headers(),
    });
  }
  return records;
}

/** Yields a view of each batch in `bytes`, ignoring an incomplete batch at the end. */
export function* batchesOf(bytes: Uint8Array): Generator<BatchView> {
  for (let at = 0; at < bytes.length;) {
    const batch = new BatchView(bytes, at);
    const size = batch.sizeIfComplete();
    if (size < 0) return;
    yield batch;
    at += size;
  }
}
