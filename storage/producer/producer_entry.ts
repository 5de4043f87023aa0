/** The state of one producer in one log, and its conversion to and from snapshot entries. */
import { type BatchView, decrementSequence, NO_SEQUENCE } from "../../protocol/records/batch.ts";
import type { ProducerSnapshotEntry } from "./producer_snapshot.ts";

/** The number of batches per producer that are retained for duplicate detection. */
export const BATCHES_RETAINED = 5;

/** The metadata of a batch that a producer wrote. */
export interface ProducedBatch {
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly timestamp: number;
}

/** A producer's recent batches. A snapshot stores only the last one. */
export interface RecentBatches {
  readonly producerId: number;
  readonly epoch: number;
  readonly batches: readonly ProducedBatch[];
}

export interface ProducerEntry {
  epoch: number;
  coordinatorEpoch: number;
  lastTimestamp: number;
  /** The first offset of the open transaction, or -1 if there is none. */
  currentTxnFirstOffset: number;
  batches: ProducedBatch[];
  /** Whether the entry was loaded from a snapshot, so that `batches` may be incomplete. */
  isFromSnapshot: boolean;
}

/** Whether the log may hold batches that the producer can retry and the entry does not list. */
export function isIncomplete({ isFromSnapshot, batches }: ProducerEntry): boolean {
  return isFromSnapshot && batches.length > 0 && batches.length < BATCHES_RETAINED;
}

export function producedBatch(batch: BatchView): ProducedBatch {
  return {
    firstSequence: batch.baseSequence,
    lastSequence: batch.lastSequence,
    firstOffset: batch.baseOffset,
    lastOffset: batch.lastOffset,
    timestamp: batch.maxTimestamp,
  };
}

/** Converts an entry to its snapshot form, which includes only the last batch. */
export function snapshotEntryOf(producerId: number, entry: ProducerEntry): ProducerSnapshotEntry {
  const last = entry.batches.at(-1);
  return {
    producerId,
    epoch: entry.epoch,
    lastSequence: last?.lastSequence ?? NO_SEQUENCE,
    lastOffset: last?.lastOffset ?? -1,
    offsetDelta: last === undefined ? 0 : last.lastOffset - last.firstOffset,
    timestamp: entry.lastTimestamp,
    coordinatorEpoch: entry.coordinatorEpoch,
    currentTxnFirstOffset: entry.currentTxnFirstOffset,
  };
}

export function producerEntryOf(entry: ProducerSnapshotEntry): ProducerEntry {
  const { lastOffset, lastSequence, offsetDelta, timestamp } = entry;
  const last = {
    firstSequence: lastSequence < 0 ? NO_SEQUENCE : decrementSequence(lastSequence, offsetDelta),
    lastSequence,
    firstOffset: lastOffset - offsetDelta,
    lastOffset,
    timestamp,
  };
  return {
    epoch: entry.epoch,
    coordinatorEpoch: entry.coordinatorEpoch,
    lastTimestamp: timestamp,
    currentTxnFirstOffset: entry.currentTxnFirstOffset,
    batches: lastOffset < 0 ? [] : [last],
    isFromSnapshot: true,
  };
}
