/** Determines whether fetched batches belong to committed, aborted or open transactions. */
import type { ClusterClient } from "../cluster.ts";
import {
  type AbortedTransaction,
  fetchBatches,
  type FetchedBatches,
  type FetchOptions,
  type FetchPosition,
} from "./fetch.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { batchesOf } from "../../protocol/records/read.ts";

/** Determines the outcome of each batch's transaction (KIP-98). Pass every batch of a response, in order. */
export class TransactionOutcomes {
  private readonly upcoming: AbortedTransaction[];
  private readonly aborted = new Set<number>();

  constructor(aborted: readonly AbortedTransaction[], private readonly stableOffset: number) {
    this.upcoming = aborted.toSorted((a, b) => a.firstOffset - b.firstOffset);
  }

  of(batch: BatchView): "committed" | "aborted" | "pending" | null {
    while (this.upcoming.length > 0 && this.upcoming[0].firstOffset <= batch.lastOffset) {
      this.aborted.add(this.upcoming.shift()!.producerId);
    }
    if (!batch.isTransactional) return null;
    const { producerId } = batch;
    if (batch.baseOffset >= this.stableOffset) return "pending";
    const state = this.aborted.has(producerId) ? "aborted" : "committed";
    if (batch.isControl) this.aborted.delete(producerId);
    return state;
  }
}

/** Whether any batch belongs to a completed transaction, which may have been aborted. */
function hasEndedTransaction({ bytes, lastStableOffset }: FetchedBatches): boolean {
  for (const batch of batchesOf(bytes)) {
    if (batch.isTransactional && batch.baseOffset < lastStableOffset) return true;
  }
  return false;
}

/**
 * Like `fetchBatches`, but always lists aborted transactions. A read_uncommitted response omits
 * them, so this sends a second request if there may be any.
 */
export async function fetchStored(
  client: ClusterClient,
  topic: string,
  offsets: ReadonlyMap<number, number>,
  options: FetchOptions = {},
): Promise<Map<number, FetchedBatches>> {
  const fetched = await fetchBatches(client, topic, offsets, options);
  if (options.isolation === "committed") return fetched;
  await Promise.all(
    Array.from(fetched, async ([partition, found]) => {
      const position = { topic, partition, offset: offsets.get(partition)! };
      fetched.set(partition, await withAbortedTransactions(client, position, found));
    }),
  );
  return fetched;
}

/**
 * Adds the aborted transactions to a read_uncommitted response, which does not list them. The second
 * response can be shorter or empty if the records come from the object store. Batches that it does
 * not cover are dropped, because their outcome is unknown; OFFSET_NOT_AVAILABLE is thrown if none remains.
 */
export async function withAbortedTransactions(
  client: ClusterClient,
  { topic, partition, offset }: FetchPosition,
  batches: FetchedBatches,
): Promise<FetchedBatches> {
  if (!hasEndedTransaction(batches)) return batches;
  const response = await fetchBatches(client, topic, new Map([[partition, offset]]), {
    isolation: "committed",
    maxWaitMs: 0,
    bytesMax: batches.bytes.length,
  });
  const { bytes, aborted } = response.get(partition)!;
  if (bytes.length >= batches.bytes.length) return { ...batches, aborted };
  let coveredOffset = offset;
  let coveredBytes = 0;
  for (const batch of batchesOf(bytes)) coveredOffset = batch.nextOffset;
  if (coveredOffset >= batches.lastStableOffset) return { ...batches, aborted };
  for (const batch of batchesOf(batches.bytes)) {
    if (batch.nextOffset > coveredOffset) break;
    coveredBytes += batch.size;
  }
  if (coveredBytes > 0) {
    return { ...batches, bytes: batches.bytes.subarray(0, coveredBytes), aborted };
  }
  throw new KafkaError(
    "OFFSET_NOT_AVAILABLE",
    `the leader did not list the aborted transactions at offset ${offset} of ${topic}-${partition}`,
  );
}
