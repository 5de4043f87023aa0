/** Validates a source's batches, and compares one with its local copy. */
import { BatchView, CorruptBatchError, MAGIC_V2 } from "../../protocol/records/batch.ts";
import { endTxnMarkerOf } from "../../protocol/records/end_txn_marker.ts";
import { isSameRecord } from "../../protocol/records/equality.ts";
import { readRecords } from "../../protocol/records/read.ts";

/** The copy cannot continue, and a retry would not change that. */
export class MirrorFailure extends Error {
  override name = "MirrorFailure";
}

export function divergence(detail: string): MirrorFailure {
  return new MirrorFailure(
    `the source has diverged: ${detail}; delete the mirror topic to copy it again, or keep its ` +
      "records with `takhin mirror promote --force`",
  );
}

/** Returns false if the batch is incomplete. Throws `MirrorFailure` or `CorruptBatchError`. */
export function checkSourceBatch(batch: BatchView): boolean {
  if (batch.sizeIfComplete() < 0) return false;
  const { magic, baseOffset } = batch;
  if (magic !== MAGIC_V2) {
    throw new MirrorFailure(
      `offset ${baseOffset} has the old message format v${magic}; remove such records from the ` +
        "source with DeleteRecords and delete the mirror topic, or use MirrorMaker 2",
    );
  }
  if (!batch.isValid || batch.isEncrypted || batch.lastOffsetDelta < 0 || baseOffset < 0) {
    throw new CorruptBatchError(
      `the source's batch at offset ${baseOffset} is corrupt; move its leadership to another replica`,
    );
  }
  if (!Number.isSafeInteger(batch.producerId) || !Number.isSafeInteger(batch.nextOffset)) {
    throw new MirrorFailure(
      `the batch at offset ${baseOffset} has a producer ID or offset beyond 53 bits; use MirrorMaker 2`,
    );
  }
  // A malformed marker must throw here, and not halfway through the append.
  if (batch.isControl) endTxnMarkerOf(batch);
  return true;
}

export function isRewritten(batch: BatchView): boolean {
  return batch.recordCount <= batch.lastOffsetDelta || batch.hasDeleteHorizon;
}

/**
 * Compares the last local batch with the source's first batch at or after its last offset. The result is "unknown"
 * if compaction has left no common record.
 */
export function compareBatches(
  local: BatchView | null,
  source: BatchView,
): "same" | "different" | "unknown" {
  if (local === null || source.baseOffset > local.lastOffset) return "unknown";
  const hasSameOrigin = local.baseOffset === source.baseOffset &&
    local.lastOffset === source.lastOffset && local.producerId === source.producerId &&
    local.producerEpoch === source.producerEpoch && local.baseSequence === source.baseSequence;
  if (!hasSameOrigin) return "different";
  if (local.crc === source.crc && local.size === source.size) return "same";
  if (!isRewritten(local) && !isRewritten(source)) return "different";
  if (local.recordCount === 0 || source.recordCount === 0) return "unknown";
  const records = new Map(readRecords(local).map((record) => [record.offset, record]));
  const common = readRecords(source).filter(({ offset }) => records.has(offset));
  if (common.length === 0) return "unknown";
  return common.every((each) => isSameRecord(each, records.get(each.offset)!))
    ? "same"
    : "different";
}
