/**
 * Reduces a large batch to the records that a `record_limit` fetch has acquired. Otherwise a consumer that takes
 * one record at a time would receive the whole batch for each. The result looks like a compacted batch.
 */
import type { OffsetRange } from "../../../coordinator/share/partition/runs.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import {
  BATCH_HEADER_BYTES,
  BatchView,
  rewriteBatchHeader,
} from "../../../protocol/records/batch.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { decompressBatch } from "../../../protocol/records/read.ts";
import { RecordCursor } from "../../../protocol/records/record_cursor.ts";
import type { RecordsSource } from "../../../protocol/schema/schema.ts";

/** A smaller batch is cheap to send, and a larger one would block the event loop while it is indexed. */
const BATCH_BYTES_MIN = 2 * 1024;
const BATCH_BYTES_MAX = 2 * 1024 * 1024;

/** A batch is sent whole if a fetch acquires more than this fraction of it. */
const ACQUIRED_FRACTION_MAX = 1 / 8;

/** Further batches are sent whole until one expires or is used up. Evicting another could index a batch for every fetch. */
const CACHED_BATCHES_MAX = 16;
const CACHE_MS = 2000;

interface IndexedBatch {
  /** Uncompressed. */
  readonly batch: BatchView;
  /** The start of each record by its offset delta, followed by the end of the batch. */
  readonly positions: Int32Array;
}

/** Returns null for a corrupt batch, which must not get a valid CRC. */
function indexOf(source: RecordsSource): IndexedBatch | null {
  const stored = new BatchView(new Uint8Array(source.byteLength));
  if (source.copyTo(stored.bytes, 0) < source.byteLength || !stored.isValid) return null;
  const batch = decompressBatch(stored, BATCH_BYTES_MAX);
  const positions = new Int32Array(batch.recordCount + 1).fill(batch.end);
  const cursor = new RecordCursor().reset(
    batch.bytes,
    batch.recordsStart,
    batch.end,
    batch.recordCount,
  );
  while (cursor.next()) positions[cursor.offsetDelta] = cursor.start;
  return { batch, positions };
}

export class BatchTrimmer {
  private readonly cache = new Map<string, IndexedBatch | null>();
  private readonly header = new BatchView(new Uint8Array(BATCH_HEADER_BYTES));

  constructor(private readonly clock: Clock) {}

  /** Returns null if `source` must be sent as it is. It must be in memory or in the page cache. */
  trim(partitionId: string, source: RecordsSource, range: OffsetRange): Uint8Array | null {
    if (source.byteLength < BATCH_BYTES_MIN || source.byteLength > BATCH_BYTES_MAX) return null;
    const recordCount = range.lastOffset - range.firstOffset + 1;
    const indexed = this.find(partitionId, source, range);
    if (indexed === null) return null;
    const { batch, positions } = indexed;
    if (range.firstOffset < batch.baseOffset || range.lastOffset > batch.lastOffset) return null;
    const first = range.firstOffset - batch.baseOffset;
    const records = batch.bytes.subarray(positions[first], positions[first + recordCount]);
    if (BATCH_HEADER_BYTES + records.length >= source.byteLength) return null;
    const bytes = new Uint8Array(BATCH_HEADER_BYTES + records.length);
    bytes.set(records, BATCH_HEADER_BYTES);
    const { maxTimestamp } = batch;
    rewriteBatchHeader(bytes, batch, {
      compression: Compression.NONE,
      recordCount,
      maxTimestamp,
      deleteHorizonMs: null,
    });
    return bytes;
  }

  private find(
    partitionId: string,
    source: RecordsSource,
    { firstOffset, lastOffset }: OffsetRange,
  ): IndexedBatch | null {
    const acquiredCount = lastOffset - firstOffset + 1;
    const { header, cache } = this;
    try {
      if (source.copyTo(header.bytes, 0) < BATCH_HEADER_BYTES) return null;
      const isOneDenseBatch = header.size === source.byteLength &&
        header.recordCount === header.lastOffsetDelta + 1;
      if (!isOneDenseBatch || acquiredCount > header.recordCount * ACQUIRED_FRACTION_MAX) {
        return null;
      }
      const key = `${partitionId}:${header.baseOffset}:${header.leaderEpoch}:${header.crc}`;
      if (!cache.has(key) && cache.size < CACHED_BATCHES_MAX) {
        // If indexing throws, this entry keeps the next fetches from repeating it.
        cache.set(key, null);
        this.clock.schedule(CACHE_MS, () => cache.delete(key));
        cache.set(key, indexOf(source));
      }
      const indexed = cache.get(key) ?? null;
      if (lastOffset >= header.lastOffset) cache.delete(key);
      return indexed;
    } catch {
      // The records are already acquired. Sending the stored batch reports a read error or corruption.
      return null;
    }
  }
}
