/** Rebuilds a log's producer state and transaction indexes from its batches. */
import type { Steps } from "../../lib/async/steps.ts";
import type { ProducerState } from "../producer/producer_state.ts";
import type { Segment } from "../segment/segment.ts";
import { intactBatches } from "../segment/segment_scan.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";

/** Replays batches from the producer snapshot up to the log end offset, and yields before each. */
export function* replayInSteps(
  segments: readonly Segment[],
  producers: ProducerState,
  logEndOffset: number,
): Steps<void> {
  for (const [i, segment] of segments.entries()) {
    if (producers.endOffset >= logEndOffset) break;
    const nextBase = segments[i + 1]?.baseOffset ?? Infinity;
    if (segment.size === 0 || nextBase <= producers.endOffset) continue;
    const from = segment.indexes.lookup(producers.endOffset).position;
    for (const { batch } of intactBatches(segment, from)) {
      yield;
      if (batch.lastOffset >= producers.endOffset) producers.update(batch);
    }
  }
  producers.endOffset = logEndOffset;
}

/**
 * Replays the log from `producers.endOffset`, which precedes the first of `scanned`, because a
 * transaction may start in an earlier segment than the one with its marker.
 */
export function recoverTransactions(
  segments: readonly Segment[],
  scanned: ReadonlySet<number>,
  producers: ProducerState,
  onBatch: () => void,
): void {
  for (const [i, segment] of segments.entries()) {
    const nextBase = segments[i + 1]?.baseOffset ?? Infinity;
    if (nextBase <= producers.endOffset) continue;
    const aborted: AbortedTransaction[] = [];
    const from = segment.indexes.lookup(producers.endOffset).position;
    for (const { batch } of intactBatches(segment, from)) {
      onBatch();
      if (batch.lastOffset < producers.endOffset) continue;
      const ended = producers.update(batch);
      if (ended?.isAborted) aborted.push(producers.abortedTransaction(ended));
    }
    if (scanned.has(segment.baseOffset)) segment.transactionIndex.replace(aborted);
  }
}
