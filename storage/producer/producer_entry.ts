/** What is known of one producer in one log, and how a snapshot has it. */
import { type BatchView, decrementSequence, NO_SEQUENCE } from "../../protocol/records/batch.ts";
import type { ProducerSnapshotEntry } from "./producer_snapshot.ts";

/** How many batches of a producer are remembered, so that a retry of any is recognised. */
export const BATCHES_RETAINED = 5;

/** A batch that a producer wrote. */
export interface ProducedBatch {
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly timestamp: number;
}

/** The last batches of a producer, of which a snapshot holds only the very last. */
export interface RecalledBatches {
  readonly producerId: number;
  readonly epoch: number;
  readonly batches: readonly ProducedBatch[];
}

/** One producer's state in one log. */
export interface ProducerEntry {
  epoch: number;
  coordinatorEpoch: number;
  lastTimestamp: number;
  /** First offset of the open transaction, or -1. */
  currentTxnFirstOffset: number;
  batches: ProducedBatch[];
  /** Whether the log may have batches before these that the producer can still repeat. */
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

/** How a snapshot has what a log knows of a producer: with the last batch only. */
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
