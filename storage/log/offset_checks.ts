/** Range checks for the offsets that callers pass to a log. */
import { KafkaError } from "../../protocol/errors.ts";

interface LogOffsets {
  readonly name: string;
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
}

/** Throws OFFSET_OUT_OF_RANGE if the log cannot be read from `offset`. */
export function requireInRange(log: LogOffsets, offset: number): void {
  const { logStartOffset, logEndOffset } = log;
  if (offset >= logStartOffset && offset <= logEndOffset) return;
  throw new KafkaError(
    "OFFSET_OUT_OF_RANGE",
    `Offset ${offset} of ${log.name} is not in [${logStartOffset}, ${logEndOffset}]`,
  );
}

/** Throws OFFSET_OUT_OF_RANGE if `offset`, a new log start offset, is above the high watermark. */
export function requireCommitted({ name, highWatermark }: LogOffsets, offset: number): void {
  if (offset > highWatermark) {
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `Log of ${name} cannot begin at ${offset}: its high watermark is ${highWatermark}`,
    );
  }
}
