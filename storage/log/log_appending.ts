/** Appending batches to a log: as the partition's leader, which checks them, or as they are. */
import { isOutOfDescriptors } from "../../lib/fs/files.ts";
import { BatchView, NO_TIMESTAMP } from "../../protocol/records/batch.ts";
import { requireFitsSegment, requireSize, requireSound } from "./batch_checks.ts";
import { KEYLESS } from "../encryption/batch_cipher.ts";
import type { AppendInfo } from "./log_environment.ts";
import type { LogParts } from "./log_parts.ts";
import type { TransactionContext } from "../producer/producer_checks.ts";
import type { ProducedBatch } from "../producer/producer_entry.ts";
import { recallBatches } from "../producer/recent_batches.ts";
import { type AppendOrigin, validateAndAssign } from "./record_validator.ts";
import { RELATIVE_OFFSET_MAX, type Segment } from "../segment/segment.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";

/**
 * Validates a batch and gives it offsets, epoch and, where the topic says so, time. Throws `KafkaError`
 * with Kafka's code for what is wrong with it.
 */
export function assignBatch(
  { segments, offsets }: LogParts,
  name: string,
  bytes: Uint8Array,
  { leaderEpoch, origin, nowMs }: { leaderEpoch: number; origin: AppendOrigin; nowMs: number },
): BatchView {
  const { config } = segments;
  const given = new BatchView(bytes);
  requireSound(given, origin, name, config);
  // Kafka has no use for the bit; here it would be taken for that of an encrypted batch.
  if (given.isSealed) given.setStored(given.size, false);
  const assigned = { config, origin, baseOffset: offsets.logEndOffset, leaderEpoch, nowMs };
  const { batch, rebuilt } = validateAndAssign(given, assigned);
  if (rebuilt) requireSize(batch, name, config);
  requireFitsSegment(batch, name, config);
  return batch;
}

/**
 * Appends a batch that was assigned, unless it is there already. Throws `KafkaError` for its producer's mistakes,
 * and without a key for a topic that is encrypted.
 */
export function appendOnce(
  parts: LogParts,
  batch: BatchView,
  origin: AppendOrigin,
  transaction: TransactionContext,
  nowMs: number,
): AppendInfo {
  const { producerState } = parts;
  const { logStartOffset } = parts.offsets;
  const { config } = parts.segments;
  if (batch.hasProducerId) {
    const known = origin === "client" ? findDuplicate(parts, batch) : undefined;
    if (known !== undefined) {
      const { firstOffset, lastOffset, timestamp: logAppendTimeMs } = known;
      return { firstOffset, lastOffset, logAppendTimeMs, logStartOffset, duplicate: true };
    }
    const isAsked = batch.isControl || config.transactionPartitionVerification;
    producerState.check(batch, origin, isAsked ? transaction : null);
  }
  const { cipher = KEYLESS } = parts.environment;
  appendBatch(parts, config.encrypted ? cipher.seal(batch) : batch);
  const { baseOffset: firstOffset, lastOffset } = batch;
  const logAppendTimeMs = config.logAppendTime ? nowMs : NO_TIMESTAMP;
  return { firstOffset, lastOffset, logAppendTimeMs, logStartOffset, duplicate: false };
}

function findDuplicate(
  { producerState, segments }: LogParts,
  batch: BatchView,
): ProducedBatch | undefined {
  const known = producerState.findDuplicate(batch);
  if (known !== undefined) return known;
  const isRecalled = recallBatches(batch, producerState.entries.get(batch.producerId), segments);
  return isRecalled ? producerState.findDuplicate(batch) : undefined;
}

/** Appends whole batches that have their offsets and epochs already. */
export function appendAssigned(parts: LogParts, bytes: Uint8Array): void {
  const batch = new BatchView(bytes);
  for (let at = 0; at < bytes.length; at += batch.size) {
    batch.moveTo(at);
    const { logEndOffset } = parts.offsets;
    if (batch.baseOffset < logEndOffset) {
      throw new RangeError(`Offset ${batch.baseOffset} is before ${logEndOffset}, the end`);
    }
    appendBatch(parts, batch);
  }
}

/**
 * Recovery takes a gap between two segments for lost records, so a gap that a follower copies from a
 * compacted log goes inside the new segment, unless its indexes cannot span it.
 */
function rollOffsetFor(logEndOffset: number, batch: BatchView): number {
  return batch.lastOffset - logEndOffset <= RELATIVE_OFFSET_MAX ? logEndOffset : batch.baseOffset;
}

function appendBatch(parts: LogParts, batch: BatchView): void {
  const { segments, offsets, producerState, device, environment } = parts;
  parts.leaderEpochs.assign(batch.leaderEpoch, batch.baseOffset);
  if (segments.shouldRollFor(batch)) parts.roll(rollOffsetFor(offsets.logEndOffset, batch));
  const segment = segments.active;
  const aborted = producerState.abortedBy(batch);
  if (aborted !== null) noteAborted(segment, aborted);
  const position = segment.size;
  segment.append(batch.bytes.subarray(batch.at, batch.end));
  noteInIndexes(segment, batch, position);
  producerState.update(batch);
  offsets.setEnd(batch.nextOffset);
  device.noteAppend(environment.clock);
}

/** The batch is there: where an index cannot be written for lack of descriptors, it has an entry less. */
function noteInIndexes(segment: Segment, batch: BatchView, position: number): void {
  try {
    segment.noteBatch(batch, position);
  } catch (error) {
    if (!isOutOfDescriptors(error)) throw error;
  }
}

/**
 * Notes an aborted transaction before its marker is appended, since this may fail: the index may know a
 * marker that is not there, but not lack one.
 */
function noteAborted({ transactionIndex }: Segment, aborted: AbortedTransaction): void {
  transactionIndex.truncateTo(aborted.lastOffset); // An earlier attempt may have come so far.
  transactionIndex.append(aborted);
}
