/** The requests of one producer process. Like the Java client, it retries across broker failures. */
import { ErrorCode, errorName, isRetriable } from "../../../../protocol/errors.ts";
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { AddPartitionsToTxn } from "../../../../protocol/messages/24_add_partitions_to_txn.ts";
import { AddOffsetsToTxn } from "../../../../protocol/messages/25_add_offsets_to_txn.ts";
import { EndTxn } from "../../../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../../../protocol/messages/28_txn_offset_commit.ts";
import { buildBatch } from "../../../../protocol/records/builder.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../../protocol/schema/schema.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../../config/internal_topics.ts";
import type { SimulatedClient } from "../../clients/simulated_client.ts";
import { RejectedError, type TransactionVersion } from "../../clients/transactional_producer.ts";
import type { Interval, Write } from "./model.ts";
import { labelOf } from "./reader.ts";
import { EVENTS, OFFSETS, TRANSACTION_TIMEOUT_MS } from "./variant.ts";

const PRODUCE_TIMEOUT_MS = 500;

export class SessionKilledError extends Error {
  override name = "SessionKilledError";
}

/** The methods throw `RejectedError` or `SessionKilledError`. */
export class Session {
  producerId = -1;
  producerEpoch = -1;
  isKilled = false;
  /** The latest response, which explains a stall. */
  status = "no response";
  private readonly sequences = new Map<string, number>();
  private readonly added = new Set<string>();

  /** @param version Null for an idempotent producer without transactions. */
  constructor(
    private readonly client: SimulatedClient,
    private readonly name: string,
    private readonly version: TransactionVersion | null,
  ) {}

  private get owner() {
    const { name: transactionalId, producerId, producerEpoch } = this;
    return { transactionalId, producerId, producerEpoch };
  }

  /** Sends to the leader of a topic, which for an internal topic is the coordinator. */
  private async request<Q extends Fields, S extends Fields>(
    topic: string,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (response: Decoded<Message<S>>) => number,
  ): Promise<[Interval, Decoded<Message<S>>]> {
    const { client, client: { sim } } = this;
    for (;;) {
      const { node } = await client.leaderOf({ topic, partition: 0 });
      if (this.isKilled) throw new SessionKilledError();
      const fromMs = sim.nowMs;
      const [response] = await client.send(node, api, version, [body]);
      const code = response === null ? ErrorCode.NETWORK_EXCEPTION : codeOf(response);
      this.status = `${api.name} for ${topic}: ${errorName(code)}`;
      if (code === ErrorCode.NONE) return [{ fromMs, toMs: sim.nowMs }, response!];
      if (!isRetriable(code)) throw new RejectedError(api.name, errorName(code));
      client.invalidateLeader({ topic, partition: 0 });
      await client.backOff();
    }
  }

  private adopt(identity: { producerId: number; producerEpoch: number }): void {
    this.producerId = identity.producerId;
    this.producerEpoch = identity.producerEpoch;
    this.sequences.clear();
    this.added.clear();
  }

  /** Acquires a producer ID. A later call bumps the epoch (KIP-360). */
  async init(): Promise<Interval> {
    const owner = this.version === null ? { transactionalId: null } : this.owner;
    const [interval, response] = await this.request(
      TRANSACTION_STATE_TOPIC,
      InitProducerId,
      this.version === 2 ? 5 : 4,
      { ...owner, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS },
      ({ errorCode }) => errorCode,
    );
    this.adopt(response);
    return interval;
  }

  send(write: Write): Promise<void> {
    return write.topic === OFFSETS ? this.commitOffset(write) : this.produce(write);
  }

  private async produce(write: Write): Promise<void> {
    const { topic, key, isTombstone } = write;
    const { version, producerId, producerEpoch } = this;
    if (version === 1 && !this.added.has(topic)) await this.addPartition(topic);
    const baseSequence = this.sequences.get(topic) ?? 0;
    this.sequences.set(topic, baseSequence + 1);
    const timestamp = this.client.sim.clock.now();
    const records = buildBatch(
      [{ asciiKey: key, asciiValue: isTombstone ? undefined : labelOf(write), timestamp }],
      { producerId, producerEpoch, baseSequence, transactional: version !== null },
    );
    const [interval, { responses }] = await this.request(topic, Produce, version === 2 ? 12 : 11, {
      transactionalId: version === null ? null : this.name,
      acks: -1,
      timeoutMs: PRODUCE_TIMEOUT_MS,
      topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
    }, ({ responses }) => responses[0].partitionResponses[0].errorCode);
    write.acknowledgment = interval;
    write.offset = responses[0].partitionResponses[0].baseOffset;
  }

  private async addPartition(name: string): Promise<void> {
    await this.request(TRANSACTION_STATE_TOPIC, AddPartitionsToTxn, 3, {
      v3AndBelowTransactionalId: this.name,
      v3AndBelowProducerId: this.producerId,
      v3AndBelowProducerEpoch: this.producerEpoch,
      v3AndBelowTopics: [{ name, partitions: [0] }],
    }, (response) => response.resultsByTopicV3AndBelow[0].resultsByPartition[0].partitionErrorCode);
    this.added.add(name);
  }

  private async commitOffset(write: Write): Promise<void> {
    const group = { ...this.owner, groupId: write.key };
    if (this.version === 1) {
      await this.request(TRANSACTION_STATE_TOPIC, AddOffsetsToTxn, 3, group, (it) => it.errorCode);
    }
    const partitions = [{ committedOffset: write.id, committedMetadata: labelOf(write) }];
    [write.acknowledgment] = await this.request(
      OFFSETS,
      TxnOffsetCommit,
      this.version === 2 ? 5 : 4,
      { ...group, topics: [{ name: EVENTS, partitions }] },
      ({ topics }) => topics[0].partitions[0].errorCode,
    );
  }

  async end(committed: boolean): Promise<Interval> {
    const [interval, response] = await this.request(
      TRANSACTION_STATE_TOPIC,
      EndTxn,
      this.version === 2 ? 5 : 4,
      { ...this.owner, committed },
      ({ errorCode }) => errorCode,
    );
    this.added.clear();
    if (this.version === 2) this.adopt(response);
    return interval;
  }
}
