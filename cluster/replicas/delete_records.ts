/** Applies DeleteRecords to a log. */
import { KafkaError } from "../../protocol/errors.ts";
import type { PartitionLog } from "../../storage/log/log.ts";

/** The sentinel offset for the high watermark. */
export const HIGH_WATERMARK = -1;

/**
 * Advances the log start offset to `offset` and returns the new start offset. Throws `KafkaError`
 * with the DeleteRecords error code.
 */
export function deleteRecordsBefore(offset: number, log: PartitionLog): number {
  if (log.config.compact && !log.config.delete) {
    throw new KafkaError(
      "POLICY_VIOLATION",
      `Records of partition ${log.name} can not be deleted due to the configured policy (the ` +
        "topic is compacted)",
    );
  }
  const target = offset === HIGH_WATERMARK ? log.highWatermark : offset;
  if (!(target >= 0 && target < Infinity)) {
    throw new KafkaError(
      "OFFSET_OUT_OF_RANGE",
      `The offset ${offset} for partition ${log.name} is not valid`,
    );
  }
  log.raiseLogStart(target);
  return log.logStartOffset;
}
