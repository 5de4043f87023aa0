/**
 * A transactional producer at the protocol level. With transaction version 1, it adds partitions
 * explicitly and keeps its epoch. With version 2, Produce adds them and each transaction bumps the
 * epoch (KIP-890).
 */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { AddPartitionsToTxn } from "../../../protocol/messages/24_add_partitions_to_txn.ts";
import { AddOffsetsToTxn } from "../../../protocol/messages/25_add_offsets_to_txn.ts";
import { EndTxn } from "../../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../../protocol/messages/28_txn_offset_commit.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { batchOf } from "../../support/wire_records.ts";
import type { PartitionName, SimulatedTransaction, WrittenRecord } from "./transaction_history.ts";
import { ATTEMPTS_MAX, RETRY_MS, type UnreliableClient } from "./unreliable_client.ts";
import { InvariantViolationError, type Simulation } from "../core/simulation.ts";

export type TransactionVersion = 1 | 2;

/** A request failed with a non-retriable error, usually because the producer was fenced. */
export class RejectedError extends Error {
  override name = "RejectedError";

  constructor(readonly api: string, readonly errorName: string) {
    super(`${api}: ${errorName}`);
  }
}

/** Records for one partition, sent as one batch. */
export interface Batch {
  readonly partition: PartitionName;
  readonly records: readonly WrittenRecord[];
  readonly sequence: number;
}

interface ProducerOptions {
  readonly transactionalId: string;
  readonly version: TransactionVersion;
  readonly timeoutMs: number;
}

export function partitionOf(name: PartitionName): { topic: string; index: number } {
  const dash = name.lastIndexOf("-");
  return { topic: name.slice(0, dash), index: Number(name.slice(dash + 1)) };
}

export class TransactionalProducer {
  producerId = -1;
  producerEpoch = -1;
  /** The sequence number of the next record, by partition. */
  private readonly sequences = new Map<PartitionName, number>();
  /** The partitions that were added to the current transaction (version 1 only). */
  private readonly added = new Set<PartitionName>();

  constructor(
    private readonly sim: Simulation,
    private readonly client: UnreliableClient,
    private readonly options: ProducerOptions,
  ) {}

  /** Retries a request while it fails with a retriable error. Throws `RejectedError`. */
  private async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (response: Decoded<Message<S>>) => number,
  ): Promise<Decoded<Message<S>>> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const response = await this.client.request(api, version, body);
      const code = codeOf(response);
      if (code === ErrorCode.NONE) return response;
      if (!isRetriable(code)) throw new RejectedError(api.name, errorName(code));
      await this.sim.sleep(RETRY_MS);
    }
    throw new InvariantViolationError(`${api.name} still fails with a retriable error`);
  }

  private get owner() {
    const { producerId, producerEpoch, options: { transactionalId } } = this;
    return { transactionalId, producerId, producerEpoch };
  }

  private setProducer(producerId: number, producerEpoch: number): void {
    this.producerId = producerId;
    this.producerEpoch = producerEpoch;
    this.sequences.clear();
  }

  /** Acquires the transactional ID. With `asOwner`, it only bumps its own epoch (KIP-360). */
  async init(asOwner = false): Promise<void> {
    const { transactionalId, version, timeoutMs: transactionTimeoutMs } = this.options;
    const identity = asOwner ? this.owner : {};
    const { producerId, producerEpoch } = await this.request(
      InitProducerId,
      version === 1 ? 4 : 5,
      { ...identity, transactionalId, transactionTimeoutMs },
      ({ errorCode }) => errorCode,
    );
    this.setProducer(producerId, producerEpoch);
  }

  /** Creates a batch of new records for `send()`. */
  batch(transaction: SimulatedTransaction, partition: PartitionName, count: number): Batch {
    const records = Array.from({ length: count }, () => transaction.write(partition));
    const sequence = this.sequences.get(partition) ?? 0;
    this.sequences.set(partition, sequence + count);
    return { partition, records, sequence };
  }

  /**
   * Pipelines Produce requests, each with batches for distinct partitions, and retries the failed
   * batches. Throws `RejectedError`.
   */
  async send(requests: readonly (readonly Batch[])[]): Promise<void> {
    const { version } = this.options;
    if (version === 1) await this.addPartitions(requests.flat().map(({ partition }) => partition));
    const produceVersion = version === 1 ? this.sim.between(9, 11) : 12;
    let pending = requests;
    for (let attempt = 0; pending.length > 0; attempt++) {
      if (attempt > 0) await this.sim.sleep(RETRY_MS);
      if (attempt === ATTEMPTS_MAX) {
        throw new InvariantViolationError("Produce still fails with a retriable error");
      }
      const responses = await this.client.pipeline(
        Produce,
        produceVersion,
        pending.map((batches) => this.produceRequest(batches)),
      );
      const failed = new Set<PartitionName>();
      pending = pending.map((batches, i) =>
        batches.filter((batch) => {
          const { topic, index } = partitionOf(batch.partition);
          const response = responses[i].responses.find(({ name }) => name === topic)!
            .partitionResponses.find((each) => each.index === index)!;
          return !this.isAppended(batch, response, failed);
        })
      ).filter((batches) => batches.length > 0);
    }
  }

  /**
   * Sends requests and ignores their outcome, as if `delivery.timeout.ms` had expired. The producer
   * must then abort the transaction and bump its epoch.
   */
  async sendAndAbandon(requests: readonly (readonly Batch[])[]): Promise<void> {
    const { version } = this.options;
    if (version === 1) await this.addPartitions(requests.flat().map(({ partition }) => partition));
    await this.client.sendAndDisconnect(
      Produce,
      version === 1 ? 11 : 12,
      requests.map((batches) => this.produceRequest(batches)),
    );
  }

  /** Sends a record to a partition that may have been deleted or recreated, and ignores errors. */
  async sendUnchecked(partition: PartitionName): Promise<void> {
    const { version } = this.options;
    if (version === 1) await this.addPartitions([partition]);
    const batch = { partition, records: [{ value: "", offset: null }], sequence: 0 };
    await this.client.request(Produce, version === 1 ? 11 : 12, this.produceRequest([batch]));
  }

  private produceRequest(batches: readonly Batch[]) {
    const { producerId, producerEpoch, transactionalId } = this.owner;
    const byTopic = Map.groupBy(batches, ({ partition }) => partitionOf(partition).topic);
    return {
      transactionalId,
      acks: -1,
      timeoutMs: 10_000,
      topicData: Array.from(byTopic, ([name, batches]) => ({
        name,
        partitionData: batches.map(({ partition, records, sequence }) => ({
          index: partitionOf(partition).index,
          records: batchOf(records.map(({ value }) => value), {
            producerId,
            producerEpoch,
            baseSequence: sequence,
            transactional: true,
          }),
        })),
      })),
    };
  }

  /**
   * Returns whether a batch was appended. `failed` has the partitions with an earlier failed batch.
   */
  private isAppended(
    { partition, records }: Batch,
    { errorCode, baseOffset }: { readonly errorCode: number; readonly baseOffset: number },
    failed: Set<PartitionName>,
  ): boolean {
    if (errorCode === ErrorCode.NONE) {
      records.forEach((record, i) => record.offset = baseOffset + i);
      return true;
    }
    // The batches after a failed one are expected to be out of order.
    if (!isRetriable(errorCode) && !failed.has(partition)) {
      throw new RejectedError(Produce.name, errorName(errorCode));
    }
    failed.add(partition);
    return false;
  }

  private async addPartitions(partitions: readonly PartitionName[]): Promise<void> {
    const missing = [...new Set(partitions)].filter((partition) => !this.added.has(partition));
    if (missing.length === 0) return;
    const byTopic = Map.groupBy(missing.map(partitionOf), ({ topic }) => topic);
    const { transactionalId, producerId, producerEpoch } = this.owner;
    await this.request(
      AddPartitionsToTxn,
      3,
      {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: Array.from(byTopic, ([name, partitions]) => ({
          name,
          partitions: partitions.map(({ index }) => index),
        })),
      },
      ({ resultsByTopicV3AndBelow: [{ resultsByPartition: [{ partitionErrorCode }] }] }) =>
        partitionErrorCode,
    );
    for (const partition of missing) this.added.add(partition);
  }

  /** Commits an offset in the transaction. Throws `RejectedError`. */
  async commitOffset(groupId: string, topic: string, committedOffset: number): Promise<void> {
    const { version } = this.options;
    if (version === 1) {
      await this.request(
        AddOffsetsToTxn,
        3,
        { ...this.owner, groupId },
        ({ errorCode }) => errorCode,
      );
    }
    await this.request(
      TxnOffsetCommit,
      version === 1 ? this.sim.between(3, 4) : 5,
      {
        ...this.owner,
        groupId,
        topics: [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset }] }],
      },
      ({ topics: [{ partitions: [{ errorCode }] }] }) => errorCode,
    );
  }

  /** Commits or aborts the transaction. Throws `RejectedError`. */
  async end(committed: boolean): Promise<void> {
    const { version } = this.options;
    const { producerId, producerEpoch } = await this.request(
      EndTxn,
      version === 1 ? 4 : 5,
      { ...this.owner, committed },
      ({ errorCode }) => errorCode,
    );
    this.added.clear();
    if (version === 2) this.setProducer(producerId, producerEpoch);
  }
}
