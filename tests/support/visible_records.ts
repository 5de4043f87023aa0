/** Filters fetched batches as a consumer does. */
import { BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";
import { endTxnMarkerOf } from "../../protocol/records/end_txn_marker.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";

export interface ConsumedRecord {
  readonly offset: number;
  readonly value: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
}

const decoder = new TextDecoder();

/**
 * Returns the fetched records from offset `from` on, without control records and the records of
 * aborted transactions, and the offset of the next fetch.
 */
export function visibleRecords(
  fetched: Uint8Array | null,
  from: number,
  aborted: readonly AbortedTransaction[],
): { readonly records: readonly ConsumedRecord[]; readonly next: number } {
  const batches = [...batchesOf(fetched ?? new Uint8Array(0))].map((batch) =>
    new BatchView(batch.bytes, batch.at)
  );
  const records: ConsumedRecord[] = [];
  const upcoming = aborted.toSorted((a, b) => a.firstOffset - b.firstOffset);
  const abortedProducers = new Set<number>();
  for (const batch of batches) {
    const { producerId, producerEpoch } = batch;
    while (upcoming.length > 0 && upcoming[0].firstOffset <= batch.lastOffset) {
      abortedProducers.add(upcoming.shift()!.producerId);
    }
    if (batch.isControl) {
      if (endTxnMarkerOf(batch)?.committed === false) abortedProducers.delete(producerId);
      continue;
    }
    if (batch.isTransactional && abortedProducers.has(producerId)) continue;
    for (const { offset, value } of readRecords(batch)) {
      if (offset < from) continue;
      records.push({ offset, value: decoder.decode(value!), producerId, producerEpoch });
    }
  }
  return { records, next: batches.at(-1)?.nextOffset ?? from };
}

/** Whether a consumer's checks of the batch format and the CRC would reject the fetched bytes. */
export function hasCorruptBatch(fetched: Uint8Array | null): boolean {
  try {
    return batchesOf(fetched ?? new Uint8Array(0))
      .some(({ isValid }) => !isValid);
  } catch (error) {
    if (error instanceof CorruptBatchError) return true;
    throw error;
  }
}
