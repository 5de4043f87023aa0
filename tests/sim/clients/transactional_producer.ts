/**
 * A transactional producer as clients are built, at the level of requests: of transaction version 1,
 * which adds partitions to its transaction by requests of their own and keeps its epoch, or of version
 * 2, which has them added as it writes and gets a new epoch with each transaction (KIP-890).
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
import type { PartitionName, SimulatedTransaction, Written } from "./transaction_history.ts";
import { ATTEMPTS_MAX, RETRY_MS, type UnreliableClient } from "./unreliable_client.ts";
import { BrokenPromiseError, type World } from "../core/simulation.ts";

export type TransactionVersion = 1 | 2;

/** The producer was refused something for good: it may not be the owner of its id any more. */
export class RefusedError extends Error {
  override name = "RefusedError";

  constructor(readonly api: string, readonly errorName: string) {
    super(`${api}: ${errorName}`);
  }
}

/** Records for one partition, sent as one batch. */
export interface Batch {
  readonly partition: PartitionName;
  readonly records: readonly Written[];
  readonly sequence: number;
}

interface ProducerOptions {
  readonly transactionalId: string;
  readonly version: TransactionVersion;
  readonly timeoutMs: number;
}

/** Splits the name of a partition. */
export function partitionOf(name: PartitionName): { topic: string; index: number } {
  const dash = name.lastIndexOf("-");
  return { topic: name.slice(0, dash), index: Number(name.slice(dash + 1)) };
}

export class TransactionalProducer {
  producerId = -1;
  producerEpoch = -1;
  /** The sequence number of the next record, by partition. */
  private readonly sequences = new Map<PartitionName, number>();
  /** What the coordinator was told of the present transaction (version 1). */
  private readonly added = new Set<PartitionName>();

  constructor(
    private readonly world: World,
    private readonly client: UnreliableClient,
    private readonly options: ProducerOptions,
  ) {}

  /** Asks until the answer is none that says "later". Throws `RefusedError`. */
  private async ask<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (answer: Decoded<Message<S>>) => number,
  ): Promise<Decoded<Message<S>>> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const answer = await this.client.request(api, version, body);
      const code = codeOf(answer);
      if (code === ErrorCode.NONE) return answer;
      if (!isRetriable(code)) throw new RefusedError(api.name, errorName(code));
      await this.world.pause(RETRY_MS);
    }
    throw new BrokenPromiseError(`${api.name} was never answered with more than "later"`);
  }

  private get owner() {
    const { producerId, producerEpoch, options: { transactionalId } } = this;
    return { transactionalId, producerId, producerEpoch };
  }

  private become(producerId: number, producerEpoch: number): void {
    this.producerId = producerId;
    this.producerEpoch = producerEpoch;
    this.sequences.clear();
  }

  /** Takes the transactional id over; `asOwner` where it has it and only wants the next epoch (KIP-360). */
  async init(asOwner = false): Promise<void> {
    const { transactionalId, version, timeoutMs: transactionTimeoutMs } = this.options;
    const identity = asOwner ? this.owner : {};
    const { producerId, producerEpoch } = await this.ask(
      InitProducerId,
      version === 1 ? 4 : 5,
      { ...identity, transactionalId, transactionTimeoutMs },
      ({ errorCode }) => errorCode,
    );
    this.become(producerId, producerEpoch);
  }

  /** Makes a batch of new records, which is sent with `send`. */
  batch(transaction: SimulatedTransaction, partition: PartitionName, count: number): Batch {
    const records = Array.from({ length: count }, () => transaction.write(partition));
    const sequence = this.sequences.get(partition) ?? 0;
    this.sequences.set(partition, sequence + count);
    return { partition, records, sequence };
  }

  /**
   * Sends requests, each with batches of different partitions, one after the other without waiting for
   * answers; what is not taken is sent again. Throws `RefusedError`.
   */
  async send(requests: readonly (readonly Batch[])[]): Promise<void> {
    const { version } = this.options;
    if (version === 1) await this.addPartitions(requests.flat().map(({ partition }) => partition));
    const produceVersion = version === 1 ? this.world.between(9, 11) : 12;
    let left = requests;
    for (let attempt = 0; left.length > 0; attempt++) {
      if (attempt > 0) await this.world.pause(RETRY_MS);
      if (attempt === ATTEMPTS_MAX) {
        throw new BrokenPromiseError("Produce was never answered with success");
      }
      const answers = await this.client.requests(
        Produce,
        produceVersion,
        left.map((batches) => this.produceRequest(batches)),
      );
      const failed = new Set<PartitionName>();
      left = left.map((batches, i) =>
        batches.filter((batch) => {
          const { topic, index } = partitionOf(batch.partition);
          const answer = answers[i].responses.find(({ name }) => name === topic)!
            .partitionResponses.find((each) => each.index === index)!;
          return !this.isTaken(batch, answer, failed);
        })
      ).filter((batches) => batches.length > 0);
    }
  }

  /**
   * Sends requests and gives up at once, as after `delivery.timeout.ms`: the transaction has to be
   * aborted, and the producer to get another epoch.
   */
  async sendInVain(requests: readonly (readonly Batch[])[]): Promise<void> {
    const { version } = this.options;
    if (version === 1) await this.addPartitions(requests.flat().map(({ partition }) => partition));
    await this.client.forget(
      Produce,
      version === 1 ? 11 : 12,
      requests.map((batches) => this.produceRequest(batches)),
    );
  }

  /** Sends a record to a partition of which nobody knows whether it is there, or what it knows. */
  async sendAside(partition: PartitionName): Promise<void> {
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

  /** Whether a batch is in the log; `failed` are the partitions that lack one from before it. */
  private isTaken(
    { partition, records }: Batch,
    { errorCode, baseOffset }: { readonly errorCode: number; readonly baseOffset: number },
    failed: Set<PartitionName>,
  ): boolean {
    if (errorCode === ErrorCode.NONE) {
      records.forEach((record, i) => record.offset = baseOffset + i);
      return true;
    }
    // What follows a batch that was not taken is out of order.
    if (!isRetriable(errorCode) && !failed.has(partition)) {
      throw new RefusedError(Produce.name, errorName(errorCode));
    }
    failed.add(partition);
    return false;
  }

  private async addPartitions(partitions: readonly PartitionName[]): Promise<void> {
    const missing = [...new Set(partitions)].filter((partition) => !this.added.has(partition));
    if (missing.length === 0) return;
    const byTopic = Map.groupBy(missing.map(partitionOf), ({ topic }) => topic);
    const { transactionalId, producerId, producerEpoch } = this.owner;
    await this.ask(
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

  /** Commits an offset within the transaction. Throws `RefusedError`. */
  async commitOffset(groupId: string, topic: string, committedOffset: number): Promise<void> {
    const { version } = this.options;
    if (version === 1) {
      await this.ask(AddOffsetsToTxn, 3, { ...this.owner, groupId }, ({ errorCode }) => errorCode);
    }
    await this.ask(
      TxnOffsetCommit,
      version === 1 ? this.world.between(3, 4) : 5,
      {
        ...this.owner,
        groupId,
        topics: [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset }] }],
      },
      ({ topics: [{ partitions: [{ errorCode }] }] }) => errorCode,
    );
  }

  /** Ends the transaction. Throws `RefusedError`. */
  async end(committed: boolean): Promise<void> {
    const { version } = this.options;
    const { producerId, producerEpoch } = await this.ask(
      EndTxn,
      version === 1 ? 4 : 5,
      { ...this.owner, committed },
      ({ errorCode }) => errorCode,
    );
    this.added.clear();
    if (version === 2) this.become(producerId, producerEpoch);
  }
}
