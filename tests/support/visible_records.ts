/** Reads a partition as a consumer does, of either isolation level. */
import { ErrorCode, errorName, isRetriable } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { endTxnMarkerOf } from "../../protocol/records/end_txn_marker.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import { NAMED_VERSION } from "./wire_records.ts";
import type { PartitionName } from "../sim/clients/transaction_history.ts";
import { partitionOf } from "../sim/clients/transactional_producer.ts";
import type { UnreliableClient } from "../sim/clients/unreliable_client.ts";
import { BrokenPromiseError } from "../sim/core/simulation.ts";

const BYTES_MAX = 1 << 20;

export interface ReadRecord {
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
 * The records that count in what was fetched from an offset, given the aborted transactions that the answer
 * names, and the offset to go on at.
 */
export function recordsIn(
  fetched: Uint8Array | null,
  from: number,
  aborted: readonly AbortedTransaction[],
): { readonly records: readonly ReadRecord[]; readonly next: number } {
  const batches = [...batchesOf(fetched ?? new Uint8Array(0))].map((batch) =>
    new BatchView(batch.bytes, batch.at)
  );
  const found: ReadRecord[] = [];
  const ahead = aborted.toSorted((a, b) => a.firstOffset - b.firstOffset);
  const passing = new Set<number>();
  for (const batch of batches) {
    const { producerId, producerEpoch } = batch;
    while (ahead.length > 0 && ahead[0].firstOffset <= batch.lastOffset) {
      passing.add(ahead.shift()!.producerId);
    }
    if (batch.isControl) {
      if (endTxnMarkerOf(batch)?.committed === false) passing.delete(producerId);
      continue;
    }
    if (batch.isTransactional && passing.has(producerId)) continue;
    for (const { offset, value } of readRecords(batch)) {
      if (offset < from) continue;
      found.push({ offset, value: decoder.decode(value!), producerId, producerEpoch });
    }
  }
  return { records: found, next: batches.at(-1)?.nextOffset ?? from };
}

export class PartitionReader {
  /** The offset of the next record. */
  position = 0;
  /** Everything that was read so far. */
  readonly records: ReadRecord[] = [];
  private lastStableOffset = 0;
  private highWatermark = 0;

  constructor(
    private readonly client: Pick<UnreliableClient, "request">,
    readonly partition: PartitionName,
    readonly isCommitted: boolean,
  ) {}

  /** Whether everything was read that is there. */
  get isAtEnd(): boolean {
    return this.position === this.highWatermark;
  }

  /** Whether no transaction is open. */
  get isStable(): boolean {
    return this.lastStableOffset === this.highWatermark;
  }

  /** Reads on. Returns whether there was anything. */
  async read(): Promise<boolean> {
    const { topic, index: partition } = partitionOf(this.partition);
    const { responses: [{ partitions: [answer] }] } = await this.client.request(
      Fetch,
      NAMED_VERSION,
      {
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes: BYTES_MAX,
        isolationLevel: this.isCommitted ? 1 : 0,
        topics: [{
          topic,
          partitions: [{ partition, fetchOffset: this.position, partitionMaxBytes: BYTES_MAX }],
        }],
      },
    );
    const { errorCode, records, abortedTransactions } = answer;
    if (isRetriable(errorCode)) return false;
    if (errorCode !== ErrorCode.NONE) {
      throw new BrokenPromiseError(`Fetch: ${errorName(errorCode)}`);
    }
    this.lastStableOffset = answer.lastStableOffset;
    this.highWatermark = answer.highWatermark;
    const found = recordsIn(records, this.position, abortedTransactions ?? []);
    const isMore = found.next > this.position;
    this.records.push(...found.records);
    this.position = found.next;
    return isMore;
  }
}
