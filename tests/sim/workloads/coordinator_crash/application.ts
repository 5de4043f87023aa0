/**
 * An application with one transactional ID. Its instances replace each other, sometimes while the
 * old one is still running. They also crash mid-transaction and stall past their timeouts.
 */
import { isEpochExhausted } from "../../../../coordinator/transaction/transaction_metadata.ts";
import type {
  SimulatedTransaction,
  TransactionHistory,
} from "../../clients/transaction_history.ts";
import { type CrashingNode, EXPIRATION_MS, NODE_ID } from "../../faults/crashing_node.ts";
import {
  type Batch,
  RejectedError,
  TransactionalProducer,
  type TransactionVersion,
} from "../../clients/transactional_producer.ts";
import { ClientCrashedError, UnreliableClient } from "../../clients/unreliable_client.ts";
import type { Simulation } from "../../core/simulation.ts";

export const PARTITIONS = ["a-0", "a-1", "b-0", "b-1"] as const;

/** The topic whose offsets the transactions commit. Each transactional ID has its own group. */
export const INPUT = "a";

/** A topic that is repeatedly deleted and recreated. Its records are not checked. */
export const TRANSIENT_TOPIC = "transient";

/** `transaction.timeout.ms` */
export const TIMEOUT_MS = 400;

const FAULT_RATES = { lostResponsePercent: 5, crashPercent: 40 };

/** The errors that a producer gets once it no longer owns its transactional ID. */
const FENCING_ERRORS: ReadonlySet<string> = new Set([
  "PRODUCER_FENCED",
  "INVALID_PRODUCER_EPOCH",
  "INVALID_PRODUCER_ID_MAPPING",
  "TRANSACTION_ABORTABLE",
]);

class Instance {
  /** Whether another instance ran at the same time. Either may then be fenced. */
  hasOverlapped = false;
  /** The start time of the current transaction or InitProducerId request. */
  startedMs = 0;
  /** The earliest time from which the transactional ID may count as idle. */
  lastUsedMs = 0;

  constructor(readonly producer: TransactionalProducer) {}
}

export class Application {
  private readonly running = new Set<Instance>();

  constructor(
    private readonly sim: Simulation,
    private readonly node: CrashingNode,
    private readonly history: TransactionHistory,
    readonly transactionalId: string,
    /** The number of transactions that are still to run. */
    private remaining: number,
  ) {}

  get groupId(): string {
    return `group of ${this.transactionalId}`;
  }

  async run(): Promise<void> {
    const { sim } = this;
    const instances: Promise<void>[] = [];
    while (this.remaining > 0) {
      const instance = this.runInstance();
      instances.push(instance);
      // A supervisor may wrongly consider an instance dead, and start another one.
      const waitsForExit = sim.chance(70);
      await (waitsForExit ? instance : Promise.race([instance, sim.sleep(sim.between(0, 100))]));
    }
    await Promise.all(instances);
  }

  private async runInstance(): Promise<void> {
    const { sim, node, transactionalId } = this;
    const client = new UnreliableClient(node.createClient(), NODE_ID, FAULT_RATES);
    const version: TransactionVersion = sim.chance(50) ? 1 : 2;
    const producer = new TransactionalProducer(sim, client, {
      transactionalId,
      version,
      timeoutMs: TIMEOUT_MS,
    });
    const instance = new Instance(producer);
    for (const other of this.running) other.hasOverlapped = instance.hasOverlapped = true;
    this.running.add(instance);
    try {
      await this.work(instance, version);
    } catch (error) {
      if (error instanceof RejectedError) this.checkRejection(instance, error);
      else if (!(error instanceof ClientCrashedError)) throw error;
    } finally {
      this.running.delete(instance);
      client.close();
    }
  }

  private async work(instance: Instance, version: TransactionVersion): Promise<void> {
    const { sim } = this;
    await this.init(instance);
    while (this.remaining > 0) {
      this.remaining--;
      if (sim.chance(5)) await sim.sleep(sim.between(0, 2 * EXPIRATION_MS));
      const transaction = this.history.begin(this.transactionalId);
      instance.startedMs = sim.nowMs;
      const isFullyAcknowledged = await this.runTransaction(transaction, instance);
      instance.lastUsedMs = sim.nowMs;
      this.checkClaim(instance);
      const isAborted = transaction.outcome === "aborted";
      if (version === 1 && isAborted && (!isFullyAcknowledged || sim.chance(30))) {
        await this.init(instance, true);
      }
      sim.log(`${transaction.transactionalId}/${transaction.number} ${transaction.outcome}`);
    }
  }

  private async init(instance: Instance, asOwner = false): Promise<void> {
    const { sim, transactionalId } = this;
    const { producer } = instance;
    instance.startedMs = instance.lastUsedMs = sim.nowMs;
    await producer.init(asOwner);
    sim.log(
      `${transactionalId} has producer ID and epoch ` +
        `${producer.producerId}/${producer.producerEpoch}`,
    );
    this.checkClaim(instance);
  }

  /** No two instances may receive the same producer ID and epoch. */
  private checkClaim(instance: Instance): void {
    const { producerId, producerEpoch } = instance.producer;
    if (this.history.claim(producerId, producerEpoch, instance)) return;
    this.sim.fail(`two instances have producer ID ${producerId} and epoch ${producerEpoch}`);
  }

  /** Runs one transaction. Returns false if the producer abandoned some of its batches. */
  private async runTransaction(
    transaction: SimulatedTransaction,
    instance: Instance,
  ): Promise<boolean> {
    const { sim, transactionalId } = this;
    const { producer } = instance;
    for (let round = sim.between(1, 3); round > 0; round--) {
      await producer.send(this.requests(transaction, producer));
      if (sim.chance(3)) throw new ClientCrashedError();
      if (sim.chance(4)) await sim.sleep(sim.between(TIMEOUT_MS / 2, 2 * TIMEOUT_MS));
    }
    if (sim.chance(20)) await producer.sendUnchecked(`${TRANSIENT_TOPIC}-0`);
    if (sim.chance(50)) {
      await producer.commitOffset(this.groupId, INPUT, transaction.number);
      transaction.hasOffset = true;
    }
    if (sim.chance(3)) throw new ClientCrashedError();
    const isFullyAcknowledged = sim.chance(95);
    if (!isFullyAcknowledged) await producer.sendAndAbandon(this.requests(transaction, producer));
    const commits = isFullyAcknowledged && sim.chance(75);
    if (commits) transaction.outcome = "committing";
    sim.log(`${transactionalId}/${transaction.number} ${commits ? "commits" : "aborts"}`);
    await producer.end(commits);
    transaction.outcome = commits ? "committed" : "aborted";
    return isFullyAcknowledged;
  }

  /** Creates up to three requests, each with batches for random partitions. */
  private requests(
    transaction: SimulatedTransaction,
    producer: TransactionalProducer,
  ): Batch[][] {
    const { sim } = this;
    return Array.from({ length: sim.between(1, 3) }, () => {
      const chosen = PARTITIONS.filter(() => sim.chance(40));
      const partitions = chosen.length === 0 ? [sim.pick(PARTITIONS)] : chosen;
      return partitions.map((partition) =>
        producer.batch(transaction, partition, sim.between(1, 3))
      );
    });
  }

  /** Every non-retriable error needs an explanation, such as a second instance or a timeout. */
  private checkRejection(instance: Instance, { api, errorName }: RejectedError): void {
    const { sim, transactionalId } = this;
    const { hasOverlapped, startedMs, lastUsedMs } = instance;
    sim.log(`${transactionalId} got ${errorName} from ${api}`);
    sim.count(`rejected: ${errorName}`);
    const hasTimedOut = sim.nowMs - startedMs >= TIMEOUT_MS ||
      sim.nowMs - lastUsedMs >= EXPIRATION_MS;
    if (FENCING_ERRORS.has(errorName) && (hasOverlapped || hasTimedOut)) return;
    if (this.isUnrecognizedRetry(`${api}: ${errorName}`, instance)) return;
    sim.fail(`${transactionalId} got an unexpected error from ${api}: ${errorName}`);
  }

  /**
   * Returns whether Kafka would also reject this retry of a request that has already succeeded: an
   * epoch bump after a restart or at the last epoch. docs/reference/limits.md states both.
   */
  private isUnrecognizedRetry(rejection: string, { startedMs, producer }: Instance): boolean {
    const { killedMs, stoppedMs } = this.node;
    switch (rejection) {
      case "InitProducerId: PRODUCER_FENCED":
        return startedMs <= Math.max(killedMs, stoppedMs);
      case "InitProducerId: UNKNOWN_SERVER_ERROR":
        return isEpochExhausted(producer.producerEpoch + 1);
      default:
        return false;
    }
  }
}
