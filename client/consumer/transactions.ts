/** Reads partitions for those who want to see all that is there, with what became of transactions. */
import type { ClusterClient } from "../cluster.ts";
import {
  type AbortedTransaction,
  fetchBatches,
  type FetchedBatches,
  type FetchOptions,
} from "./fetch.ts";
import { batchesOf } from "../../protocol/records/read.ts";

/** Whether a batch is part of a transaction that has ended: it may have been aborted. */
function hasEndedTransaction({ bytes, lastStableOffset }: FetchedBatches): boolean {
  for (const batch of batchesOf(bytes)) {
    if (batch.isTransactional && batch.baseOffset < lastStableOffset) return true;
  }
  return false;
}

/**
 * What comes next in partitions that one node leads, open transactions included unless told otherwise. Such a
 * Fetch tells of no aborted ones: they are asked for where there may be some.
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
      if (!hasEndedTransaction(found)) return;
      const aborted = await abortedFrom(client, topic, partition, offsets.get(partition)!, found);
      fetched.set(partition, { ...found, aborted });
    }),
  );
  return fetched;
}

async function abortedFrom(
  client: ClusterClient,
  topic: string,
  partition: number,
  offset: number,
  { bytes }: FetchedBatches,
): Promise<readonly AbortedTransaction[]> {
  const answer = await fetchBatches(client, topic, new Map([[partition, offset]]), {
    isolation: "committed",
    maxWaitMs: 0,
    bytesMax: bytes.length,
  });
  return answer.get(partition)!.aborted;
}
