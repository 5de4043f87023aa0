/**
 * A future log: a copy of a partition's log that is made in another directory while the log goes on,
 * and then takes its place (KIP-113). It gets whole batches with their offsets and epochs, in order,
 * so that at any time it is the beginning of what it is made from.
 */
import { KafkaError } from "../../protocol/errors.ts";
import { BATCH_HEADER_BYTES, BatchView } from "../../protocol/records/batch.ts";
import { UNDEFINED_EPOCH, UNDEFINED_EPOCH_OFFSET } from "../log/leader_epochs.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogSlice } from "../log/log_slice.ts";

/** How much is copied in one piece, in bytes; a larger batch is copied whole. */
export const COPY_BYTES_MAX = 256 * 1024;

/** What of a log comes next for a reader that has everything before `offset`. */
function next(log: PartitionLog, offset: number, bytesMax: number): LogSlice | null {
  const { logStartOffset, logEndOffset } = log;
  return log.read(Math.max(offset, logStartOffset), bytesMax, logEndOffset, true);
}

/** Where a copy of a log begins: with the batch that holds the log's first record. */
export function copyStart(log: PartitionLog): number {
  const slice = next(log, log.logStartOffset, 1);
  if (slice === null) return log.logEndOffset;
  const header = new Uint8Array(BATCH_HEADER_BYTES);
  slice.copyTo(header, 0);
  return new BatchView(header).baseOffset;
}

/** Whether all that the copy has is what the log has, too: neither was cut apart from the other. */
export function isPrefixOf(copy: PartitionLog, log: PartitionLog): boolean {
  if (copy.logEndOffset > log.logEndOffset) return false;
  const { latestEpoch } = copy.leaderEpochs;
  if (latestEpoch === UNDEFINED_EPOCH) return true;
  const { epoch, endOffset } = log.leaderEpochs.endOffsetFor(latestEpoch, log.logEndOffset);
  if (endOffset === UNDEFINED_EPOCH_OFFSET) return false;
  return epoch === latestEpoch && endOffset >= copy.logEndOffset;
}

/**
 * Copies one piece of what the copy does not have yet to its file, and lets it begin where the log
 * begins. Returns how many bytes that were. Throws CORRUPT_MESSAGE for damaged batches.
 */
export function copyPiece(log: PartitionLog, copy: PartitionLog): number {
  let copied = 0;
  // A new segment lets the copy delete everything that the log has deleted meanwhile.
  const start = copy.logEndOffset < log.logStartOffset ? copyStart(log) : 0;
  if (copy.logEndOffset < start) copy.skipTo(start);
  if (copy.logEndOffset < log.logEndOffset) {
    const slice = next(log, copy.logEndOffset, COPY_BYTES_MAX);
    // Compaction may have removed the last records.
    if (slice === null) copy.skipTo(log.logEndOffset);
    else {
      const batches = wholeBatches(slice, log.name);
      copy.appendAssigned(batches);
      copied = batches.length;
    }
    copy.flush(false);
  }
  copy.raiseHighWatermark(log.highWatermark);
  copy.raiseLogStart(Math.min(log.logStartOffset, copy.highWatermark));
  return copied;
}

/** The batches that a slice has whole, checked. Throws CORRUPT_MESSAGE. */
function wholeBatches(slice: LogSlice, name: string): Uint8Array {
  const bytes = new Uint8Array(slice.byteLength);
  const length = slice.copyTo(bytes, 0);
  const batch = new BatchView(bytes);
  let end = 0;
  while (end + BATCH_HEADER_BYTES <= length && batch.moveTo(end).end <= length) {
    if (batch.size < BATCH_HEADER_BYTES || !batch.isValid) break;
    end = batch.end;
  }
  if (end > 0) return bytes.subarray(0, end);
  throw new KafkaError("CORRUPT_MESSAGE", `${name} has a damaged batch; it cannot be copied`);
}
