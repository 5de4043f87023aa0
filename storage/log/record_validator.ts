/**
 * Validates a batch on the leader as Kafka's `LogValidator` does, and assigns its offsets, leader
 * epoch and timestamp in place. The batch is rebuilt only if the topic uses another compression
 * codec or its inner offsets are not consecutive.
 *
 * Validation depends only on the bytes, the config and the time, so it can run on any thread.
 *
 * Scanning the records allocates nothing. A compressed batch is decompressed for the scan, up to a
 * size limit, and stored as received.
 */
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView, NO_PRODUCER_ID, NO_TIMESTAMP } from "../../protocol/records/batch.ts";
import {
  BatchBuilder,
  type BatchOptions,
  buildEncodedBatch,
} from "../../protocol/records/builder.ts";
import {
  Compression,
  type CompressionId,
  compressionId,
  DecompressError,
  withProducedRecords,
} from "../../protocol/records/compression/compression.ts";
import { InvalidRecordError, RecordCursor } from "../../protocol/records/record_cursor.ts";
import { MAX_DECOMPRESSED_BATCH_BYTES } from "../../protocol/records/read.ts";
import type { LogConfig } from "./log_config.ts";

/** The source of an append, which determines the checks that apply. */
export type AppendOrigin = "client" | "coordinator";

/** The reason that one record was rejected. */
export interface RecordError {
  readonly batchIndex: number;
  readonly message: string;
}

/** Rejects an entire batch because some of its records are invalid. */
export class RecordValidationError extends KafkaError {
  override name = "RecordValidationError";
  constructor(
    errorName: "INVALID_RECORD" | "INVALID_TIMESTAMP",
    message: string,
    readonly recordErrors: readonly RecordError[],
  ) {
    super(errorName, message);
  }
}

/** The maximum number of record errors in a response. */
const RECORD_ERRORS_MAX = 10_000;

/** The topic configs that validation depends on. */
export type RecordRules = Pick<
  LogConfig,
  | "compact"
  | "compressionLevels"
  | "compressionType"
  | "logAppendTime"
  | "maxDecompressedMessageBytes"
  | "messageTimestampAfterMaxMs"
  | "messageTimestampBeforeMaxMs"
>;

export interface ValidationContext {
  readonly config: RecordRules;
  readonly origin: AppendOrigin;
  /** Unix time in milliseconds. */
  readonly nowMs: number;
}

export interface ValidatedRecords {
  readonly maxTimestamp: number;
  /** The size of the records after decompression. */
  readonly recordBytes: number;
  /** The batch that replaces the original, or null if the original is stored. */
  readonly rebuilt: BatchView | null;
}

export interface Assignment {
  readonly config: Pick<RecordRules, "logAppendTime">;
  /** The offset of the first record. */
  readonly baseOffset: number;
  readonly leaderEpoch: number;
  /** Unix time in milliseconds. */
  readonly nowMs: number;
}

const cursor = new RecordCursor();

/** Returns the codec with which a topic stores a batch that arrives with `source`. */
export function storedCompression(source: number, { compressionType }: RecordRules): CompressionId {
  if (compressionType === "producer") return source as CompressionId;
  return compressionId(compressionType) ?? Compression.NONE;
}

/**
 * Validates the records of a batch without modifying it. The batch must have a complete header and
 * a known codec. Throws `RecordValidationError` or another `KafkaError`: UNKNOWN_SERVER_ERROR if it
 * decompresses to more than `bytesMax`.
 */
export function validateRecords(
  batch: BatchView,
  context: ValidationContext,
  bytesMax = MAX_DECOMPRESSED_BATCH_BYTES,
): ValidatedRecords {
  checkHeader(batch, context.origin);
  const source = batch.compression as CompressionId;
  const stored = batch.bytes.subarray(batch.recordsStart, batch.end);
  if (source === Compression.NONE) return validateData(batch, stored, context);
  try {
    return withProducedRecords(
      source,
      stored,
      bytesMax,
      (data) => validateData(batch, data, context),
    );
  } catch (error) {
    if (!(error instanceof DecompressError)) throw error;
    throw new KafkaError("UNKNOWN_SERVER_ERROR", error.message);
  }
}

/** `data` is the batch's decompressed records. The result has no view into it. */
function validateData(
  batch: BatchView,
  data: Uint8Array,
  context: ValidationContext,
): ValidatedRecords {
  const source = batch.compression;
  const target = storedCompression(source, context.config);
  const { maxTimestamp, consecutive } = scanRecords(batch, data, context);
  const inPlace = source === Compression.NONE
    ? target === source || batch.isControl
    : target === source && consecutive;
  const rebuilt = inPlace ? null : rebuild(batch, data, maxTimestamp, context);
  return { maxTimestamp, recordBytes: data.length, rebuilt };
}

/** Writes the offsets, leader epoch and timestamp in place, and returns the batch to append. */
export function assignOffsets(
  original: BatchView,
  { maxTimestamp, rebuilt }: ValidatedRecords,
  { config, baseOffset, leaderEpoch, nowMs }: Assignment,
): BatchView {
  const batch = rebuilt ?? original;
  // Kafka ignores this attribute bit, but here it would mark the batch as encrypted.
  if (batch.isEncrypted) batch.setStored(batch.size, false);
  batch.baseOffset = baseOffset;
  batch.leaderEpoch = leaderEpoch;
  batch.setMaxTimestamp(config.logAppendTime, config.logAppendTime ? nowMs : maxTimestamp);
  return batch;
}

function invalid(message: string): never {
  throw new KafkaError("INVALID_RECORD", message);
}

function checkHeader(batch: BatchView, origin: AppendOrigin): void {
  if (origin !== "client") return;
  const { lastOffsetDelta, recordCount } = batch;
  const span = lastOffsetDelta + 1;
  if (span <= 0) invalid(`Batch has an invalid offset range: last offset delta ${lastOffsetDelta}`);
  if (recordCount <= 0) invalid(`Invalid reported count for record batch: ${recordCount}`);
  if (span !== recordCount) {
    invalid(
      `Inconsistent batch offset range (${span} offsets) and count of records ${recordCount}`,
    );
  }
  if (batch.isControl) invalid("Clients are not allowed to write control records");
  if (batch.hasProducerId && batch.baseSequence < 0) {
    invalid(
      `Invalid sequence number ${batch.baseSequence} in record batch with producerId ` +
        `${batch.producerId}`,
    );
  }
}

interface Scan {
  readonly maxTimestamp: number;
  /** Whether the offset deltas are consecutive, starting at 0. */
  readonly consecutive: boolean;
}

function scanRecords(batch: BatchView, data: Uint8Array, context: ValidationContext): Scan {
  const { config, nowMs } = context;
  const errors: RecordError[] = [];
  let timestampErrors = false;
  let maxTimestamp = NO_TIMESTAMP;
  let consecutive = true;
  let index = 0;
  const { baseTimestamp, isLogAppendTime } = batch;
  const appendTime = isLogAppendTime ? batch.maxTimestamp : 0;
  const oldest = Math.max(nowMs - config.messageTimestampBeforeMaxMs, Number.MIN_SAFE_INTEGER);
  const newest = Math.min(nowMs + config.messageTimestampAfterMaxMs, Number.MAX_SAFE_INTEGER);
  const isLimited = context.origin === "client" && batch.compression !== Compression.NONE;
  const bodyBytesMax = isLimited ? config.maxDecompressedMessageBytes : Infinity;
  try {
    cursor.reset(data, 0, data.length, batch.recordCount);
    for (; cursor.next(); index++) {
      if (cursor.bodyBytes > bodyBytesMax) {
        invalid(
          `Invalid record size: ${cursor.bodyBytes} exceeds the configured maximum record size ` +
            `of ${bodyBytesMax}. Send smaller records, or raise max.decompressed.message.bytes.`,
        );
      }
      const timestamp = isLogAppendTime ? appendTime : baseTimestamp + cursor.timestampDelta;
      if (timestamp > maxTimestamp) maxTimestamp = timestamp;
      if (cursor.offsetDelta !== index) consecutive = false;
      let problem: string | null = null;
      if (config.compact && !cursor.hasKey) {
        problem = "Compacted topic cannot accept message without key";
      } else if (!config.logAppendTime && timestamp !== NO_TIMESTAMP) {
        const isInRange = timestamp >= oldest && timestamp <= newest;
        if (!isInRange && isOutOfRange(wideTimestamp(batch), context)) {
          timestampErrors = true;
          problem =
            `Timestamp ${timestamp} is out of range. The timestamp should be within [${oldest}, ${newest}]`;
        }
      } else if (isLogAppendTime) {
        timestampErrors = true;
        problem = "Producer should not set timestamp type to LogAppendTime";
      }
      if (problem !== null && errors.length < RECORD_ERRORS_MAX) {
        errors.push({ batchIndex: index, message: problem });
      }
    }
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error;
    invalid(error.message);
  }
  if (errors.length > 0) {
    const name = timestampErrors ? "INVALID_TIMESTAMP" : "INVALID_RECORD";
    const message =
      `One or more records have been rejected due to ${errors.length} record errors. First ` +
      `error: ${errors[0].message}`;
    throw new RecordValidationError(name, message, errors);
  }
  return { maxTimestamp, consecutive };
}

/** Returns the current record's timestamp as a bigint, because it may not be a safe integer. */
function wideTimestamp(batch: BatchView): bigint {
  if (batch.isLogAppendTime) return batch.wideMaxTimestamp;
  return BigInt.asIntN(64, batch.wideBaseTimestamp + cursor.wideTimestampDelta);
}

/** Uses int64 arithmetic like `LogValidator`, so a very old timestamp wraps to the far future. */
function isOutOfRange(timestamp: bigint, { config, nowMs }: ValidationContext): boolean {
  if (timestamp === BigInt(NO_TIMESTAMP)) return false;
  const age = BigInt.asIntN(64, BigInt(nowMs) - timestamp);
  const isAbove = (ms: bigint, max: number) => max !== Infinity && ms > BigInt(max);
  return isAbove(age, config.messageTimestampBeforeMaxMs) ||
    isAbove(BigInt.asIntN(64, -age), config.messageTimestampAfterMaxMs);
}

/** Rejects producer fields that `MemoryRecordsBuilder` rejects. Applies only to rebuilt batches. */
function requireBuildable(batch: BatchView): void {
  const { producerId, producerEpoch, isTransactional } = batch;
  if (producerId === NO_PRODUCER_ID ? isTransactional : producerEpoch < 0) {
    throw new KafkaError(
      "UNKNOWN_SERVER_ERROR",
      `Cannot recompress batch: invalid producer ID ${producerId} or producer epoch ` +
        `${producerEpoch}`,
    );
  }
}

function rebuild(
  batch: BatchView,
  data: Uint8Array,
  maxTimestamp: number,
  { config, nowMs }: ValidationContext,
): BatchView {
  requireBuildable(batch);
  const options: BatchOptions = {
    compression: storedCompression(batch.compression, config),
    levels: config.compressionLevels,
    logAppendTime: config.logAppendTime ? nowMs : undefined,
    transactional: batch.isTransactional,
    producerId: batch.producerId,
    producerEpoch: batch.producerEpoch,
    baseSequence: batch.baseSequence,
  };
  const { baseTimestamp, recordCount: count, isLogAppendTime } = batch;
  if (!needsEncoding(batch, data)) {
    return new BatchView(buildEncodedBatch({ data, count, baseTimestamp, maxTimestamp }, options));
  }
  const builder = new BatchBuilder(options);
  for (cursor.reset(data, 0, data.length, count); cursor.next();) {
    const timestamp = isLogAppendTime ? batch.maxTimestamp : baseTimestamp + cursor.timestampDelta;
    checkTimestamp(timestamp);
    builder.append({ timestamp, key: cursor.key, value: cursor.value, headers: cursor.headers() });
  }
  return new BatchView(builder.build());
}

/** Whether a rebuilt batch needs other record fields than `data` has. Those of clients rarely do. */
function needsEncoding(batch: BatchView, data: Uint8Array): boolean {
  if (batch.isLogAppendTime) return true;
  const { baseTimestamp } = batch;
  cursor.reset(data, 0, data.length, batch.recordCount);
  for (let index = 0; cursor.next(); index++) {
    const { attributes, offsetDelta, timestampDelta } = cursor;
    const hasOtherBase = index === 0 && timestampDelta !== 0;
    if (hasOtherBase || attributes !== 0 || offsetDelta !== index) return true;
    checkTimestamp(baseTimestamp + timestampDelta);
  }
  return false;
}

/** A rebuilt record needs a valid timestamp. Kafka has no more specific error code for this. */
function checkTimestamp(timestamp: number): void {
  if (Number.isSafeInteger(timestamp) && timestamp >= NO_TIMESTAMP) return;
  throw new KafkaError("UNKNOWN_SERVER_ERROR", `Invalid record timestamp ${timestamp}`);
}
