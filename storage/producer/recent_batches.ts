/**
 * A snapshot holds the last batch of each producer only, but a producer that got no answer repeats up to five.
 * Those before the last are looked for in the log, once one of them may have come. (Kafka does not look: it
 * refuses them as out of order, and the producer writes them a second time in a new epoch.)
 */
import { type BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";
import {
  BATCHES_RETAINED,
  isIncomplete,
  type ProducedBatch,
  producedBatch,
  type ProducerEntry,
} from "./producer_entry.ts";
import type { Segment } from "../segment/segment.ts";
import { scanBatches, translateOffset } from "../segment/segment_scan.ts";

/** How far before the oldest batch that is known others are looked for, in bytes: the event loop waits for it. */
const RECALL_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Completes what is known of a batch's producer, unless the batch simply follows the last one. Returns whether
 * the log was looked into.
 */
export function recallBatches(
  batch: BatchView,
  entry: ProducerEntry | undefined,
  segments: Iterable<Segment>,
): boolean {
  if (entry?.epoch !== batch.producerEpoch || !isIncomplete(entry)) return false;
  const { batches } = entry;
  if (batch.baseSequence === batches.at(-1)!.lastSequence + 1) return false;
  const earlier = batchesBefore(batches[0].firstOffset, batch.producerId, entry.epoch, segments);
  entry.batches = [...earlier, ...batches].slice(-BATCHES_RETAINED);
  entry.isFromSnapshot = false;
  return true;
}

/** The last batches of a producer before an offset, in the order of the log. */
function batchesBefore(
  offset: number,
  producerId: number,
  epoch: number,
  segments: Iterable<Segment>,
): ProducedBatch[] {
  const found: ProducedBatch[] = [];
  try {
    for (const { segment, from } of lastParts(segments, offset)) {
      for (const { batch } of scanBatches(segment, from)) {
        if (batch.baseOffset >= offset) return found;
        const isOwn = batch.producerId === producerId && batch.producerEpoch === epoch;
        if (!isOwn || batch.isControl) continue;
        if (found.push(producedBatch(batch)) > BATCHES_RETAINED) found.shift();
      }
    }
  } catch (error) {
    // The producer is refused then, as by Kafka. Whoever reads there is told of the damage.
    if (!(error instanceof CorruptBatchError)) throw error;
  }
  return found;
}

/** The last `RECALL_BYTES_MAX` bytes before an offset, by segment, in the order of the log. */
function lastParts(
  segments: Iterable<Segment>,
  endOffset: number,
): { segment: Segment; from: number }[] {
  const parts: { segment: Segment; from: number }[] = [];
  let bytesLeft = RECALL_BYTES_MAX;
  for (const segment of [...segments].reverse()) {
    if (segment.baseOffset >= endOffset) continue;
    const end = translateOffset(segment, endOffset)?.position ?? segment.size;
    const from = end <= bytesLeft ? 0 : segment.indexes.floorPosition(end - bytesLeft);
    parts.unshift({ segment, from });
    bytesLeft -= end - from;
    if (bytesLeft <= 0) break;
  }
  return parts;
}
