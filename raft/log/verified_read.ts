/**
 * Reads the metadata log and verifies every batch. It bypasses `PartitionLog.read`, because a read
 * error must lead to a repair instead of taking the log offline.
 */
import { type BatchView, CorruptBatchError, MAGIC_V2 } from "../../protocol/records/batch.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { epochAt } from "../../storage/log/leader_epoch_cache.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { Segment } from "../../storage/segment/segment.ts";
import { translateOffset } from "../../storage/segment/segment_scan.ts";
import type { EpochEntry } from "../../storage/text_formats.ts";

interface SegmentRange {
  readonly segment: Segment;
  readonly position: number;
  readonly length: number;
}

/** Locates up to `bytesMax` bytes, but at least the batch with `offset`, which must be in the log. */
export function locate(log: PartitionLog, offset: number, bytesMax: number): SegmentRange {
  const { segment } = log.segments.locate(offset);
  const first = translateOffset(segment, offset);
  if (first === null || first.baseOffset > offset) {
    throw new CorruptBatchError(`offset ${offset} is missing`);
  }
  const { position, size } = first;
  return { segment, position, length: Math.max(size, Math.min(bytesMax, segment.size - position)) };
}

/** Throws `CorruptBatchError` unless the batch is intact, starts at `offset` and has its epoch. */
export function verifyBatch(batch: BatchView, offset: number, epochs: readonly EpochEntry[]): void {
  // The epochs below the log start offset are unknown.
  const epoch = epochAt(epochs, offset);
  const isIntact = batch.magic === MAGIC_V2 && batch.isValid && batch.baseOffset === offset &&
    (epoch < 0 || batch.leaderEpoch === epoch);
  if (!isIntact) throw new CorruptBatchError(`the batch at offset ${offset} is corrupt`);
}

/** Returns a copy of complete batches. Throws `CorruptBatchError` or an I/O error. */
export function readVerified(log: PartitionLog, offset: number, bytesMax: number): Uint8Array {
  const { segment, position, length } = locate(log, offset, bytesMax);
  const bytes = new Uint8Array(length);
  let end = 0;
  for (const batch of batchesOf(bytes.subarray(0, segment.readInto(bytes, position)))) {
    verifyBatch(batch, end === 0 ? batch.baseOffset : offset, log.leaderEpochs.all);
    offset = batch.nextOffset;
    end = batch.end;
  }
  if (end === 0) throw new CorruptBatchError(`the batch at offset ${offset} is incomplete`);
  return bytes.subarray(0, end);
}
