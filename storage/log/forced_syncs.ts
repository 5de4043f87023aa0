/**
 * The batches that every replica fsyncs before it acknowledges them, whatever `flush.messages` is
 * (ADR 63). If a power failure undid an abort or a new epoch, the producer's next commit would
 * include the records of an earlier transaction.
 */
import type { BatchView } from "../../protocol/records/batch.ts";
import { endTxnMarkerOf } from "../../protocol/records/end_txn_marker.ts";
import { readRecords } from "../../protocol/records/read.ts";
import type { LogConfig } from "./log_config.ts";

/** In a `TransactionLogValue`, the status follows the version, producer ID, epoch and timeout. */
const STATUS_AT = 2 + 8 + 2 + 4;

/**
 * Empty, which InitProducerId writes, PrepareAbort and CompleteAbort. Without the last, the markers
 * would be written again, and abort the next transaction.
 */
const FORCED_STATUSES: readonly number[] = [0, 3, 5];

export function forcesSync(batch: BatchView, config: LogConfig): boolean {
  if (batch.isControl) {
    return batch.hasProducerId &&
      (config.syncsCommitMarkers === true || endTxnMarkerOf(batch)?.committed === false);
  }
  if (config.isTransactionState !== true) return false;
  for (const { value } of readRecords(batch)) {
    if (value !== null && FORCED_STATUSES.includes(value[STATUS_AT])) return true;
  }
  return false;
}
