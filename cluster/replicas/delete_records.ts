/** What DeleteRecords does with a log. */
import { KafkaError } from "../../protocol/errors.ts";
import type { PartitionLog } from "../../storage/log/log.ts";

/** The offset that stands for the high watermark. */
export const HIGH_WATERMARK = -1;

/**
 * Lets a log begin at `offset`. Returns where it begins now. Throws `KafkaError` as DeleteRecords answers it.
 */
export function deleteRecordsBefore(offset: number, log: PartitionLog): number {
  if (log.config.compact && !log.config.delete) {
    throw new KafkaError(
      "POLICY_VIOLATION",
      `${log.name} is compacted; its records cannot be deleted by offset`,
    );
  }
  const target = offset === HIGH_WATERMARK ? log.highWatermark : offset;
  if (!(target >= 0 && target < Infinity)) {
    throw new KafkaError("OFFSET_OUT_OF_RANGE", `${log.name} cannot begin at offset ${offset}`);
  }
  log.raiseLogStart(target);
  return log.logStartOffset;
}
