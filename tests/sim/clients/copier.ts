/**
 * Copies one partition to another in transactions, the offsets among them: each record once, however often the
 * copier is fenced by another one, times out, or does not know how a transaction has ended.
 */
import { ErrorCode, errorName, isRetriable } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { OffsetFetch } from "../../../protocol/messages/09_offset_fetch.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { EndTxn } from "../../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../../protocol/messages/28_txn_offset_commit.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { batchOf } from "../../support/wire_records.ts";
import { Reader } from "./consumer.ts";
import type { Place, RoamingClient } from "./simulated_client.ts";

const TRANSACTIONAL_ID = "copier";
const GROUP_ID = "copiers";
const TIMEOUT_MS = 1000;

/** How many records a transaction copies at most. */
const RECORDS_MAX = 100;

/** How long a copier waits that was refused, in milliseconds. */
const REFUSED_MS_MAX = 100;

/** So many requests in a hundred arrive once more, up to so many milliseconds later. */
const LATE_PERCENT = 10;
const LATE_MS_MAX = 300;

/** The copier has to begin anew: it was fenced, or its transaction was aborted. */
class RefusedError extends Error {}

export class Copier {
  private owner = { transactionalId: TRANSACTIONAL_ID, producerId: -1, producerEpoch: -1 };
  private sequence = 0;
  /** Everything before it is copied. */
  private position = 0;
  private isLateUnderWay = false;

  constructor(
    private readonly client: RoamingClient,
    /** Brings requests that were held up in the network. */
    private readonly late: RoamingClient,
    private readonly from: Place,
    private readonly to: Place,
    /** After so many transactions the copier dies in the midst of one. */
    private transactionsLeft = Infinity,
  ) {}

  /** Copies until `isOver`, and then what is still missing. */
  async run(isOver: () => boolean): Promise<void> {
    const { client, client: { world } } = this;
    for (;;) {
      try {
        await this.begin();
        const reader = new Reader(client, this.from, true);
        reader.position = this.position;
        while (
          this.transactionsLeft > 0 && (!isOver() || reader.position < await reader.whereItEnds())
        ) {
          if (!await reader.read()) await client.pause();
          while (reader.records.length > 0 && this.transactionsLeft > 0) {
            await this.copy(reader.records.splice(0, world.between(1, RECORDS_MAX)));
            if (!isOver()) await client.rest();
          }
        }
        return;
      } catch (error) {
        if (!(error instanceof RefusedError)) throw error;
        world.tell(`a copier begins anew: ${error.message}`);
        world.count("copier refused");
        await world.pause(world.between(1, REFUSED_MS_MAX));
      }
    }
  }

  /** Asks until the answer is none that says "later". Throws `RefusedError`. */
  private async ask<Q extends Fields, S extends Fields>(
    where: () => Promise<number>,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    codeOf: (answer: Decoded<Message<S>>) => number,
  ): Promise<Decoded<Message<S>>> {
    for (;;) {
      const node = await where();
      const [answer] = await this.client.ask(node, api, version, [body]);
      const code = answer === null ? ErrorCode.REQUEST_TIMED_OUT : codeOf(answer);
      if (answer !== null && code === ErrorCode.NONE) {
        if (api.key !== InitProducerId.key) this.repeatLater(node, api, version, body);
        return answer;
      }
      if (!isRetriable(code)) throw new RefusedError(`${api.name}: ${errorName(code)}`);
      this.client.forgetLeader(this.to);
      this.client.forgetCoordinators();
      await this.client.pause();
    }
  }

  /** As if this had been the second attempt: the first arrives when the next transaction may be under way. */
  private repeatLater<Q extends Fields, S extends Fields>(
    node: number,
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
  ): void {
    const { late, late: { world } } = this;
    if (this.isLateUnderWay || !world.chance(LATE_PERCENT)) return;
    this.isLateUnderWay = true;
    world.watch((async () => {
      await world.pause(world.between(1, LATE_MS_MAX));
      await late.ask(node, api, version, [body]);
      world.count("request came late");
      this.isLateUnderWay = false;
    })());
  }

  private readonly transactions = () => this.client.coordinatorOf(1, TRANSACTIONAL_ID);
  private readonly group = () => this.client.coordinatorOf(0, GROUP_ID);

  private become(producerId: number, producerEpoch: number): void {
    this.owner = { transactionalId: TRANSACTIONAL_ID, producerId, producerEpoch };
    this.sequence = 0;
  }

  /** Takes over from whoever had the id, whose transaction is ended by that. */
  private async begin(): Promise<void> {
    const { topic: name, partition } = this.from;
    const { producerId, producerEpoch } = await this.ask(
      this.transactions,
      InitProducerId,
      5,
      { transactionalId: TRANSACTIONAL_ID, transactionTimeoutMs: TIMEOUT_MS },
      ({ errorCode }) => errorCode,
    );
    this.become(producerId, producerEpoch);
    const { groups: [{ topics: [{ partitions: [{ committedOffset }] }] }] } = await this.ask(
      this.group,
      OffsetFetch,
      8,
      {
        groups: [{ groupId: GROUP_ID, topics: [{ name, partitionIndexes: [partition] }] }],
        requireStable: true,
      },
      ({ groups: [{ errorCode, topics }] }) => errorCode || topics[0].partitions[0].errorCode,
    );
    this.position = Math.max(0, committedOffset);
    this.client.world.tell(`copier ${producerId}/${producerEpoch} goes on at ${this.position}`);
  }

  /** One transaction. */
  private async copy(
    records: readonly { readonly offset: number; readonly value: string }[],
  ): Promise<void> {
    const { client: { world }, from, owner } = this;
    const isWhole = world.chance(90);
    await this.write(records.map(({ value }) => value));
    if (--this.transactionsLeft <= 0) return;
    if (world.chance(3)) await world.pause(world.between(1, 2 * TIMEOUT_MS));
    const committedOffset = records.at(-1)!.offset + 1;
    await this.ask(
      this.group,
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
    const { producerId, producerEpoch } = await this.ask(
      this.transactions,
      EndTxn,
      5,
      { ...owner, committed: isWhole },
      ({ errorCode }) => errorCode,
    );
    this.become(producerId, producerEpoch);
    world.count(isWhole ? "transaction committed" : "transaction aborted");
    if (!isWhole) throw new RefusedError("an aborted transaction is done again");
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
    await this.ask(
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
