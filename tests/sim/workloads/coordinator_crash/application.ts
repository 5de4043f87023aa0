/**
 * The work under one transactional id: instances that take it over from each other, in time or too
 * early, die in the midst of a transaction, or sleep for too long.
 */
import { isEpochExhausted } from "../../../../coordinator/transaction/transaction_metadata.ts";
import type { History, SimulatedTransaction } from "../../clients/transaction_history.ts";
import type { MemoryNetwork } from "../../../support/memory_network.ts";
import { EXPIRATION_MS } from "../../faults/crashing_node.ts";
import {
  type Batch,
  RefusedError,
  TransactionalProducer,
  type TransactionVersion,
} from "../../clients/transactional_producer.ts";
import { DiedError, UnreliableClient } from "../../clients/unreliable_client.ts";
import type { World } from "../../core/simulation.ts";

export const PARTITIONS = ["a-0", "a-1", "b-0", "b-1"] as const;

/** The topic whose offsets are committed in transactions, by each id in a group of its own. */
export const INPUT = "a";

/** A topic that is deleted and made anew all the time; what becomes of its records does not count. */
export const FLEETING = "fleeting";

/** The time limit of transactions, in milliseconds. */
export const TIMEOUT_MS = 400;

const UNRELIABILITY = { loss: 5, death: 40 };

/** What a producer is told that does not own its transactional id any more. */
const REPLACED: ReadonlySet<string> = new Set([
  "PRODUCER_FENCED",
  "INVALID_PRODUCER_EPOCH",
  "INVALID_PRODUCER_ID_MAPPING",
  "INVALID_TXN_STATE",
  "TRANSACTION_ABORTABLE",
]);

class Instance {
  /** Whether another one had the id at the same time: either may be refused. */
  hasTwin = false;
  /** When the present transaction, or the asking for an epoch, began. */
  beganMs = 0;
  /** Since when the id may count as not used. */
  usedMs = 0;

  constructor(readonly producer: TransactionalProducer) {}
}

export class Application {
  private readonly alive = new Set<Instance>();

  constructor(
    private readonly world: World,
    private readonly network: MemoryNetwork,
    private readonly history: History,
    readonly transactionalId: string,
    /** How many transactions are yet to be begun. */
    private left: number,
  ) {}

  get groupId(): string {
    return `group of ${this.transactionalId}`;
  }

  async run(): Promise<void> {
    const { world } = this;
    const lives: Promise<void>[] = [];
    while (this.left > 0) {
      const life = this.live();
      lives.push(life);
      // Whoever watches over the application may take an instance for dead that is not.
      const isPatient = world.chance(70);
      await (isPatient ? life : Promise.race([life, world.pause(world.between(0, 100))]));
    }
    await Promise.all(lives);
  }

  private async live(): Promise<void> {
    const { world, network, transactionalId } = this;
    const client = new UnreliableClient(world, network, UNRELIABILITY);
    const version: TransactionVersion = world.chance(50) ? 1 : 2;
    const producer = new TransactionalProducer(world, client, {
      transactionalId,
      version,
      timeoutMs: TIMEOUT_MS,
    });
    const instance = new Instance(producer);
    for (const other of this.alive) other.hasTwin = instance.hasTwin = true;
    this.alive.add(instance);
    try {
      await this.work(instance, version);
    } catch (error) {
      if (error instanceof RefusedError) this.checkRefusal(instance, error);
      else if (!(error instanceof DiedError)) throw error;
    } finally {
      this.alive.delete(instance);
      client.close();
    }
  }

  private async work(instance: Instance, version: TransactionVersion): Promise<void> {
    const { world } = this;
    await this.init(instance);
    while (this.left > 0) {
      this.left--;
      if (world.chance(5)) await world.pause(world.between(0, 2 * EXPIRATION_MS));
      const transaction = this.history.begin(this.transactionalId);
      instance.beganMs = world.nowMs;
      const isWhole = await this.perform(transaction, instance);
      instance.usedMs = world.nowMs;
      this.checkClaim(instance);
      const isAborted = transaction.outcome === "aborted";
      if (version === 1 && isAborted && (!isWhole || world.chance(30))) {
        await this.init(instance, true);
      }
      world.tell(`${transaction.transactionalId}/${transaction.number} ${transaction.outcome}`);
    }
  }

  private async init(instance: Instance, asOwner = false): Promise<void> {
    const { world, transactionalId } = this;
    const { producer } = instance;
    instance.beganMs = instance.usedMs = world.nowMs;
    await producer.init(asOwner);
    world.tell(`${transactionalId} is ${producer.producerId}/${producer.producerEpoch}`);
    this.checkClaim(instance);
  }

  /** No two instances are ever the same producer in the same epoch. */
  private checkClaim(instance: Instance): void {
    const { producerId, producerEpoch } = instance.producer;
    if (this.history.claim(producerId, producerEpoch, instance)) return;
    this.world.fail(`there are two producers ${producerId} in epoch ${producerEpoch}`);
  }

  /**
   * One transaction, from its first record to its end. Returns false where the producer does not know
   * what has become of some of its records.
   */
  private async perform(transaction: SimulatedTransaction, instance: Instance): Promise<boolean> {
    const { world, transactionalId } = this;
    const { producer } = instance;
    for (let round = world.between(1, 3); round > 0; round--) {
      await producer.send(this.requests(transaction, producer));
      if (world.chance(3)) throw new DiedError();
      if (world.chance(4)) await world.pause(world.between(TIMEOUT_MS / 2, 2 * TIMEOUT_MS));
    }
    if (world.chance(20)) await producer.sendAside(`${FLEETING}-0`);
    if (world.chance(50)) {
      await producer.commitOffset(this.groupId, INPUT, transaction.number);
      transaction.hasOffset = true;
    }
    if (world.chance(3)) throw new DiedError();
    const isWhole = world.chance(95);
    if (!isWhole) await producer.sendInVain(this.requests(transaction, producer));
    const commits = isWhole && world.chance(75);
    if (commits) transaction.outcome = "committing";
    world.tell(`${transactionalId}/${transaction.number} ends, ${commits ? "commits" : "aborts"}`);
    await producer.end(commits);
    transaction.outcome = commits ? "committed" : "aborted";
    return isWhole;
  }

  /** Up to three requests with records for some of the partitions. */
  private requests(
    transaction: SimulatedTransaction,
    producer: TransactionalProducer,
  ): Batch[][] {
    const { world } = this;
    return Array.from({ length: world.between(1, 3) }, () => {
      const chosen = PARTITIONS.filter(() => world.chance(40));
      const partitions = chosen.length === 0 ? [world.pick(PARTITIONS)] : chosen;
      return partitions.map((partition) =>
        producer.batch(transaction, partition, world.between(1, 3))
      );
    });
  }

  /** Nobody is refused who did nothing wrong. */
  private checkRefusal(instance: Instance, { api, errorName }: RefusedError): void {
    const { world, transactionalId } = this;
    const { hasTwin, beganMs, usedMs } = instance;
    world.tell(`${transactionalId} refused by ${api}: ${errorName}`);
    world.count(`refused: ${errorName}`);
    const isLate = world.nowMs - beganMs >= TIMEOUT_MS || world.nowMs - usedMs >= EXPIRATION_MS;
    if (REPLACED.has(errorName) && (hasTwin || isLate)) return;
    if (this.isForgotten(`${api}: ${errorName}`, instance)) return;
    world.fail(`${transactionalId} was refused for no reason: ${api}: ${errorName}`);
  }

  /**
   * Whether Kafka would not recognise a request either that it has carried out, when it is repeated:
   * for the next epoch after a restart, or where that is the last one; for other batches than the last
   * one after an orderly stop.
   */
  private isForgotten(refusal: string, { beganMs, producer }: Instance): boolean {
    const { killedMs, stoppedMs } = this.world;
    switch (refusal) {
      case "InitProducerId: PRODUCER_FENCED":
        return beganMs <= Math.max(killedMs, stoppedMs);
      case "InitProducerId: UNKNOWN_SERVER_ERROR":
        return isEpochExhausted(producer.producerEpoch + 1);
      case "Produce: OUT_OF_ORDER_SEQUENCE_NUMBER":
        return beganMs <= stoppedMs;
      default:
        return false;
    }
  }
}
