/** The control batch that commits or aborts a producer's transaction in a partition (KIP-98). */
import { controlRecordKey, ControlType } from "../control_records/mod.ts";
import type { BatchView } from "./batch.ts";
import { buildBatch } from "./builder.ts";
import { readRecords } from "./read.ts";

const VALUE_BYTES = 6;
const COORDINATOR_EPOCH_AT = 2;

export interface EndTxnMarker {
  readonly committed: boolean;
  /** The epoch of the transaction coordinator that wrote the marker. */
  readonly coordinatorEpoch: number;
  /** Unix time in milliseconds. */
  readonly timestamp: number;
}

/** Builds a producer's marker batch. Its offset is assigned on append. */
export function endTxnMarkerBatch(
  { committed, coordinatorEpoch, timestamp }: EndTxnMarker,
  producerId: number,
  producerEpoch: number,
): Uint8Array {
  const value = new Uint8Array(VALUE_BYTES);
  new DataView(value.buffer).setInt32(COORDINATOR_EPOCH_AT, coordinatorEpoch);
  const key = controlRecordKey(committed ? ControlType.COMMIT : ControlType.ABORT);
  return buildBatch([{ key, value, timestamp }], {
    producerId,
    producerEpoch,
    transactional: true,
    control: true,
  });
}

/**
 * Returns the marker in a control batch, or null if the batch is empty or contains another control
 * record.
 */
export function endTxnMarkerOf(batch: BatchView): EndTxnMarker | null {
  const [record] = readRecords(batch);
  const { key, value } = record ?? {};
  if (!key || key.length < 4 || !value || value.length < VALUE_BYTES) return null;
  const type = (key[2] << 8) | key[3];
  if (type !== ControlType.ABORT && type !== ControlType.COMMIT) return null;
  const view = new DataView(value.buffer, value.byteOffset, value.byteLength);
  return {
    committed: type === ControlType.COMMIT,
    coordinatorEpoch: view.getInt32(COORDINATOR_EPOCH_AT),
    timestamp: record.timestamp,
  };
}
