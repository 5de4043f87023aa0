/**
 * An idempotent or transactional producer that tolerates every error, because its cluster may be read-only or
 * may have lost its state. It never resends a batch: after an error, it continues with a new ID or epoch.
 */
import { ErrorCode } from "../../../../protocol/errors.ts";
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { AddPartitionsToTxn } from "../../../../protocol/messages/24_add_partitions_to_txn.ts";
import { EndTxn } from "../../../../protocol/messages/26_end_txn.ts";
import { buildBatch, type RecordInput } from "../../../../protocol/records/builder.ts";
import type { TopicPartition } from "../../../../storage/topic_partition.ts";
import type { SimulatedClient } from "../../clients/simulated_client.ts";
import type { Site } from "./site.ts";

/** The range of keys moves, so that a missed tombstone is not hidden by a later record. */
const KEY_STEP_MS = 1000;
const KEYS = 3;
const BATCH_RECORDS_MAX = 3;
const TOMBSTONE_PERCENT = 30;
const COMMIT_PERCENT = 65;
const TRANSACTION_KEY_TYPE = 1;
const TRANSACTION_TIMEOUT_MS = 5000;
const PRODUCE_TIMEOUT_MS = 500;

const encoder = new TextEncoder();

export interface Acknowledgment extends TopicPartition {
  readonly offset: number;
  readonly value: string | null;
}

export interface WriterOptions {
  readonly name: string;
  readonly topics: readonly string[];
  /** Null for a producer without transactions. */
  readonly transactionVersion: 1 | 2 | null;
  readonly batchRecordsMax?: number;
  readonly onAcknowledged: (record: Acknowledgment) => void;
}

export class Writer {
  private readonly client: SimulatedClient;
  private readonly transactionalId: string | null;
  private identity: { producerId: number; producerEpoch: number } | null = null;
  private readonly sequences = new Map<string, number>();
  private records = 0;

  constructor(private readonly site: Site, private readonly options: WriterOptions) {
    this.client = site.createClient(site.sim.pick([200, 600]));
    this.transactionalId = options.transactionVersion === null ? null : options.name;
  }

  /** Leaves no transaction open when it returns. */
  async run(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      await this.write();
      await this.client.think();
    }
    await this.init();
  }

  /** Writes one batch or one transaction. Returns whether it succeeded. */
  async write(partitions = this.site.partitionsOf(this.options.topics)): Promise<boolean> {
    if (partitions.length === 0) return false;
    await this.init();
    const isWritten = this.transactionalId === null
      ? await this.produce(this.site.sim.pick(partitions))
      : await this.transact(partitions);
    if (!isWritten) this.identity = null;
    return isWritten;
  }

  /**
   * Acquires a producer ID, unless it has a usable one. That aborts an open transaction.
   * If a transactional ID stays unusable, the history times out.
   */
  async init(): Promise<void> {
    const { client, transactionalId } = this;
    while (this.identity === null) {
      const [response] = await client.send(await this.coordinator(), InitProducerId, 4, [
        { transactionalId, transactionTimeoutMs: TRANSACTION_TIMEOUT_MS },
      ]);
      if (response?.errorCode === ErrorCode.NONE) return this.adopt(response);
      client.invalidateCoordinators();
      await client.think();
    }
  }

  private adopt({ producerId, producerEpoch }: NonNullable<Writer["identity"]>): void {
    this.identity = { producerId, producerEpoch };
    this.sequences.clear();
  }

  private async coordinator(): Promise<number> {
    const { client, site, transactionalId } = this;
    if (transactionalId === null) return site.sim.pick(site.ids);
    return await client.coordinatorOf(TRANSACTION_KEY_TYPE, transactionalId);
  }

  private async transact(partitions: readonly TopicPartition[]): Promise<boolean> {
    const { client, site: { sim }, options: { name, transactionVersion } } = this;
    for (let batches = sim.between(1, 3); batches > 0; batches--) {
      const target = sim.pick(partitions);
      if (transactionVersion === 1 && !await this.addPartition(target)) return false;
      if (!await this.produce(target)) return false;
      await client.think();
    }
    const [response] = await client.send(
      await this.coordinator(),
      EndTxn,
      transactionVersion === 1 ? 4 : 5,
      [{ ...this.identity, transactionalId: name, committed: sim.chance(COMMIT_PERCENT) }],
    );
    if (response?.errorCode !== ErrorCode.NONE) return false;
    if (transactionVersion === 2) this.adopt(response);
    return true;
  }

  private async addPartition({ topic, partition }: TopicPartition): Promise<boolean> {
    const [response] = await this.client.send(await this.coordinator(), AddPartitionsToTxn, 3, [{
      v3AndBelowTransactionalId: this.options.name,
      v3AndBelowProducerId: this.identity!.producerId,
      v3AndBelowProducerEpoch: this.identity!.producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
    }]);
    const result = response?.resultsByTopicV3AndBelow[0].resultsByPartition[0];
    return result?.partitionErrorCode === ErrorCode.NONE;
  }

  /** The clusters use different keys, so that writes after a promotion do not compact the copied records. */
  private nextRecord(): RecordInput {
    const { site, site: { sim } } = this;
    const id = `${site.name}/${this.options.name}/${this.records++}`;
    return {
      asciiKey: `${site.name}${Math.floor(sim.nowMs / KEY_STEP_MS) + sim.between(1, KEYS)}`,
      asciiValue: sim.chance(TOMBSTONE_PERCENT) ? undefined : id,
      headers: [[encoder.encode("n"), encoder.encode(`${this.records}`)]],
      timestamp: sim.clock.now(),
    };
  }

  /** Sends one batch after `init`. A transactional producer leaves its transaction open. */
  async produce(target: TopicPartition): Promise<boolean> {
    const { client, site, options, transactionalId } = this;
    const { topic: name, partition: index } = target;
    // The choice includes deposed leaders, which a client with stale metadata would use.
    const leaders = site.replicasOf(target).filter(({ partition }) => partition.isLeader);
    if (leaders.length === 0) return false;
    const length = site.sim.between(1, options.batchRecordsMax ?? BATCH_RECORDS_MAX);
    const inputs = Array.from({ length }, () => this.nextRecord());
    const baseSequence = this.sequences.get(`${name}-${index}`) ?? 0;
    this.sequences.set(`${name}-${index}`, baseSequence + inputs.length);
    const transactional = transactionalId !== null;
    const records = buildBatch(inputs, { ...this.identity, baseSequence, transactional });
    const version = options.transactionVersion === 2 ? 12 : 11;
    const [response] = await client.send(site.sim.pick(leaders).node, Produce, version, [{
      transactionalId,
      acks: -1,
      timeoutMs: PRODUCE_TIMEOUT_MS,
      topicData: [{ name, partitionData: [{ index, records }] }],
    }]);
    const result = response?.responses[0].partitionResponses[0];
    if (result?.errorCode !== ErrorCode.NONE) return false;
    for (const [i, { asciiValue: value = null }] of inputs.entries()) {
      options.onAcknowledged({ ...target, offset: result.baseOffset + i, value });
    }
    return true;
  }
}
