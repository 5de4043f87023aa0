/** The append paths of a log: with validation on the leader, and verbatim on a follower. */
import { isOutOfResources } from "../../lib/fs/files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView, MAGIC_V2, NO_TIMESTAMP } from "../../protocol/records/batch.ts";
import { KEYLESS } from "../encryption/batch_cipher.ts";
import type { TransactionContext } from "../producer/producer_checks.ts";
import type { ProducedBatch } from "../producer/producer_entry.ts";
import { loadRecentBatches } from "../producer/recent_batches.ts";
import type { Segment } from "../segment/segment.ts";
import { DamagedReadError } from "../segment/segment_integrity.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";
import { MAX_COMPRESSION_ID } from "../../protocol/records/compression/compression.ts";
import type { AppendInfo } from "./log_environment.ts";
import type { OpenLogState } from "./open_log_state.ts";
import {
  type AppendOrigin,
  assignOffsets,
  type ValidatedRecords,
  validateRecords,
} from "./record_validator.ts";
import type { LogConfig } from "./log_config.ts";
import { forcesSync } from "./forced_syncs.ts";

/** Work that was done before the append, under the log's current config. */
export interface PreparedBatch {
  /** The result of `validateRecords`, or the error that it threw. */
  readonly records: ValidatedRecords | KafkaError;
  /** The batch, encrypted with the current key for the header that it was expected to get. */
  readonly sealed: BatchView | null;
}

/**
 * Validates a batch, unless it is prepared, and assigns its offsets, leader epoch and (for
 * LogAppendTime) timestamp. Throws `KafkaError` with Kafka's error code if the batch is invalid.
 */
export function assignBatch(
  { segments, offsets }: OpenLogState,
  name: string,
  bytes: Uint8Array,
  { leaderEpoch, origin, nowMs }: { leaderEpoch: number; origin: AppendOrigin; nowMs: number },
  prepared?: PreparedBatch,
): BatchView {
  const { config } = segments;
  const incoming = new BatchView(bytes);
  requireValidBatch(incoming, origin, name, config);
  const context = { config, origin, baseOffset: offsets.logEndOffset, leaderEpoch, nowMs };
  const records = prepared?.records ?? validateRecords(incoming, context);
  if (records instanceof KafkaError) throw records;
  if (records.rebuilt !== null) requireSize(records.rebuilt, name, config);
  const batch = assignOffsets(incoming, records, context);
  requireFitsSegment(batch, name, config);
  return batch;
}

/**
 * Appends an assigned batch unless it is a duplicate. Throws `KafkaError` if a producer check
 * fails, or if the topic is encrypted and no key is configured.
 */
export function appendOnce(
  parts: OpenLogState,
  batch: BatchView,
  origin: AppendOrigin,
  transaction: TransactionContext,
  nowMs: number,
  sealed: BatchView | null = null,
): AppendInfo {
  const { producerState } = parts;
  const { logStartOffset } = parts.offsets;
  const { config } = parts.segments;
  if (batch.hasProducerId) {
    if (origin === "client") parts.integrity?.requireProducers();
    const duplicate = origin === "client" ? findDuplicate(parts, batch) : undefined;
    if (duplicate !== undefined) {
      const { firstOffset, lastOffset, timestamp: logAppendTimeMs } = duplicate;
      return { firstOffset, lastOffset, logAppendTimeMs, logStartOffset, duplicate: true };
    }
    const needsVerification = batch.isControl || config.transactionPartitionVerification;
    producerState.check(batch, origin, needsVerification ? transaction : null);
  }
  appendBatch(parts, config.encrypted ? encrypt(parts, batch, sealed) : batch);
  const { baseOffset: firstOffset, lastOffset } = batch;
  const logAppendTimeMs = config.logAppendTime ? nowMs : NO_TIMESTAMP;
  return { firstOffset, lastOffset, logAppendTimeMs, logStartOffset, duplicate: false };
}

/** The tag authenticates the header, so `sealed` is usable only if its header was predicted exactly. */
function encrypt(
  { environment }: OpenLogState,
  batch: BatchView,
  sealed: BatchView | null,
): BatchView {
  const isUsable = sealed !== null && sealed.baseOffset === batch.baseOffset &&
    sealed.leaderEpoch === batch.leaderEpoch && sealed.maxTimestamp === batch.maxTimestamp;
  return isUsable ? sealed : (environment.cipher ?? KEYLESS).seal(batch);
}

function findDuplicate(parts: OpenLogState, batch: BatchView): ProducedBatch | undefined {
  const { producerState } = parts;
  const duplicate = producerState.findDuplicate(batch);
  if (duplicate !== undefined) return duplicate;
  return loadRecentBatches(batch, parts) ? producerState.findDuplicate(batch) : undefined;
}

/** Appends complete batches that already have offsets and leader epochs. */
export function appendAssigned(parts: OpenLogState, bytes: Uint8Array): void {
  const batch = new BatchView(bytes);
  for (let at = 0; at < bytes.length; at += batch.size) {
    batch.moveTo(at);
    const { logEndOffset } = parts.offsets;
    if (batch.baseOffset < logEndOffset) {
      throw new RangeError(
        `Unexpected offset in append: ${batch.baseOffset} is less than the log end offset ` +
          `${logEndOffset}`,
      );
    }
    appendBatch(parts, batch);
  }
}

/**
 * Recovery treats a gap between two segments as lost records, so a gap that a follower copies from
 * a compacted log goes inside the new segment, unless its indexes cannot span it. That segment
 * then stays empty, which shows recovery that the previous one is complete.
 */
function rollFor(parts: OpenLogState, batch: BatchView): void {
  if (parts.segments.active.size > 0) parts.roll(parts.offsets.logEndOffset);
  if (!parts.segments.active.canHold(batch.lastOffset)) parts.roll(batch.baseOffset);
}

function appendBatch(parts: OpenLogState, batch: BatchView): void {
  const { segments, offsets, producerState, progress, environment } = parts;
  if (batch.baseOffset > offsets.logEndOffset) segments.allowGapsBefore(batch.baseOffset);
  parts.leaderEpochs.assign(batch.leaderEpoch, batch.baseOffset);
  if (segments.shouldRollFor(batch)) rollFor(parts, batch);
  const segment = segments.active;
  const aborted = producerState.transactionAbortedBy(batch);
  if (aborted !== null) indexAbortedTransaction(parts, aborted);
  const position = segment.size;
  const { bytes, at, end } = batch;
  segment.append(at === 0 && end === bytes.length ? bytes : bytes.subarray(at, end));
  indexBatch(segment, batch, position);
  producerState.update(batch);
  offsets.setEnd(batch.nextOffset);
  progress.recordAppend(environment.clock);
  if (forcesSync(batch, segments.config)) progress.force(batch.nextOffset);
}

/** The batch is already appended, so exhausted resources or damage only skip an index entry. */
function indexBatch(segment: Segment, batch: BatchView, position: number): void {
  try {
    segment.indexBatch(batch, position);
  } catch (error) {
    if (!isOutOfResources(error) && !(error instanceof DamagedReadError)) throw error;
  }
}

/**
 * Indexes an aborted transaction before its marker is appended, because indexing can fail. An entry
 * without a marker is harmless, but a marker without an entry is not.
 */
function indexAbortedTransaction({ segments }: OpenLogState, aborted: AbortedTransaction): void {
  const { transactionIndex } = segments.active;
  try {
    transactionIndex.truncateTo(aborted.lastOffset); // A failed attempt may have left an entry.
    transactionIndex.append(aborted);
  } catch (error) {
    throw segments.transactionIndexError(segments.active, error);
  }
}

/**
 * Checks the base offset, size, magic, CRC and compression codec of an incoming batch. Throws
 * `KafkaError`.
 */
function requireValidBatch(
  batch: BatchView,
  origin: AppendOrigin,
  log: string,
  config: LogConfig,
): void {
  if (origin === "client" && batch.baseOffset !== 0) {
    throw new KafkaError(
      "INVALID_RECORD",
      `The baseOffset of the record batch in the append to ${log} should be 0, but it is ` +
        `${batch.baseOffset}`,
    );
  }
  requireSize(batch, log, config);
  if (batch.magic !== MAGIC_V2 || !batch.isValid) {
    throw new KafkaError(
      "CORRUPT_MESSAGE",
      `Record is corrupt (invalid CRC or magic) in topic partition ${log}`,
    );
  }
  if (batch.compression > MAX_COMPRESSION_ID) {
    throw new KafkaError(
      "UNKNOWN_SERVER_ERROR",
      `Unknown compression type id: ${batch.compression}`,
    );
  }
}

/** Enforces `max.message.bytes`. */
function requireSize(batch: BatchView, log: string, config: LogConfig): void {
  if (batch.size <= config.maxMessageBytes) return;
  throw new KafkaError(
    "MESSAGE_TOO_LARGE",
    `The record batch size in the append to ${log} is ${batch.size} bytes which exceeds the ` +
      `maximum configured value of ${config.maxMessageBytes} (max.message.bytes)`,
  );
}

/** Enforces `segment.bytes`, because a batch cannot span segments. */
function requireFitsSegment(batch: BatchView, log: string, config: LogConfig): void {
  if (batch.size <= config.segmentBytes) return;
  throw new KafkaError(
    "RECORD_LIST_TOO_LARGE",
    `Message batch size is ${batch.size} bytes in append to partition ${log}, which exceeds ` +
      `the maximum configured segment size of ${config.segmentBytes} (segment.bytes)`,
  );
}
