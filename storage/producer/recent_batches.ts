/**
 * A snapshot stores only each producer's last batch, but a producer that got no response may retry
 * up to five. The earlier ones are read from the log when a possible retry arrives. (Kafka rejects
 * them as out of order instead, and the producer writes them a second time in a new epoch.)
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

/** How far to scan back from the oldest retained batch. The scan blocks the event loop. */
const SCAN_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Restores a producer's recent batches from the log, unless `batch` is simply the next in sequence.
 * Returns whether the log was scanned.
 */
export function loadRecentBatches(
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

/** Returns a producer's last batches before `offset`, in log order. */
function batchesBefore(
  offset: number,
  producerId: number,
  epoch: number,
  segments: Iterable<Segment>,
): ProducedBatch[] {
  const found: ProducedBatch[] = [];
  try {
    for (const { segment, from } of rangesBefore(segments, offset)) {
      for (const { batch } of scanBatches(segment, from)) {
        if (batch.baseOffset >= offset) return found;
        const isSameProducer = batch.producerId === producerId && batch.producerEpoch === epoch;
        if (!isSameProducer || batch.isControl) continue;
        if (found.push(producedBatch(batch)) > BATCHES_RETAINED) found.shift();
      }
    }
  } catch (error) {
    // The batch is then rejected, as in Kafka. A fetch of that range reports the corruption.
    if (!(error instanceof CorruptBatchError)) throw error;
  }
  return found;
}

/**
 * Returns the segment ranges that cover the `SCAN_BYTES_MAX` bytes before `endOffset`, in order.
 */
function rangesBefore(
  segments: Iterable<Segment>,
  endOffset: number,
): { segment: Segment; from: number }[] {
  const ranges: { segment: Segment; from: number }[] = [];
  let bytesLeft = SCAN_BYTES_MAX;
  for (const segment of [...segments].reverse()) {
    if (segment.baseOffset >= endOffset) continue;
    const end = translateOffset(segment, endOffset)?.position ?? segment.size;
    const from = end <= bytesLeft ? 0 : segment.indexes.floorPosition(end - bytesLeft);
    ranges.unshift({ segment, from });
    bytesLeft -= end - from;
    if (bytesLeft <= 0) break;
  }
  return ranges;
}
