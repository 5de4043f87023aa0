/**
 * A transactional producer that sends one request at a time, in the versions that the level
 * selects.
 */
import { Produce } from "../../../../protocol/messages/00_produce.ts";
import { InitProducerId } from "../../../../protocol/messages/22_init_producer_id.ts";
import { AddPartitionsToTxn } from "../../../../protocol/messages/24_add_partitions_to_txn.ts";
import { AddOffsetsToTxn } from "../../../../protocol/messages/25_add_offsets_to_txn.ts";
import { EndTxn } from "../../../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../../../protocol/messages/28_txn_offset_commit.ts";
import { DescribeTransactions } from "../../../../protocol/messages/65_describe_transactions.ts";
import type { BatchOptions } from "../../../../protocol/records/builder.ts";
import type { Draft } from "../../../../protocol/schema/schema.ts";
import { someBatch } from "../batches.ts";
import type { ScenarioClient } from "../scenario.ts";
import { UNKNOWN_ID } from "../target.ts";
import { TOPICS } from "./setup.ts";

export const TIMEOUT_MS = 60_000;

/** The versions of the transaction APIs. */
export const LEVELS = [0, 1, 2, 3, 4, 5];
/**
 * One level for each distinct behavior: the original protocol, batched transactions and KIP-890.
 */
export const SOME_LEVELS = [0, 3, 4, 5];
/**
 * Starting at this level, every transaction bumps the producer epoch, and partitions are added
 * implicitly.
 */
export const BUMP_LEVEL = 5;
/** Starting at this version, TxnOffsetCommit has topic ids. */
export const TOPIC_ID_LEVEL = 6;
/** Starting at this version, AddPartitionsToTxn carries several transactions. */
const BATCH_LEVEL = 4;

const BUMP_PRODUCE_VERSION = 12;
const PRODUCE_VERSION = 11;

/** Partitions by topic. */
export type Partitions = Readonly<Record<string, readonly number[]>>;

interface Identity {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

interface CommitDraft {
  readonly generationId?: number;
  readonly memberId?: string;
  readonly groupInstanceId?: string | null;
}

export class TransactionalProducer {
  producerId = -1;
  producerEpoch = -1;
  private readonly sequences = new Map<string, number>();

  constructor(
    readonly client: ScenarioClient,
    readonly name: string,
    public transactionalId: string,
  ) {}

  get identity(): Identity {
    const { transactionalId, producerId, producerEpoch } = this;
    return { transactionalId, producerId, producerEpoch };
  }

  /** Returns this producer's identity with some fields overridden. */
  as(other: Partial<Identity>): Identity {
    return { ...this.identity, ...other };
  }

  private label(label: string): string {
    return `${this.name}: ${label}`;
  }

  private update({ producerId, producerEpoch }: { producerId: number; producerEpoch: number }) {
    this.producerId = producerId;
    this.producerEpoch = producerEpoch;
    this.sequences.clear();
  }

  /** Sends InitProducerId and adopts the returned id and epoch. */
  async init(
    label: string,
    rest: Draft<typeof InitProducerId["request"]> = {},
  ): Promise<number> {
    const { transactionalId } = this;
    const body = { transactionalId, transactionTimeoutMs: TIMEOUT_MS, ...rest };
    const response = await this.client.send(this.label(label), InitProducerId, body);
    if (response.errorCode === 0) this.update(response);
    return response.errorCode;
  }

  /** Like `init`, but retries while a transaction is completing. */
  async initWithRetries(label: string): Promise<void> {
    const { transactionalId } = this;
    const body = { transactionalId, transactionTimeoutMs: TIMEOUT_MS };
    const response = await this.client.until(
      this.label(label),
      InitProducerId,
      body,
      ({ errorCode }) => errorCode === 0,
    );
    this.update(response);
  }

  /** Sends AddPartitionsToTxn. */
  async add(label: string, partitions: Partitions, as = this.identity, verifyOnly = false) {
    await this.client.send(
      this.label(label),
      AddPartitionsToTxn,
      addPartitionsRequest(this.client.level, [{ ...as, verifyOnly, partitions }]),
    );
  }

  async addOffsets(label: string, groupId: string, as = this.identity): Promise<void> {
    await this.client.send(this.label(label), AddOffsetsToTxn, { ...as, groupId });
  }

  /** Sends TxnOffsetCommit for one partition. */
  async commitOffset(
    label: string,
    groupId: string,
    [topic, partition, offset]: readonly [string, number, number],
    { as = this.identity, generationId, ...member }: CommitDraft & { as?: Identity } = {},
  ): Promise<void> {
    await this.client.send(this.label(label), TxnOffsetCommit, {
      ...as,
      ...(this.client.level < 3 ? {} : { ...member, generationIdOrMemberEpoch: generationId }),
      groupId,
      topics: [{
        ...await this.topicFields(topic),
        partitions: [{
          partitionIndex: partition,
          committedOffset: offset,
          committedMetadata: "",
        }],
      }],
    });
  }

  /** Returns the field that identifies a topic in TxnOffsetCommit at this level. */
  async topicFields(name: string): Promise<{ name: string } | { topicId: string }> {
    if (this.client.level < TOPIC_ID_LEVEL) return { name };
    return { topicId: name in TOPICS ? await this.client.target.topicId(name) : UNKNOWN_ID };
  }

  /** The Produce version that a client at this level uses. */
  get produceVersion(): number {
    return this.client.level >= BUMP_LEVEL ? BUMP_PRODUCE_VERSION : PRODUCE_VERSION;
  }

  /** Produces a batch of two records, by default with the partition's next sequence number. */
  async produce(
    label: string,
    topic: string,
    index: number,
    { as = this.identity, version = this.produceVersion, ...options }: BatchOptions & {
      as?: Identity;
      version?: number;
    } = {},
  ): Promise<void> {
    const key = `${topic}-${index} ${as.producerId} ${as.producerEpoch}`;
    const baseSequence = this.sequences.get(key) ?? 0;
    const records = someBatch(2, {
      transactional: true,
      producerId: as.producerId,
      producerEpoch: as.producerEpoch,
      baseSequence,
      ...options,
    });
    const response = await this.client.send(
      this.label(label),
      Produce,
      {
        transactionalId: as.transactionalId,
        acks: -1,
        timeoutMs: 5_000,
        topicData: [{ name: topic, partitionData: [{ index, records }] }],
      },
      { version },
    );
    const code = response.responses[0]?.partitionResponses[0]?.errorCode;
    if (code === 0) this.sequences.set(key, baseSequence + 2);
  }

  /** Produces to partitions, first adding them to the transaction if the level requires it. */
  async write(label: string, partitions: Partitions): Promise<void> {
    if (this.client.level < BUMP_LEVEL) await this.add(`${label}: add`, partitions);
    for (const [topic, indexes] of Object.entries(partitions)) {
      for (const index of indexes) await this.produce(`${label}: ${index}`, topic, index);
    }
  }

  /** Sends EndTxn and adopts the returned id and epoch. Returns the error code. */
  async end(label: string, committed: boolean, as = this.identity): Promise<number> {
    const response = await this.client.send(this.label(label), EndTxn, { ...as, committed });
    const { errorCode, producerId } = response;
    if (errorCode === 0 && producerId >= 0) this.update(response);
    return errorCode;
  }

  /** Waits until no commit or abort is in progress, and saves the transaction's state. */
  async waitForStableState(label: string): Promise<void> {
    await this.client.until(
      this.label(label),
      DescribeTransactions,
      { transactionalIds: [this.transactionalId] },
      ({ transactionStates: [state] }) => !/^Prepare|^Pending/.test(state?.transactionState ?? ""),
    );
  }

  /** Like `waitForStableState`, but waits until the transaction is complete. */
  async untilClosed(label: string): Promise<void> {
    await this.client.until(
      this.label(label),
      DescribeTransactions,
      { transactionalIds: [this.transactionalId] },
      ({ transactionStates: [state] }) => /^Complete/.test(state?.transactionState ?? ""),
    );
  }

  /** Ends the transaction and waits until it is complete. */
  async finish(label: string, committed: boolean): Promise<void> {
    await this.end(label, committed);
    await this.waitForStableState(`${label}, settled`);
  }
}

export interface Addition extends Identity {
  readonly verifyOnly?: boolean;
  readonly partitions: Partitions;
}

/** Builds an AddPartitionsToTxn request. Versions below 4 include only the first transaction. */
export function addPartitionsRequest(
  level: number,
  additions: readonly Addition[],
): Draft<typeof AddPartitionsToTxn["request"]> {
  const transactions = additions.map(({ partitions, verifyOnly = false, ...identity }) => ({
    ...identity,
    verifyOnly,
    topics: Object.entries(partitions).map(([name, indexes]) => ({ name, partitions: indexes })),
  }));
  if (level >= BATCH_LEVEL) return { transactions };
  const [{ transactionalId, producerId, producerEpoch, topics }] = transactions;
  return {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: topics,
  };
}
