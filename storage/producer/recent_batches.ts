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
import type { ProducerState } from "./producer_state.ts";
import type { LogSegments } from "../segment/log_segments.ts";
import { attempt, UncachedError } from "../segment/nonblocking_read.ts";
import { requireIntact } from "../segment/read_checks.ts";
import type { Segment } from "../segment/segment.ts";
import { DamagedReadError } from "../segment/segment_integrity.ts";
import { intactBatches, translateOffset } from "../segment/segment_scan.ts";

/** How far to scan back from the oldest retained batch. The scan runs on the event loop. */
const SCAN_BYTES_MAX = 8 * 1024 * 1024;

/** The state of the log that holds the batches. */
interface ScannedLog {
  readonly segments: LogSegments;
  readonly producerState: ProducerState;
  readonly isReleased: boolean;
  readonly hasStaleProducers: boolean;
  readonly onFailure: (error: unknown) => void;
}

/** The entries whose batches are being loaded from disk. */
const loading = new WeakSet<ProducerEntry>();

/**
 * Restores a producer's recent batches from the log, unless `batch` is simply the next in sequence.
 * Returns whether the log was scanned. If the batches are not cached, restores them in the
 * background and throws REQUEST_TIMED_OUT, which makes the producer retry with the same sequence.
 */
export function loadRecentBatches(batch: BatchView, log: ScannedLog): boolean {
  const { producerId, producerEpoch } = batch;
  const entry = incompleteEntry(log, producerId, producerEpoch);
  if (entry === null || batch.baseSequence === entry.batches.at(-1)!.lastSequence + 1) return false;
  const read = log.segments.newRead();
  const restore = () => restoreBatches(log, producerId, producerEpoch);
  try {
    attempt(read, restore);
    return true;
  } catch (error) {
    if (error instanceof UncachedError && !loading.has(entry)) {
      loading.add(entry);
      read.resume(error, restore).catch(log.onFailure).finally(() => loading.delete(entry));
    }
    throw error;
  }
}

function incompleteEntry(log: ScannedLog, producerId: number, epoch: number): ProducerEntry | null {
  const entry = log.producerState.entries.get(producerId);
  return entry?.epoch === epoch && isIncomplete(entry) ? entry : null;
}

function restoreBatches(log: ScannedLog, producerId: number, epoch: number): void {
  const entry = incompleteEntry(log, producerId, epoch);
  if (entry === null || log.isReleased || log.hasStaleProducers) return;
  const { batches } = entry;
  const earlier = batchesBefore(batches[0].firstOffset, producerId, epoch, log.segments);
  entry.batches = [...earlier, ...batches].slice(-BATCHES_RETAINED);
  entry.isFromSnapshot = false;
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
      if (!segment.integrity.isLost) requireIntact(segment);
      for (const { batch } of intactBatches(segment, from)) {
        if (batch.baseOffset >= offset) return found;
        const isSameProducer = batch.producerId === producerId && batch.producerEpoch === epoch;
        if (!isSameProducer || batch.isControl) continue;
        if (found.push(producedBatch(batch)) > BATCHES_RETAINED) found.shift();
      }
    }
  } catch (error) {
    // The producer retries, and finds its batches after the repair or on another leader.
    if (error instanceof DamagedReadError) throw error;
    // Without a repair, the batch is rejected, as in Kafka.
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
