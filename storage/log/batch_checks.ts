/** Batch-level checks that run before record validation. Each check throws `KafkaError`. */
import { KafkaError } from "../../protocol/errors.ts";
import { type BatchView, MAGIC_V2 } from "../../protocol/records/batch.ts";
import { MAX_COMPRESSION_ID } from "../../protocol/records/compression/compression.ts";
import type { LogConfig } from "./log_config.ts";
import type { AppendOrigin } from "./record_validator.ts";

/** Checks the base offset, size, magic, CRC and compression codec of an incoming batch. */
export function requireValidBatch(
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
export function requireSize(batch: BatchView, log: string, config: LogConfig): void {
  if (batch.size <= config.maxMessageBytes) return;
  throw new KafkaError(
    "MESSAGE_TOO_LARGE",
    `The record batch size in the append to ${log} is ${batch.size} bytes which exceeds the ` +
      `maximum configured value of ${config.maxMessageBytes} (max.message.bytes)`,
  );
}

/** Enforces `segment.bytes`, because a batch cannot span segments. */
export function requireFitsSegment(batch: BatchView, log: string, config: LogConfig): void {
  if (batch.size <= config.segmentBytes) return;
  throw new KafkaError(
    "RECORD_LIST_TOO_LARGE",
    `Message batch size is ${batch.size} bytes in append to partition ${log}, which exceeds ` +
      `the maximum configured segment size of ${config.segmentBytes} (segment.bytes)`,
  );
}
