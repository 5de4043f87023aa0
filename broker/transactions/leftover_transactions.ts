/**
 * Keeps a new transaction apart from what an earlier one has left in a partition (ADR 63). After a
 * power failure, a partition and a coordinator may each have lost other records of one producer.
 */
import type { Partition } from "../../cluster/replicas/partition.ts";
import type { ProducerIdAndEpoch } from "../../coordinator/runtime/shard.ts";
import type { WriteMarker } from "../../coordinator/transaction/transaction_markers.ts";
import {
  partitionsByTopic,
  type TopicPartitions,
} from "../../coordinator/transaction/transaction_metadata.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { ProducerFields } from "../../storage/producer/producer_checks.ts";
import type {
  AddPartitionsToTxnManager,
  TransactionSupport,
} from "./add_partitions_to_txn_manager.ts";
import type { TransactionMonitor } from "./transaction_monitor.ts";

export interface LeftoverTransactionsOptions {
  readonly txnPartitions: Pick<AddPartitionsToTxnManager, "addOrVerify">;
  readonly writeMarker: WriteMarker;
  readonly monitor: Pick<TransactionMonitor, "onAbandoned">;
}

/** A batch that a producer is about to append. */
export interface TransactionalWrite {
  readonly partition: Partition;
  readonly batch: ProducerFields;
}

function addressesOf(partitions: readonly Partition[]): TopicPartitions {
  return partitionsByTopic(partitions.map(({ topic, index }) => ({ topic, partition: index })));
}

function isBehind({ partition, batch }: TransactionalWrite): boolean {
  const entry = partition.log.producerState.entries.get(batch.producerId);
  return entry !== undefined && entry.epoch > batch.producerEpoch;
}

export class LeftoverTransactions {
  constructor(private readonly options: LeftoverTransactionsOptions) {}

  /**
   * Whether the batch continues an epoch whose transaction the coordinator may have lost. No marker
   * would commit it, and if the epoch was assigned twice, it could be dropped as a duplicate.
   */
  mayReuseEpoch({ partition, batch }: TransactionalWrite): boolean {
    const entry = partition.log.producerState.entries.get(batch.producerId);
    if (entry?.epoch !== batch.producerEpoch || !partition.isLeader) return false;
    return partition.isInherited(entry.batches.at(-1)?.lastOffset ?? Infinity) &&
      (entry.currentTxnFirstOffset >= 0 || batch.baseSequence === 0);
  }

  /** Returns the error codes of the writes that continue a transaction that the coordinator has lost. */
  async checkEpochs<W extends TransactionalWrite>(
    transactionalId: string,
    writes: readonly W[],
    support: TransactionSupport,
  ): Promise<Map<W, number>> {
    const request = (some: readonly W[], mode: TransactionSupport) => {
      const { producerId, producerEpoch } = some[0].batch;
      const partitions = addressesOf(some.map(({ partition }) => partition));
      const { txnPartitions } = this.options;
      return txnPartitions.addOrVerify(
        transactionalId,
        { producerId, producerEpoch },
        partitions,
        mode,
      );
    };
    // These writes fail anyway. If the coordinator accepts their epoch, its markers will reveal its loss.
    const behind = support === "add" ? writes.filter(isBehind) : [];
    if (behind.length > 0) await request(behind, "add");
    const errors = new Map<W, number>();
    const suspects = writes.filter((write) => this.mayReuseEpoch(write));
    if (suspects.length === 0) return errors;
    const codes = await request(suspects, support === "add" ? "verifyAbortable" : support);
    for (const write of suspects) {
      const code = codes(write.partition.topic, write.partition.index);
      if (code !== ErrorCode.NONE) errors.set(write, code);
    }
    return errors;
  }

  /**
   * Starts to abort the producer's open transaction of an earlier epoch, and returns whether it has
   * one. The coordinator must have confirmed the new epoch, which proves that no marker is on its way.
   */
  abortEarlier(partition: Partition, { producerId, producerEpoch }: ProducerIdAndEpoch): boolean {
    const entry = partition.log.producerState.entries.get(producerId);
    if (!entry || entry.currentTxnFirstOffset < 0 || entry.epoch >= producerEpoch) return false;
    const { writeMarker, monitor } = this.options;
    const report = monitor.onAbandoned(partition, producerId);
    // If this fails, the producer's retry repeats it.
    void writeMarker({
      producerId,
      producerEpoch: entry.epoch,
      committed: false,
      coordinatorEpoch: entry.coordinatorEpoch,
      transactionVersion: 0,
      partitions: addressesOf([partition]),
    }).then(report);
    return true;
  }
}
