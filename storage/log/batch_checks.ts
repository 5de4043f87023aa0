/** What a batch must be like before a log looks at its records. Each check throws `KafkaError`. */
import { KafkaError } from "../../protocol/errors.ts";
import { type BatchView, MAGIC_V2 } from "../../protocol/records/batch.ts";
import { MAX_COMPRESSION_ID } from "../../protocol/records/compression/compression.ts";
import type { LogConfig } from "./log_config.ts";
import type { AppendOrigin } from "./record_validator.ts";

/** Format, size, checksum and codec of a batch as it came. */
export function requireSound(
  batch: BatchView,
  origin: AppendOrigin,
  log: string,
  config: LogConfig,
): void {
  if (origin === "client" && batch.baseOffset !== 0) {
    throw new KafkaError("INVALID_RECORD", `Batch has base offset ${batch.baseOffset}, not 0`);
  }
  requireSize(batch, log, config);
  if (batch.magic !== MAGIC_V2 || !batch.isValid) {
    throw new KafkaError("CORRUPT_MESSAGE", `Batch for ${log} has a wrong checksum`);
  }
  if (batch.compression > MAX_COMPRESSION_ID) {
    throw new KafkaError("UNKNOWN_SERVER_ERROR", `Compression ${batch.compression} is unknown`);
  }
}

/** `max.message.bytes` */
export function requireSize(batch: BatchView, log: string, config: LogConfig): void {
  if (batch.size <= config.maxMessageBytes) return;
  throw new KafkaError(
    "MESSAGE_TOO_LARGE",
    `Batch of ${batch.size} bytes, ${log} accepts ${config.maxMessageBytes}`,
  );
}

/** `segment.bytes`: a batch lies in one segment. */
export function requireFitsSegment(batch: BatchView, log: string, config: LogConfig): void {
  if (batch.size <= config.segmentBytes) return;
  throw new KafkaError(
    "RECORD_LIST_TOO_LARGE",
    `Batch of ${batch.size} bytes, segments of ${log} have ${config.segmentBytes}`,
  );
}
