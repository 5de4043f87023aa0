/**
 * Chooses where a snapshot ends a partition. The last stable offset alone would split transactions:
 * an open one hides those that committed after it started, but only in its own partitions.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { endTxnMarkerOf } from "../../protocol/records/end_txn_marker.ts";
import { readRecords } from "../../protocol/records/read.ts";
import { transactionRecords } from "../../protocol/transaction_records/mod.ts";
import { batchesInFile } from "../segment/batches_in_file.ts";
import type { PinnedPartition } from "./pinned_partition.ts";

/** The ID of the PrepareCommit state in `__transaction_state`. */
const PREPARE_COMMIT = 2;

export interface TransactionCut {
  readonly endOffset: number;
  /** The producers whose last transaction has committed, but has no marker in the partition yet. */
  readonly committing: readonly number[];
}

/** Yields the pinned batches in `[from, to)`. */
export function* pinnedBatches(
  files: FileSystem,
  { logs }: PinnedPartition,
  from: number,
  to: number,
): Generator<BatchView> {
  if (from >= to) return;
  for (const [i, { path }] of logs.entries()) {
    if ((logs[i + 1]?.found.baseOffset ?? Infinity) <= from) continue;
    for (const { batch } of batchesInFile(files, path)) {
      if (batch.baseOffset >= to) return;
      if (batch.nextOffset > from) yield batch;
      if (batch.nextOffset >= to) return;
    }
  }
}

/** Replays a partition of `__transaction_state`, and returns the producers in PrepareCommit. */
export function committingProducers(batches: Iterable<BatchView>): number[] {
  const producers = new Map<string, number>();
  for (const batch of batches) {
    for (const record of readRecords(batch)) {
      const { key: { transactionalId }, value } = transactionRecords.decode(
        record.key!,
        record.value,
      );
      if (value?.transactionStatus === PREPARE_COMMIT) {
        producers.set(transactionalId, value.producerId);
      } else producers.delete(transactionalId);
    }
  }
  return [...producers.values()];
}

/**
 * Ends at the first open transaction, or after the last committed or non-transactional record if
 * that is later.
 * @param unstable The batches from an earlier last stable offset to the high watermark.
 */
export function cutTransactions(
  unstable: Iterable<BatchView>,
  highWatermark: number,
  isCommitting: (producerId: number) => boolean,
): TransactionCut {
  const firstOffsets = new Map<number, number>();
  let committedEnd = 0;
  for (const batch of unstable) {
    const { producerId, baseOffset, nextOffset } = batch;
    if (batch.isControl) {
      firstOffsets.delete(producerId);
      if (endTxnMarkerOf(batch)?.committed) committedEnd = nextOffset;
    } else if (!batch.isTransactional) committedEnd = nextOffset;
    else if (!firstOffsets.has(producerId)) firstOffsets.set(producerId, baseOffset);
  }
  const committing = [...firstOffsets.keys()].filter(isCommitting);
  const [firstOpen = highWatermark] = firstOffsets.values();
  const endOffset = committing.length > 0 ? highWatermark : Math.max(firstOpen, committedEnd);
  return { endOffset, committing };
}
