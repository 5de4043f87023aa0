/**
 * Decides whether a follower may have missed a tombstone or a transaction marker (ADR 62). Its own
 * records would then outlive their deletion or abort, so it must replicate the log again.
 */
import { BatchView } from "../../protocol/records/batch.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { FollowedPartition } from "./followed_partition.ts";
import type { FetchedData } from "./follower_log.ts";
import type { PurgeNotice } from "../replicas/partition_reading.ts";

/** Whether any record between the two offsets is missing from the fetched batches. */
function hasGap(records: Uint8Array, offset: number, endOffset: number): boolean {
  if (offset >= endOffset) return false;
  const batch = new BatchView(records);
  for (let next = offset; next < endOffset && batch.sizeIfComplete() >= 0;) {
    if (batch.recordCount < batch.nextOffset - next) return true;
    next = batch.nextOffset;
    batch.moveTo(batch.end);
  }
  return false;
}

/** A transaction stays open if its records are deleted. A tiered log gets those from the store. */
function awaitsNothing(log: PartitionLog): boolean {
  return log.segments.active.size === 0 && log.size === 0 &&
    (log.isTiered || log.producerState.firstOpenOffset === undefined);
}

/**
 * Returns whether the fetched records may be appended. A gap is harmless if the follower got its whole
 * log from this leader, and nothing was purged in the meantime. Throws `CorruptBatchError`.
 */
export function admitGaps(
  followed: FollowedPartition,
  { records, highWatermark, snapshotId: notice }: FetchedData & { snapshotId: PurgeNotice },
): boolean {
  if (!records?.length) return true;
  const { log } = followed.partition;
  if (awaitsNothing(log)) {
    followed.copiedGeneration = notice.epoch;
    log.isCopying = true;
  }
  const mayMissPurge = hasGap(records, log.logEndOffset, notice.endOffset);
  if (mayMissPurge && followed.copiedGeneration !== notice.epoch) return false;
  // The log inherits the purges. A leader of an earlier version sends no notice of them.
  if (mayMissPurge) log.purges.record(notice.endOffset);
  else if (notice.endOffset < 0 && log.config.compact) {
    if (hasGap(records, log.logEndOffset, highWatermark)) log.purges.record(highWatermark);
  }
  return true;
}

/**
 * Whether a truncation, as after an unclean election, may remove records whose predecessors
 * compaction has already removed. The leader still serves those.
 */
export function undoesCompaction(log: PartitionLog, offset: number): boolean {
  const { contiguousFrom } = log.segments;
  if (!log.config.compact || log.isTiered || contiguousFrom <= log.logStartOffset) return false;
  // After a crash, the high watermark can be lower than the end of the compacted segments.
  return offset < Math.max(log.highWatermark, Math.min(contiguousFrom, log.activeSegmentOffset));
}
