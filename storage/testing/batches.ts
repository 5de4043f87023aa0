/** Builds client record batches for tests. */
import { BatchView } from "../../protocol/records/batch.ts";
import { type BatchOptions, buildBatch, type RecordInput } from "../../protocol/records/builder.ts";

/** The default record timestamp, as Unix time in milliseconds. */
export const TEST_TIME_MS = 1_700_000_000_000;

const encoder = new TextEncoder();

/** Builds a record with a string value and an optional string key. */
export function textRecord(
  value: string,
  timestamp: number = TEST_TIME_MS,
  key: string | null = null,
): RecordInput {
  return {
    timestamp,
    key: key === null ? null : encoder.encode(key),
    value: encoder.encode(value),
  };
}

/** Builds a batch with one record per value, all with the same timestamp. */
export function textBatch(
  values: readonly string[],
  options: BatchOptions & { readonly timestamp?: number } = {},
): Uint8Array {
  return buildBatch(values.map((value) => textRecord(value, options.timestamp)), options);
}

/** Builds a single-record batch of exactly `size` bytes (at least 68). */
export function batchOfSize(size: number, timestamp: number = TEST_TIME_MS): Uint8Array {
  for (let length = size - 67; length >= 0; length--) {
    const bytes = buildBatch([{ timestamp, value: new Uint8Array(length).fill(97) }]);
    if (bytes.length === size) return bytes;
  }
  throw new RangeError(`Cannot build a batch of exactly ${size} bytes`);
}

/** Builds an idempotent producer's batch that starts at `baseSequence`. */
export function producerBatch(
  producerId: number,
  producerEpoch: number,
  baseSequence: number,
  { count = 1, ...options }: BatchOptions & { readonly count?: number } = {},
): BatchView {
  const values = Array.from({ length: count }, (_, i) => `${producerId}:${baseSequence + i}`);
  return new BatchView(
    textBatch(values, { producerId, producerEpoch, baseSequence, ...options }),
  );
}
