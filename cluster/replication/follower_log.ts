/** What a follower does with its log as the answers of its leader say (`ReplicaFetcherThread` in Kafka). */
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView, CorruptBatchError, MAGIC_V2 } from "../../protocol/records/batch.ts";
import { UNDEFINED_EPOCH_OFFSET } from "../../storage/log/leader_epochs.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { EpochEnd } from "../replicas/partition_reading.ts";

/** What a leader has sent of one partition. */
export interface FetchedData {
  readonly records: Uint8Array | null;
  readonly highWatermark: number;
  readonly logStartOffset: number;
}

/**
 * Appends what a leader of this epoch has sent, and follows its high watermark and the start of its log. Returns
 * how many bytes were appended. Throws CORRUPT_MESSAGE where a batch is damaged, or cannot be this leader's.
 */
export function appendFetched(log: PartitionLog, data: FetchedData, leaderEpoch: number): number {
  const { records } = data;
  const length = records === null ? 0 : soundLength(log, records, leaderEpoch);
  if (length > 0) log.appendAssigned(records!.subarray(0, length));
  log.raiseHighWatermark(data.highWatermark);
  const start = Math.min(data.logStartOffset, log.highWatermark);
  if (start > log.logStartOffset) log.raiseLogStart(start);
  return length;
}

/** How many bytes the whole batches have, all of them right; the last one may be cut short. */
function soundLength(log: PartitionLog, records: Uint8Array, leaderEpoch: number): number {
  const batch = new BatchView(records);
  let nextOffset = log.logEndOffset;
  while (sizeAt(batch, log) >= 0) {
    const isRight = batch.magic === MAGIC_V2 && batch.baseOffset >= nextOffset &&
      batch.lastOffsetDelta >= 0 && batch.leaderEpoch <= leaderEpoch && batch.isValid;
    if (!isRight) throw damaged(log, `the batch at offset ${batch.baseOffset} is not right`);
    nextOffset = batch.nextOffset;
    batch.moveTo(batch.end);
  }
  return batch.at;
}

function sizeAt(batch: BatchView, log: PartitionLog): number {
  try {
    return batch.wholeSize();
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error;
    throw damaged(log, error.message);
  }
}

function damaged({ name }: PartitionLog, why: string): KafkaError {
  return new KafkaError(
    "CORRUPT_MESSAGE",
    `What the leader of ${name} has sent is damaged: ${why}`,
  );
}

/**
 * Whether the first batch that comes begins before the log, which is empty: the leader's log begins within
 * that batch. Returns where it begins, or null.
 */
export function earlierStart(log: PartitionLog, records: Uint8Array | null): number | null {
  if (log.logStartOffset !== log.logEndOffset || records === null) return null;
  const batch = new BatchView(records);
  if (sizeAt(batch, log) < 0) return null;
  const { baseOffset } = batch;
  return baseOffset < log.logEndOffset && log.logEndOffset <= batch.lastOffset ? baseOffset : null;
}

/**
 * Where the log is to be cut whose leader ends an epoch at `end`. Where this log does not have that epoch, it
 * is cut at the end of an earlier one, and the leader is asked again (KIP-279).
 */
export function truncationOffset(log: PartitionLog, end: EpochEnd): number {
  const { logEndOffset } = log;
  const own = log.leaderEpochs.endOffsetFor(end.epoch, logEndOffset);
  if (own.endOffset === UNDEFINED_EPOCH_OFFSET) return Math.min(end.endOffset, logEndOffset);
  return own.epoch === end.epoch
    ? Math.min(own.endOffset, end.endOffset, logEndOffset)
    : Math.min(own.endOffset, logEndOffset);
}
