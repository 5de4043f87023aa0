/**
 * A consume-transform-produce loop that copies one partition to another. It copies each record
 * exactly once, even if it is fenced, times out, or does not learn the outcome of a transaction.
 */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { EndTxn } from "../../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../../protocol/messages/28_txn_offset_commit.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import type { TopicPartition } from "../../../storage/topic_partition.ts";
import { batchOf } from "../../support/wire_records.ts";
import { Consumer } from "./consumer.ts";
import type { SimulatedClient } from "./simulated_client.ts";

const TRANSACTIONAL_ID = "copier";
const GROUP_ID = "copiers";
const TIMEOUT_MS = 1000;

/** The maximum number of records per transaction. */
const RECORDS_MAX = 100;

/** The maximum backoff before a copier starts over. */
const RESTART_BACKOFF_MS_MAX = 100;

/** The probability that a duplicate of a request arrives later, and its maximum delay. */
const DUPLICATE_PERCENT = 10;
const DUPLICATE_DELAY_MS_MAX = 300;

/** The copier must start over, because it was fenced or its transaction was aborted. */
class RejectedError extends Error {}

export class Copier {
  private owner = { transactionalId: TRANSACTIONAL_ID, producerId: -1, producerEpoch: -1 };
  private sequence = 0;
  /** The offset of the next record to copy. */
  private position = 0;
  private isDuplicatePending = false;

  constructor(
    private readonly client: SimulatedClient,
    /** Sends the delayed duplicates of requests. */
    private readonly duplicator: SimulatedClient,
    private readonly from: TopicPartition,
    private readonly to: TopicPartition,
    /** The copier crashes in the middle of the last of these transactions. */
    private transactionsLeft = Infinity,
  ) {}

  /** Copies until `isDone` returns true and no records remain. */
  async run(isDone: () => boolean): Promise<void> {
    const { client, client: { sim } } = this;
    for (;;) {
      try {
        await this.init();
        const consumer = new Consumer(client, this.from, true);
        consumer.position = this.position;
        while (
          this.transactionsLeft > 0 && (!isDone() || consumer.position < await consumer.endOffset())
        ) {
          if (!await consumer.read()) await client.backOff();
          while (consumer.records.length > 0 && this.transactionsLeft > 0) {
            await this.copy(consumer.records.splice(0, sim.between(1, RECORDS_MAX)));
            if (!isDone()) await client.think();
          }
        }
        return;
      } catch (error) {
        if (!(error instanceof RejectedError)) throw error;
        sim.log(`a copier starts over: ${error.message}`);
        sim.count("copier started over");
        await sim.sleep(sim.between(1, RESTART_BACKOFF_MS_MAX));
      }
    }
  }

  /** Retries a request while it fails with a retriable error. Throws `RejectedError`. */
  private async request<Q extends Fields, S extends Fields>(
    findNode: () => Promise<number>,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (response: Decoded<Message<S>>) => number,
  ): Promise<Decoded<Message<S>>> {
    for (;;) {
      const node = await findNode();
      const [response] = await this.client.send(node, api, version, [body]);
      const code = response === null ? ErrorCode.REQUEST_TIMED_OUT : codeOf(response);
      if (response !== null && code === ErrorCode.NONE) {
        if (api.key !== InitProducerId.key) this.duplicateLater(node, api, version, body);
        return response;
      }
      if (!isRetriable(code)) throw new RejectedError(`${api.name}: ${errorName(code)}`);
      this.client.invalidateLeader(this.to);
      this.client.invalidateCoordinators();
      await this.client.backOff();
    }
  }

  /**
   * Sometimes sends a request again later, as if an earlier attempt had been delayed in the
   * network. It may arrive during the next transaction.
   */
  private duplicateLater<Q extends Fields, S extends Fields>(
    node: number,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): void {
    const { duplicator, duplicator: { sim } } = this;
    if (this.isDuplicatePending || !sim.chance(DUPLICATE_PERCENT)) return;
    this.isDuplicatePending = true;
    sim.watch((async () => {
      await sim.sleep(sim.between(1, DUPLICATE_DELAY_MS_MAX));
      await duplicator.send(node, api, version, [body]);
      sim.count("delayed duplicate request");
      this.isDuplicatePending = false;
    })());
  }

  private readonly transactionCoordinator = () => this.client.coordinatorOf(1, TRANSACTIONAL_ID);
  private readonly groupCoordinator = () => this.client.coordinatorOf(0, GROUP_ID);

  private setProducer(producerId: number, producerEpoch: number): void {
    this.owner = { transactionalId: TRANSACTIONAL_ID, producerId, producerEpoch };
    this.sequence = 0;
  }

  /** Fences the previous owner of the transactional ID, and fetches the committed offset. */
  private async init(): Promise<void> {
    const { topic: name, partition } = this.from;
    const { producerId, producerEpoch } = await this.request(
      this.transactionCoordinator,
      InitProducerId,
      5,
      { transactionalId: TRANSACTIONAL_ID, transactionTimeoutMs: TIMEOUT_MS },
      ({ errorCode }) => errorCode,
    );
    this.setProducer(producerId, producerEpoch);
    const { groups: [{ topics: [{ partitions: [{ committedOffset }] }] }] } = await this.request(
      this.groupCoordinator,
      OffsetFetch,
      8,
      {
        groups: [{ groupId: GROUP_ID, topics: [{ name, partitionIndexes: [partition] }] }],
        requireStable: true,
      },
      ({ groups: [{ errorCode, topics }] }) => errorCode || topics[0].partitions[0].errorCode,
    );
    this.position = Math.max(0, committedOffset);
    this.client.sim.log(`copier ${producerId}/${producerEpoch} resumes at offset ${this.position}`);
  }

  /** Runs one transaction. */
  private async copy(
    records: readonly { readonly offset: number; readonly value: string }[],
  ): Promise<void> {
    const { client: { sim }, from, owner } = this;
    const commits = sim.chance(90);
    await this.write(records.map(({ value }) => value));
    if (--this.transactionsLeft <= 0) return;
    if (sim.chance(3)) await sim.sleep(sim.between(1, 2 * TIMEOUT_MS));
    const committedOffset = records.at(-1)!.offset + 1;
    await this.request(
      this.groupCoordinator,
      TxnOffsetCommit,
      5,
      {
        ...owner,
        groupId: GROUP_ID,
        topics: [{
          name: from.topic,
          partitions: [{ partitionIndex: from.partition, committedOffset }],
        }],
      },
      ({ topics: [{ partitions: [{ errorCode }] }] }) => errorCode,
    );
    const { producerId, producerEpoch } = await this.request(
      this.transactionCoordinator,
      EndTxn,
      5,
      { ...owner, committed: commits },
      ({ errorCode }) => errorCode,
    );
    this.setProducer(producerId, producerEpoch);
    sim.count(commits ? "transaction committed" : "transaction aborted");
    if (!commits) throw new RejectedError("the copier aborted its transaction");
    this.position = committedOffset;
  }

  private async write(values: readonly string[]): Promise<void> {
    const { to: { topic, partition }, owner, sequence } = this;
    this.sequence += values.length;
    const records = batchOf(values, {
      ...owner,
      baseSequence: sequence,
      transactional: true,
    });
    await this.request(
      async () => (await this.client.leaderOf(this.to)).node,
      Produce,
      12,
      {
        transactionalId: TRANSACTIONAL_ID,
        acks: -1,
        timeoutMs: 500,
        topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
      },
      ({ responses: [{ partitionResponses: [{ errorCode }] }] }) => errorCode,
    );
  }
}
