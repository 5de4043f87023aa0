/**
 * Asking the coordinator of a transaction, wherever it is, before the first records are written to a
 * partition: whether the partition belongs to the transaction, or to have it added (KIP-890).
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
import { type Asked, GatheredRequests } from "./gathered_requests.ts";

/** What a client's version lets the broker do. */
export type TransactionSupport =
  /** Nothing: partitions are added by requests of their own. */
  | "verify"
  /** The same, and the client knows TRANSACTION_ABORTABLE (KIP-1050). */
  | "verifyAbortable"
  /** Partitions are added as they are written to: transaction version 2. */
  | "add";

/** Whether the client's epoch grows with every transaction. */
export function bumpsEpoch(support: TransactionSupport): boolean {
  return support === "add";
}

/** The error code for a partition: NONE where it may be written to. */
export type PartitionCodes = (topic: string, partition: number) => number;

export interface AddPartitionsToTxnManagerOptions {
  readonly nodeId: number;
  readonly image: () => MetadataImage;
  readonly brokers: Pick<PeerConnections, "ask">;
  /** The coordinator of the transactions that this node has. */
  readonly transactions: TransactionCoordinator;
  /** Runs something in a later turn of the event loop. */
  readonly defer: (run: () => void) => void;
  readonly logger: LogOutput;
}

/** What another broker is asked of a transaction; the key is its transactional id. */
interface RemoteQuestion extends Asked {
  readonly transaction: AddPartitionsToTxnRequest["transactions"][number];
  readonly done: (codes: PartitionCodes) => void;
}

export class AddPartitionsToTxnManager {
  private readonly requests: GatheredRequests<RemoteQuestion>;

  constructor(private readonly options: AddPartitionsToTxnManagerOptions) {
    this.requests = new GatheredRequests({
      ...options,
      send: (brokerId, questions) => this.send(brokerId, questions),
      onFailed: ({ done }) => done(() => ErrorCode.NETWORK_EXCEPTION),
    });
  }

  /** Fulfils with what each of the partitions may be told, in errors that clients know. */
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
      ? await this.askHere(transactionalId, producer, partitions, support)
      : await this.askThere(coordinator, transactionalId, producer, partitions, support);
    return (topic, partition) => toldAs(codes(topic, partition), support);
  }

  /** The leader of the partition that an id lives in, or -1. */
  private coordinatorOf(transactionalId: string): number {
    const { transactions, image } = this.options;
    const partition = transactions.partitionOf(transactionalId);
    if (partition === undefined) return -1;
    return partitionOf(image(), TRANSACTION_STATE_TOPIC, partition)?.leader ?? -1;
  }

  private async askHere(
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
      const known = await transactions.verifyPartitions(transactionalId, producer);
      return (topic, partition) =>
        known.get(topic)?.has(partition) === true
          ? ErrorCode.NONE
          : ErrorCode.TRANSACTION_ABORTABLE;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return () => error.code;
    }
  }

  private askThere(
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

  private async send(brokerId: number, questions: readonly RemoteQuestion[]): Promise<void> {
    const answer = await this.options.brokers.ask(brokerId, AddPartitionsToTxn, {
      transactions: questions.map(({ transaction }) => transaction),
    });
    const byId = new Map(
      answer.resultsByTransaction.map((result) => [result.transactionalId, result.topicResults]),
    );
    for (const { key, done } of questions) {
      const codes = new Map(
        byId.get(`${key}`)?.map(({ name, resultsByPartition }) => [
          name,
          new Map(resultsByPartition.map((of) => [of.partitionIndex, of.partitionErrorCode])),
        ]),
      );
      const otherwise = answer.errorCode || ErrorCode.UNKNOWN_SERVER_ERROR;
      done((topic, partition) => codes.get(topic)?.get(partition) ?? otherwise);
    }
  }
}

/** Producers know these errors by other names. */
function toldAs(code: number, support: TransactionSupport): number {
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
