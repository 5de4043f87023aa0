/**
 * Reads like a consumer with `isolation.level=read_committed` (KIP-98): each fetch response lists
 * its aborted transactions, and the consumer skips their records.
 */
import type { ClusterClient } from "../../client/cluster.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { requireNoError } from "../../client/cluster.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import { type ReadRecord, readRecord } from "./records.ts";

export const READ_UNCOMMITTED = 0;
export const READ_COMMITTED = 1;

/** Small, so that a partition takes many fetches and transactions span several of them. */
const FETCH_BYTES = 10_000;

export interface CommittedRead {
  readonly records: ReadRecord[];
  /** The total number of aborted transactions in all responses. */
  readonly abortedCount: number;
  readonly requestCount: number;
}

/** Returns the offset for a timestamp at an isolation level. */
export async function listOffsetAt(
  client: ClusterClient,
  topic: string,
  partition: number,
  timestamp: number,
  isolationLevel: number,
): Promise<number> {
  const { topics } = await client.sendToLeader(topic, partition, ListOffsets, {
    replicaId: -1,
    isolationLevel,
    topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }],
  });
  const [{ errorCode, offset }] = topics[0].partitions;
  requireNoError(errorCode);
  return offset;
}

/** Returns the committed records from an offset up to the last stable offset. */
export async function readCommitted(
  client: ClusterClient,
  topic: string,
  partition: number,
  fromOffset: number,
): Promise<CommittedRead> {
  const { topicId } = await client.topic(topic);
  const records: ReadRecord[] = [];
  let abortedCount = 0;
  let requestCount = 0;
  for (let offset = fromOffset;;) {
    const response = await client.sendToLeader(topic, partition, Fetch, {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: FETCH_BYTES,
      isolationLevel: READ_COMMITTED,
      topics: [{
        topic,
        topicId,
        partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: FETCH_BYTES }],
      }],
    });
    const [result] = response.responses[0].partitions;
    requireNoError(result.errorCode);
    const aborted = result.abortedTransactions ?? [];
    requestCount++;
    abortedCount += aborted.length;
    offset = readBatches(result.records ?? new Uint8Array(), aborted, partition, offset, records);
    if (offset >= result.lastStableOffset) return { records, abortedCount, requestCount };
  }
}

/** Appends the committed records of the batches to `into`. Returns the next offset. */
function readBatches(
  bytes: Uint8Array,
  aborted: readonly { readonly producerId: number; readonly firstOffset: number }[],
  partition: number,
  fromOffset: number,
  into: ReadRecord[],
): number {
  const waiting = aborted.toSorted((a, b) => a.firstOffset - b.firstOffset);
  const open = new Set<number>();
  let offset = fromOffset;
  for (const batch of batchesOf(bytes)) {
    while (waiting.length > 0 && waiting[0].firstOffset < batch.nextOffset) {
      open.add(waiting.shift()!.producerId);
    }
    offset = Math.max(offset, batch.nextOffset);
    if (batch.isControl) open.delete(batch.producerId);
    else if (!batch.isTransactional || !open.has(batch.producerId)) {
      const records = readRecords(batch).filter((record) => record.offset >= fromOffset);
      into.push(...records.map((record) => readRecord(partition, record)));
    }
  }
  return offset;
}
