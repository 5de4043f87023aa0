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

/** InitProducerId writes the status Empty. */
const EMPTY = 0;
const PREPARE_ABORT = 3;

export function forcesSync(batch: BatchView, config: LogConfig): boolean {
  if (batch.isControl) {
    return batch.hasProducerId &&
      (config.syncsCommitMarkers === true || endTxnMarkerOf(batch)?.committed === false);
  }
  if (config.isTransactionState !== true) return false;
  for (const { value } of readRecords(batch)) {
    if (value?.[STATUS_AT] === EMPTY || value?.[STATUS_AT] === PREPARE_ABORT) return true;
  }
  return false;
}
