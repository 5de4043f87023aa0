/**
 * Before a transaction's first write to a partition, contacts the transaction coordinator, local or
 * remote, to verify that the partition is in the transaction or to add it (KIP-890).
 */
import { type MetadataImage, partitionOf } from "../../cluster/image/metadata_image.ts";
import type { ProducerIdAndEpoch } from "../../coordinator/runtime/shard.ts";
import {
  TRANSACTION_STATE_TOPIC,
  type TransactionCoordinator,
} from "../../coordinator/transaction/transaction_coordinator.ts";
import {
  countPartitions,
  EPOCH_BUMP_VERSION,
  type TopicPartitions,
} from "../../coordinator/transaction/transaction_metadata.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import {
  AddPartitionsToTxn,
  type AddPartitionsToTxnRequest,
} from "../../protocol/messages/24_add_partitions_to_txn.ts";
import { type BatchEntry, RequestBatcher } from "./request_batcher.ts";

/** The transaction features that a client's request version supports. */
export type TransactionSupport =
  /** The client adds partitions itself with AddPartitionsToTxn, so the broker only verifies. */
  | "verify"
  /** Like `verify`, and the client understands TRANSACTION_ABORTABLE (KIP-1050). */
  | "verifyAbortable"
  /** The broker adds partitions on their first write (transaction version 2). */
  | "add";

/** Whether the producer epoch is bumped with every transaction. */
export function bumpsEpoch(support: TransactionSupport): boolean {
  return support === "add";
}

/** Returns a partition's error code, which is NONE if the write may proceed. */
export type PartitionCodes = (topic: string, partition: number) => number;

export interface AddPartitionsToTxnManagerOptions {
  readonly nodeId: number;
  readonly image: () => MetadataImage;
  readonly brokers: Pick<PeerConnections, "request">;
  /** This broker's transaction coordinator. */
  readonly transactions: TransactionCoordinator;
  /** Runs a callback in a later event loop iteration. */
  readonly defer: (run: () => void) => void;
  readonly logger: LogOutput;
}

/** A queued request to a remote coordinator, keyed by transactional ID. */
interface RemoteTransaction extends BatchEntry {
  readonly transaction: AddPartitionsToTxnRequest["transactions"][number];
  readonly done: (codes: PartitionCodes) => void;
}

export class AddPartitionsToTxnManager {
  private readonly requests: RequestBatcher<RemoteTransaction>;

  constructor(private readonly options: AddPartitionsToTxnManagerOptions) {
    this.requests = new RequestBatcher({
      ...options,
      send: (brokerId, entries) => this.send(brokerId, entries),
      onFailed: ({ done }) => done(() => ErrorCode.NETWORK_EXCEPTION),
    });
  }

  /** Resolves with each partition's result, mapped to error codes that the client understands. */
  async addOrVerify(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
    partitions: TopicPartitions,
    support: TransactionSupport,
  ): Promise<PartitionCodes> {
    if (transactionalId === "") return () => ErrorCode.INVALID_REQUEST;
    const coordinator = this.coordinatorOf(transactionalId);
    if (coordinator < 0) return () => ErrorCode.COORDINATOR_NOT_AVAILABLE;
    const codes = coordinator === this.options.nodeId
      ? await this.addOrVerifyLocally(transactionalId, producer, partitions, support)
      : await this.addOrVerifyRemotely(coordinator, transactionalId, producer, partitions, support);
    return (topic, partition) => toProducerError(codes(topic, partition), support);
  }

  /** Returns the leader of the transactional ID's state partition, or -1. */
  private coordinatorOf(transactionalId: string): number {
    const { transactions, image } = this.options;
    const partition = transactions.partitionOf(transactionalId);
    if (partition === undefined) return -1;
    return partitionOf(image(), TRANSACTION_STATE_TOPIC, partition)?.leader ?? -1;
  }

  private async addOrVerifyLocally(
    transactionalId: string,
    producer: ProducerIdAndEpoch,
    partitions: TopicPartitions,
    support: TransactionSupport,
  ): Promise<PartitionCodes> {
    const { transactions } = this.options;
    try {
      if (support === "add") {
        await transactions.addPartitions(transactionalId, producer, partitions, EPOCH_BUMP_VERSION);
        return () => ErrorCode.NONE;
      }
      const added = await transactions.verifyPartitions(transactionalId, producer);
      return (topic, partition) =>
        added.get(topic)?.has(partition) === true
          ? ErrorCode.NONE
          : ErrorCode.TRANSACTION_ABORTABLE;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return () => error.code;
    }
  }

  private addOrVerifyRemotely(
    coordinator: number,
    transactionalId: string,
    { producerId, producerEpoch }: ProducerIdAndEpoch,
    partitions: TopicPartitions,
    support: TransactionSupport,
  ): Promise<PartitionCodes> {
    const transaction = {
      transactionalId,
      producerId,
      producerEpoch,
      verifyOnly: support !== "add",
      topics: Array.from(partitions, ([name, ids]) => ({ name, partitions: [...ids] })),
    };
    const size = countPartitions(partitions);
    return new Promise((done) =>
      this.requests.add(coordinator, { key: transactionalId, size, transaction, done })
    );
  }

  private async send(brokerId: number, entries: readonly RemoteTransaction[]): Promise<void> {
    const response = await this.options.brokers.request(brokerId, AddPartitionsToTxn, {
      transactions: entries.map(({ transaction }) => transaction),
    });
    const byId = new Map(
      response.resultsByTransaction.map((result) => [result.transactionalId, result.topicResults]),
    );
    for (const { key, done } of entries) {
      const codes = new Map(
        byId.get(`${key}`)?.map(({ name, resultsByPartition }) => [
          name,
          new Map(
            resultsByPartition.map((result) => [result.partitionIndex, result.partitionErrorCode]),
          ),
        ]),
      );
      const fallbackCode = response.errorCode || ErrorCode.UNKNOWN_SERVER_ERROR;
      done((topic, partition) => codes.get(topic)?.get(partition) ?? fallbackCode);
    }
  }
}

/** Maps a coordinator error to the code that producers expect. */
function toProducerError(code: number, support: TransactionSupport): number {
  switch (code) {
    case ErrorCode.PRODUCER_FENCED:
      return ErrorCode.INVALID_PRODUCER_EPOCH;
    case ErrorCode.TRANSACTION_ABORTABLE:
      return support === "verify" ? ErrorCode.INVALID_TXN_STATE : code;
    case ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
      return ErrorCode.INVALID_TXN_STATE;
    default:
      return code;
  }
}
