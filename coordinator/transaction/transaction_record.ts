/**
 * The records of `__transaction_state`, keyed by transactional id. The latest record for a key is
 * its state.
 */
import type { Reader } from "../../protocol/codec/reader.ts";
import type { EncodedRecord, RecordSpans } from "../../protocol/coordinator_record.ts";
import { UnknownCoordinatorRecordError } from "../../protocol/coordinator_record.ts";
import { NO_PRODUCER_EPOCH } from "../../protocol/records/batch.ts";
import { transactionRecords } from "../../protocol/transaction_records/mod.ts";
import { type TransactionMetadata, TransactionStatus } from "./transaction_metadata.ts";

/** The value version that `transaction.version` 1 introduces. */
const FLEXIBLE_VERSION = 1;

/** The new state of a transactional id. Null `metadata` is a tombstone. */
export interface TransactionRecord {
  readonly transactionalId: string;
  readonly metadata: TransactionMetadata | null;
  readonly valueVersion: number;
}

/** Encodes and decodes the records in Kafka's format (`TransactionLog`). */
export const transactionFormat = {
  encode({ transactionalId, metadata, valueVersion }: TransactionRecord): EncodedRecord {
    const key = { transactionalId };
    if (metadata === null) {
      return transactionRecords.encode(transactionRecords.tombstone("TransactionLog", key));
    }
    const { partitions, status } = metadata;
    const isEmpty = status === TransactionStatus.EMPTY;
    const added = valueVersion < FLEXIBLE_VERSION ? {} : {
      previousProducerId: metadata.previousProducerId,
      nextProducerId: metadata.nextProducerId,
      clientTransactionVersion: metadata.clientVersion,
    };
    return transactionRecords.encode(transactionRecords.record("TransactionLog", key, {
      ...added,
      producerId: metadata.producerId,
      producerEpoch: metadata.producerEpoch,
      transactionTimeoutMs: metadata.timeoutMs,
      transactionStatus: status,
      transactionPartitions: isEmpty ? null : Array.from(partitions, ([topic, ids]) => ({
        topic,
        partitionIds: [...ids],
      })),
      transactionLastUpdateTimestampMs: metadata.lastUpdateMs,
      transactionStartTimestampMs: metadata.startMs,
    }, valueVersion));
  },

  decodeAt(reader: Reader, at: RecordSpans): TransactionRecord {
    const { key, value, valueVersion } = transactionRecords.decodeAt(reader, at);
    const { transactionalId } = key;
    if (value === null) return { transactionalId, metadata: null, valueVersion };
    const status = value.transactionStatus;
    if (!(status >= TransactionStatus.EMPTY && status <= TransactionStatus.COMPLETE_ABORT)) {
      throw new UnknownCoordinatorRecordError(`Unknown transaction state id ${status}`);
    }
    const partitions = status === TransactionStatus.EMPTY ? [] : value.transactionPartitions ?? [];
    const metadata: TransactionMetadata = {
      producerId: value.producerId,
      previousProducerId: value.previousProducerId,
      nextProducerId: value.nextProducerId,
      producerEpoch: value.producerEpoch,
      lastProducerEpoch: NO_PRODUCER_EPOCH,
      timeoutMs: value.transactionTimeoutMs,
      status: status as TransactionStatus,
      partitions: new Map(
        partitions.map(({ topic, partitionIds }) => [topic, new Set(partitionIds)]),
      ),
      startMs: value.transactionStartTimestampMs,
      lastUpdateMs: value.transactionLastUpdateTimestampMs,
      clientVersion: value.clientTransactionVersion,
    };
    return { transactionalId, metadata, valueVersion };
  },
};
