/** Applies fetch responses to a follower's log (`ReplicaFetcherThread` in Kafka). */
import type { TaggedFields } from "../../protocol/data/offset_origin.ts";
import { hasSyncRequest } from "../../protocol/data/sync_request.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView, CorruptBatchError, MAGIC_V2 } from "../../protocol/records/batch.ts";
import { UNDEFINED_EPOCH_OFFSET } from "../../storage/log/leader_epoch_cache.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { UNVERIFIED_MARKER } from "../../storage/log/remote_markers.ts";
import type { EpochEnd } from "../replicas/partition_reading.ts";

/** One partition's data in a fetch response. */
export interface FetchedData {
  readonly records: Uint8Array | null;
  readonly highWatermark: number;
  readonly logStartOffset: number;
  readonly unknownTaggedFields?: TaggedFields;
}

/**
 * Appends fetched records and advances the high watermark and log start offset to the leader's.
 * Returns the number of bytes appended. Throws CORRUPT_MESSAGE if a batch is corrupt or has an
 * invalid offset or leader epoch.
 */
export function appendFetched(log: PartitionLog, data: FetchedData, leaderEpoch: number): number {
  const { records } = data;
  const length = records === null ? 0 : validLength(log, records, leaderEpoch);
  if (length > 0) {
    log.appendAssigned(records!.subarray(0, length));
    if (hasSyncRequest(data.unknownTaggedFields)) log.requestSync();
  }
  log.raiseHighWatermark(data.highWatermark);
  // A follower that has all committed records also has all that were uploaded.
  if (log.logEndOffset >= data.highWatermark) log.setMarker(UNVERIFIED_MARKER, false);
  log.isCopying &&= log.logEndOffset < data.highWatermark;
  const start = Math.min(data.logStartOffset, log.highWatermark);
  if (start > log.logStartOffset) log.raiseLogStart(start);
  return length;
}

/** Validates the complete batches and returns their total size. A partial last batch is ignored. */
function validLength(log: PartitionLog, records: Uint8Array, leaderEpoch: number): number {
  const batch = new BatchView(records);
  let nextOffset = log.logEndOffset;
  let epoch = -1;
  let length = 0;
  while (sizeAt(batch, log) >= 0) {
    const isValid = batch.magic === MAGIC_V2 && batch.baseOffset >= nextOffset &&
      batch.lastOffsetDelta >= 0 && batch.leaderEpoch >= epoch &&
      batch.leaderEpoch <= leaderEpoch && batch.isValid;
    if (!isValid) throw corruptionError(log, `invalid batch at offset ${batch.baseOffset}`);
    // No CRC covers a base offset. The leader checks the first batch's, and each next one confirms it.
    const isUnconfirmed = batch.at > 0 && batch.baseOffset > nextOffset && !log.config.compact;
    length = isUnconfirmed ? batch.at : batch.end;
    epoch = batch.leaderEpoch;
    nextOffset = batch.nextOffset;
    batch.moveTo(batch.end);
  }
  return length;
}

function sizeAt(batch: BatchView, log: PartitionLog): number {
  try {
    return batch.sizeIfComplete();
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error;
    throw corruptionError(log, error.message);
  }
}

function corruptionError({ name }: PartitionLog, reason: string): KafkaError {
  return new KafkaError(
    "CORRUPT_MESSAGE",
    `Received corrupt records from the leader of ${name}: ${reason}`,
  );
}

/**
 * Returns the base offset of the first fetched batch if the log is empty and starts inside that
 * batch, otherwise null. This happens if the leader's log start offset is in the middle of a batch.
 */
export function earlierStartOffset(log: PartitionLog, records: Uint8Array | null): number | null {
  if (log.logStartOffset !== log.logEndOffset || records === null) return null;
  const batch = new BatchView(records);
  if (sizeAt(batch, log) < 0) return null;
  const { baseOffset } = batch;
  return baseOffset < log.logEndOffset && log.logEndOffset <= batch.lastOffset ? baseOffset : null;
}

/**
 * Whether the log ends with uncommitted records of an earlier leader at offsets that this leader
 * has deleted. The leader has dropped their epochs too, so it accepts a fetch from its log start
 * offset even if they diverge. Raising the log start offset would only hide them: they would stay
 * in the producer state, and a crash before the next checkpoint would restore them as committed.
 */
export function hasUnverifiableRecords(
  log: PartitionLog,
  data: FetchedData,
  leaderEpoch: number,
): boolean {
  return log.logEndOffset <= data.logStartOffset && log.highWatermark < log.logEndOffset &&
    log.leaderEpochs.latestEpoch !== leaderEpoch;
}

/**
 * Returns the offset to truncate to, given the leader's end offset for an epoch. If the local log
 * lacks that epoch, returns the end of an earlier one, and the next fetch repeats the check
 * (KIP-279).
 */
export function truncationOffset(log: PartitionLog, end: EpochEnd): number {
  const { logEndOffset } = log;
  const local = log.leaderEpochs.endOffsetFor(end.epoch, logEndOffset);
  if (local.endOffset === UNDEFINED_EPOCH_OFFSET) return Math.min(end.endOffset, logEndOffset);
  return local.epoch === end.epoch
    ? Math.min(local.endOffset, end.endOffset, logEndOffset)
    : Math.min(local.endOffset, logEndOffset);
}
