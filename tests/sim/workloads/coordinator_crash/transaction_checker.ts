/**
 * Compares what consumers read, during and after the workload, with the responses that producers
 * received. The records and offsets of committed transactions must be visible exactly once and in
 * order, and no others may be.
 */
import { ErrorCode, errorName, isRetriable } from "../../../../protocol/errors.ts";
import { OffsetFetch } from "../../../../protocol/messages/09_offset_fetch.ts";
import { ListTransactions } from "../../../../protocol/messages/66_list_transactions.ts";
import { INPUT, PARTITIONS } from "./application.ts";
import type {
  PartitionName,
  SimulatedTransaction,
  TransactionHistory,
} from "../../clients/transaction_history.ts";
import type { ConsumedRecord } from "../../../support/visible_records.ts";
import { Consumer } from "../../clients/consumer.ts";
import { partitionOf } from "../../clients/transactional_producer.ts";
import { RETRY_MS, type UnreliableClient } from "../../clients/unreliable_client.ts";
import { InvariantViolationError, type Simulation } from "../../core/simulation.ts";

const OFFSET_FETCH_VERSION = 8;
const NO_OFFSET = -1;

/** The time within which all transactions must complete after the workload ends. */
const STABLE_MS_MAX = 3000;

const toJson = (values: readonly unknown[]) => JSON.stringify(values);

export class TransactionChecker {
  /** The read_committed consumers that run during the workload. */
  private readonly consumers: ReadonlyMap<PartitionName, Consumer>;
  /** The fetched consumer offsets of each transactional ID, in order. */
  private readonly offsets: ReadonlyMap<string, number[]>;

  constructor(
    private readonly sim: Simulation,
    private readonly client: UnreliableClient,
    private readonly history: TransactionHistory,
    /** The group ID of each transactional ID. */
    private readonly groups: ReadonlyMap<string, string>,
  ) {
    this.consumers = new Map(PARTITIONS.map((name) => [name, this.createConsumer(name, true)]));
    this.offsets = new Map(Array.from(groups.keys(), (id) => [id, []]));
  }

  private createConsumer(name: PartitionName, isReadCommitted: boolean): Consumer {
    const { topic, index: partition } = partitionOf(name);
    return new Consumer(this.client.base, { topic, partition }, isReadCommitted, 0);
  }

  /** Fetches from a random partition, or fetches a random group's offset. */
  async poll(): Promise<void> {
    const { sim } = this;
    if (sim.chance(80)) await sim.pick([...this.consumers.values()]).read();
    else await this.readOffset(sim.pick([...this.groups.keys()]), sim.chance(50));
  }

  /**
   * Fetches the offset that a transactional ID has committed. Returns false if it is not stable.
   */
  private async readOffset(transactionalId: string, requireStable: boolean): Promise<boolean> {
    const { groups: [{ topics }] } = await this.client.request(OffsetFetch, OFFSET_FETCH_VERSION, {
      groups: [{
        groupId: this.groups.get(transactionalId)!,
        topics: [{ name: INPUT, partitionIndexes: [0] }],
      }],
      requireStable,
    });
    const response = topics[0]?.partitions[0];
    if (response === undefined || isRetriable(response.errorCode)) return false;
    if (response.errorCode !== ErrorCode.NONE) {
      throw new InvariantViolationError(`OffsetFetch: ${errorName(response.errorCode)}`);
    }
    this.offsets.get(transactionalId)!.push(response.committedOffset);
    return true;
  }

  private async until(isMet: () => Promise<boolean>, problem: string): Promise<void> {
    const { sim } = this;
    const deadline = sim.nowMs + STABLE_MS_MAX;
    while (!await isMet()) {
      if (sim.nowMs > deadline) throw new InvariantViolationError(problem);
      await sim.sleep(RETRY_MS);
    }
  }

  /** Returns whether no transaction is ongoing or prepared. */
  private async areAllComplete(): Promise<boolean> {
    const { errorCode, transactionStates } = await this.client.request(ListTransactions, 0, {
      stateFilters: ["Ongoing", "PrepareCommit", "PrepareAbort"],
    });
    return errorCode === ErrorCode.NONE && transactionStates.length === 0;
  }

  /** Reads every partition to its end and runs all checks. The workload must have stopped. */
  async check(): Promise<void> {
    await this.until(() => this.areAllComplete(), "a transaction did not complete");
    const visibleValues = new Map<PartitionName, ReadonlySet<string>>();
    for (const [partition, consumer] of this.consumers) {
      await this.until(async () => {
        while (await consumer.read());
        return consumer.isStable && consumer.isAtEnd;
      }, `the last stable offset of ${partition} is stuck below the high watermark`);
      const [all, committed] = [false, true].map((isReadCommitted) =>
        this.createConsumer(partition, isReadCommitted)
      );
      for (const each of [all, committed]) {
        await this.until(async () => {
          while (await each.read());
          return each.isAtEnd;
        }, `failed to read ${partition} to its end`);
      }
      this.checkLog(partition, all.records);
      this.checkSameRecords(partition, consumer.records, committed.records);
      this.checkOrder(partition, committed.records);
      visibleValues.set(partition, new Set(committed.records.map(({ value }) => value)));
    }
    const visible = this.history.transactions.filter((each) => this.isVisible(each, visibleValues));
    for (const transactionalId of this.groups.keys()) {
      await this.checkOffsets(
        transactionalId,
        visible.filter((each) => each.transactionalId === transactionalId && each.hasOffset),
      );
    }
  }

  /**
   * Each record is in the log once, at its acknowledged offset, and producer epochs never decrease.
   */
  private checkLog(partition: PartitionName, records: readonly ConsumedRecord[]): void {
    const offsets = new Map<string, number>();
    const epochs = new Map<number, number>();
    for (const { offset, value, producerId, producerEpoch } of records) {
      const previous = offsets.get(value);
      if (previous !== undefined) {
        throw new InvariantViolationError(
          `${partition}: ${value} is duplicated, at offsets ${previous} and ${offset}`,
        );
      }
      offsets.set(value, offset);
      if ((epochs.get(producerId) ?? 0) > producerEpoch) {
        throw new InvariantViolationError(
          `${partition}: producer ${producerId} went back to epoch ${producerEpoch}`,
        );
      }
      epochs.set(producerId, producerEpoch);
    }
    for (const { written } of this.history.transactions) {
      for (const { value, offset } of written.get(partition) ?? []) {
        if (offset === null || offsets.get(value) === offset) continue;
        throw new InvariantViolationError(
          `${partition}: ${value} was acknowledged at offset ${offset}, but is at ` +
            `${offsets.get(value)}`,
        );
      }
    }
  }

  /** A consumer that ran during the workload has read the same records as a new one. */
  private checkSameRecords(
    partition: PartitionName,
    running: readonly ConsumedRecord[],
    fresh: readonly ConsumedRecord[],
  ): void {
    const i = fresh.findIndex(({ offset }, i) => running[i]?.offset !== offset);
    if (i < 0 && running.length === fresh.length) return;
    const [before, after] = [running, fresh].map((records) =>
      toJson(records.slice(Math.max(0, i), i + 3))
    );
    throw new InvariantViolationError(
      `${partition}: the running consumer read ${before}, but a new consumer reads ${after}`,
    );
  }

  /** The transactions of one ID are in order, and so are the records of one transaction. */
  private checkOrder(partition: PartitionName, records: readonly ConsumedRecord[]): void {
    const last = new Map<string, readonly [transaction: number, record: number]>();
    for (const { value } of records) {
      const [transactionalId, ...numbers] = value.split("/");
      const [transaction, record] = numbers.map(Number);
      const before = last.get(transactionalId) ?? [-1, -1];
      const isInOrder = transaction > before[0] ||
        (transaction === before[0] && record > before[1]);
      if (!isInOrder) {
        throw new InvariantViolationError(`${partition}: ${value} comes after ${before.join("/")}`);
      }
      last.set(transactionalId, [transaction, record]);
    }
  }

  /**
   * Returns whether a transaction is visible. Throws if it is only partly visible, or if that
   * contradicts its outcome.
   */
  private isVisible(
    { number, transactionalId, outcome, written }: SimulatedTransaction,
    visibleValues: ReadonlyMap<PartitionName, ReadonlySet<string>>,
  ): boolean {
    const records = Array.from(
      written,
      ([partition, values]) => values.map(({ value }) => visibleValues.get(partition)!.has(value)),
    ).flat();
    const visibleCount = records.filter((isVisible) => isVisible).length;
    const isComplete = visibleCount === records.length;
    const isConsistent = outcome === "committed"
      ? isComplete
      : visibleCount === 0 || (outcome === "committing" && isComplete);
    if (!isConsistent) {
      throw new InvariantViolationError(
        `${transactionalId}/${number} is ${outcome}, but ${visibleCount} of ${records.length} ` +
          "records are visible",
      );
    }
    return visibleCount > 0;
  }

  /** Only offsets of committed transactions were fetched, in order, ending with the last one. */
  private async checkOffsets(
    transactionalId: string,
    committed: readonly SimulatedTransaction[],
  ): Promise<void> {
    await this.until(
      () => this.readOffset(transactionalId, true),
      `an offset of ${transactionalId} is still pending`,
    );
    const fetched = this.offsets.get(transactionalId)!;
    const numbers = [NO_OFFSET, ...committed.map(({ number }) => number)];
    const isConsistent = fetched.every((offset, i) =>
      numbers.includes(offset) && offset >= (fetched[i - 1] ?? NO_OFFSET)
    );
    if (isConsistent && fetched.at(-1) === numbers.at(-1)) return;
    throw new InvariantViolationError(
      `${transactionalId}: fetched offsets ${toJson(fetched)} do not match the committed ` +
        `transactions ${toJson(numbers)}`,
    );
  }
}
