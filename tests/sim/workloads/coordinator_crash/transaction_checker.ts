/**
 * Holds what consumers read, all along and at the end, against what producers did and were told: what
 * is committed is there once and in order, in all partitions and offsets; nothing else is.
 */
import { ErrorCode, errorName, isRetriable } from "../../../../protocol/errors.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { ListTransactions } from "../../../../protocol/messages/66_list_transactions.ts";
import { INPUT, PARTITIONS } from "./application.ts";
import type {
  History,
  PartitionName,
  SimulatedTransaction,
} from "../../clients/transaction_history.ts";
import { PartitionReader, type ReadRecord } from "../../../support/visible_records.ts";
import { RETRY_MS, type UnreliableClient } from "../../clients/unreliable_client.ts";
import { BrokenPromiseError, type World } from "../../core/simulation.ts";

const OFFSET_FETCH_VERSION = 8;
const NO_OFFSET = -1;

/** How long transactions may stay open once nobody works on them any more, in milliseconds. */
const STABLE_MS_MAX = 3000;

const listed = (values: readonly unknown[]) => JSON.stringify(values);

export class Checker {
  /** Consumers that have read along from the beginning. */
  private readonly readers: readonly PartitionReader[];
  /** The committed offsets that were seen, by transactional id. */
  private readonly offsets: ReadonlyMap<string, number[]>;

  constructor(
    private readonly world: World,
    private readonly client: UnreliableClient,
    private readonly history: History,
    /** The groups, by transactional id. */
    private readonly groups: ReadonlyMap<string, string>,
  ) {
    this.readers = PARTITIONS.map((partition) => new PartitionReader(client, partition, true));
    this.offsets = new Map(Array.from(groups.keys(), (id) => [id, []]));
  }

  /** Looks at one thing or another while producers work. */
  async lookOn(): Promise<void> {
    const { world } = this;
    if (world.chance(80)) await world.pick(this.readers).read();
    else await this.readOffset(world.pick([...this.groups.keys()]), world.chance(50));
  }

  /** Reads the offset that a transactional id has committed. Returns whether it is stable. */
  private async readOffset(transactionalId: string, requireStable: boolean): Promise<boolean> {
    const { groups: [{ topics }] } = await this.client.request(OffsetFetch, OFFSET_FETCH_VERSION, {
      groups: [{
        groupId: this.groups.get(transactionalId)!,
        topics: [{ name: INPUT, partitionIndexes: [0] }],
      }],
      requireStable,
    });
    const answer = topics[0]?.partitions[0];
    if (answer === undefined || isRetriable(answer.errorCode)) return false;
    if (answer.errorCode !== ErrorCode.NONE) {
      throw new BrokenPromiseError(`OffsetFetch: ${errorName(answer.errorCode)}`);
    }
    this.offsets.get(transactionalId)!.push(answer.committedOffset);
    return true;
  }

  private async until(isSo: () => Promise<boolean>, what: string): Promise<void> {
    const { world } = this;
    const deadline = world.nowMs + STABLE_MS_MAX;
    while (!await isSo()) {
      if (world.nowMs > deadline) throw new BrokenPromiseError(what);
      await world.pause(RETRY_MS);
    }
  }

  /** Whether no transaction is open, or decided and not at its end. */
  private async isAllOver(): Promise<boolean> {
    const { errorCode, transactionStates } = await this.client.request(ListTransactions, 0, {
      stateFilters: ["Ongoing", "PrepareCommit", "PrepareAbort"],
    });
    return errorCode === ErrorCode.NONE && transactionStates.length === 0;
  }

  /** Nobody works any more: reads everything to its end, and looks whether it is as it has to be. */
  async check(): Promise<void> {
    await this.until(() => this.isAllOver(), "a transaction does not come to its end");
    const counted = new Map<PartitionName, ReadonlySet<string>>();
    for (const reader of this.readers) {
      const { partition } = reader;
      await this.until(async () => {
        while (await reader.read());
        return reader.isStable && reader.isAtEnd;
      }, `the last stable offset of ${partition} stays behind`);
      const [all, committed] = [false, true].map((isCommitted) =>
        new PartitionReader(this.client, partition, isCommitted)
      );
      for (const each of [all, committed]) {
        await this.until(async () => {
          while (await each.read());
          return each.isAtEnd;
        }, `${partition} cannot be read to its end`);
      }
      this.checkWritten(partition, all.records);
      this.checkSame(partition, reader.records, committed.records);
      this.checkOrder(partition, committed.records);
      counted.set(partition, new Set(committed.records.map(({ value }) => value)));
    }
    const whole = this.history.transactions.filter((each) => this.isThere(each, counted));
    for (const transactionalId of this.groups.keys()) {
      await this.checkOffsets(
        transactionalId,
        whole.filter((each) => each.transactionalId === transactionalId && each.hasOffset),
      );
    }
  }

  /** Every record is there once, where its producer was told, and epochs do not go back. */
  private checkWritten(partition: PartitionName, records: readonly ReadRecord[]): void {
    const offsets = new Map<string, number>();
    const epochs = new Map<number, number>();
    for (const { offset, value, producerId, producerEpoch } of records) {
      const known = offsets.get(value);
      if (known !== undefined) {
        throw new BrokenPromiseError(
          `${partition}: ${value} is there twice, at ${known} and ${offset}`,
        );
      }
      offsets.set(value, offset);
      if ((epochs.get(producerId) ?? 0) > producerEpoch) {
        throw new BrokenPromiseError(
          `${partition}: producer ${producerId} goes back to epoch ${producerEpoch}`,
        );
      }
      epochs.set(producerId, producerEpoch);
    }
    for (const { written } of this.history.transactions) {
      for (const { value, offset } of written.get(partition) ?? []) {
        if (offset === null || offsets.get(value) === offset) continue;
        throw new BrokenPromiseError(
          `${partition}: ${value} is not at ${offset} but at ${offsets.get(value)}`,
        );
      }
    }
  }

  /** Whoever reads along gets what is read later. */
  private checkSame(
    partition: PartitionName,
    along: readonly ReadRecord[],
    later: readonly ReadRecord[],
  ): void {
    const i = later.findIndex(({ offset }, i) => along[i]?.offset !== offset);
    if (i < 0 && along.length === later.length) return;
    const [was, is] = [along, later].map((records) => listed(records.slice(Math.max(0, i), i + 3)));
    throw new BrokenPromiseError(
      `${partition}: who read along got ${was}, who reads later gets ${is}`,
    );
  }

  /** The transactions of one id follow each other, as do the records of one transaction. */
  private checkOrder(partition: PartitionName, records: readonly ReadRecord[]): void {
    const last = new Map<string, readonly [transaction: number, record: number]>();
    for (const { value } of records) {
      const [transactionalId, ...place] = value.split("/");
      const [transaction, record] = place.map(Number);
      const before = last.get(transactionalId) ?? [-1, -1];
      const follows = transaction > before[0] || (transaction === before[0] && record > before[1]);
      if (!follows) {
        throw new BrokenPromiseError(`${partition}: ${value} comes after ${before.join("/")}`);
      }
      last.set(transactionalId, [transaction, record]);
    }
  }

  /** Whether a transaction counts. It does so in all partitions, if it may, and must if that was told. */
  private isThere(
    { number, transactionalId, outcome, written }: SimulatedTransaction,
    counted: ReadonlyMap<PartitionName, ReadonlySet<string>>,
  ): boolean {
    const records = Array.from(
      written,
      ([partition, values]) => values.map(({ value }) => counted.get(partition)!.has(value)),
    ).flat();
    const there = records.filter((isThere) => isThere).length;
    const isWhole = there === records.length;
    const isRight = outcome === "committed"
      ? isWhole
      : there === 0 || (outcome === "committing" && isWhole);
    if (!isRight) {
      throw new BrokenPromiseError(
        `${transactionalId}/${number} is ${outcome}, and ${there} of ${records.length} records count`,
      );
    }
    return there > 0;
  }

  /** The offset is that of the last transaction that counts, and was never one of any other. */
  private async checkOffsets(
    transactionalId: string,
    counting: readonly SimulatedTransaction[],
  ): Promise<void> {
    await this.until(
      () => this.readOffset(transactionalId, true),
      `an offset of ${transactionalId} stays pending`,
    );
    const seen = this.offsets.get(transactionalId)!;
    const numbers = [NO_OFFSET, ...counting.map(({ number }) => number)];
    const isRight = seen.every((offset, i) =>
      numbers.includes(offset) && offset >= (seen[i - 1] ?? NO_OFFSET)
    );
    if (isRight && seen.at(-1) === numbers.at(-1)) return;
    throw new BrokenPromiseError(
      `${transactionalId}: offsets ${listed(seen)}, transactions ${listed(numbers)}`,
    );
  }
}
