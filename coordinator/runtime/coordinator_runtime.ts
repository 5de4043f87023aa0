/**
 * The shards of one coordinator, one for each partition of its topic that this node leads: loaded
 * when it begins to lead, given up when it no longer does.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { hashOf } from "../../lib/crypto/java_hash.ts";
import type { Steps } from "../../lib/async/pacer.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { CoordinatorLog } from "./coordinator_log.ts";
import { PartitionRuntime } from "./partition_runtime.ts";
import type { RuntimeEnvironment } from "./runtime_environment.ts";
import type { ProducedBy } from "../../storage/producer/producer_checks.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";
import type {
  CoordinatorResult,
  CoordinatorShard,
  ProducerIdAndEpoch,
  TransactionMarker,
} from "./shard.ts";

export interface CoordinatorRuntimeOptions<T, S extends CoordinatorShard<T>>
  extends RuntimeEnvironment<T, S> {
  /** The topic whose partitions hold the state. */
  readonly topic: string;
  /** The log of a partition of it, while this node leads that. */
  readonly ledLog: (partition: number) => CoordinatorLog | undefined;
}

export class CoordinatorRuntime<T, S extends CoordinatorShard<T>> {
  private readonly runtimes = new Map<number, PartitionRuntime<T, S>>();
  /** Logs are loaded one after the other. */
  private loading: Promise<void> = Promise.resolve();
  private closed = false;

  constructor(private readonly options: CoordinatorRuntimeOptions<T, S>) {}

  /** The partition whose shard a key belongs to, or undefined while the topic does not exist. */
  partitionOf(key: string): number | undefined {
    const count = this.partitionCount(this.options.image());
    return count === 0 ? undefined : hashOf(key) % count;
  }

  private partitionCount(image: MetadataImage): number {
    return image.topicsByName.get(this.options.topic)?.partitions.length ?? 0;
  }

  /** Loads what this node leads at the start. */
  start(): void {
    this.followLeaders();
  }

  /** Follows a new image of the metadata, which the replicas have followed already. */
  onImage(image: MetadataImage, changes: ImageChanges): void {
    this.followLeaders();
    for (const runtime of this.runtimes.values()) runtime.onImage(image, changes);
  }

  private followLeaders(): void {
    const count = this.partitionCount(this.options.image());
    for (const partition of [...this.runtimes.keys()]) {
      if (partition >= count) this.giveUp(partition);
    }
    for (let partition = 0; partition < count; partition++) this.followLeader(partition);
  }

  private followLeader(partition: number): void {
    const log = this.options.ledLog(partition);
    const known = this.runtimes.get(partition);
    if (log !== undefined && known?.goesOnIn(log) === true) return;
    if (known !== undefined) this.giveUp(partition);
    if (log !== undefined) this.load(partition, log);
  }

  private giveUp(partition: number): void {
    this.runtimes.get(partition)?.unload(new KafkaError("NOT_COORDINATOR"));
    this.runtimes.delete(partition);
  }

  private load(partition: number, log: CoordinatorLog): void {
    if (this.closed) return;
    const runtime = new PartitionRuntime(partition, log, this.options, (failed) => {
      if (this.runtimes.get(partition) !== failed) return;
      this.runtimes.delete(partition);
      // In a later turn: what made the append fail may be on its way here as a new image.
      this.options.defer(() => {
        if (!this.closed && !this.runtimes.has(partition)) this.followLeader(partition);
      });
    });
    this.runtimes.set(partition, runtime);
    this.loading = this.loading.then(() => runtime.load());
  }

  /** The shard of a key at work. Throws NOT_COORDINATOR where this node does not have it, or is cut off. */
  private runtimeOf(partition: number | undefined): PartitionRuntime<T, S> {
    const runtime = partition === undefined ? undefined : this.runtimes.get(partition);
    if (runtime === undefined || runtime.isCutOff) throw new KafkaError("NOT_COORDINATOR");
    return runtime;
  }

  /** Runs a command on the shard of `key`: see `PartitionRuntime.write`. */
  async write<R>(key: string, command: (shard: S) => CoordinatorResult<T, R>): Promise<R> {
    return await this.runtimeOf(this.partitionOf(key)).write(command);
  }

  /** Begins to ask about a producer's transaction: see `PartitionRuntime.beginVerification`. */
  beginVerification(
    key: string,
    producer: ProducedBy,
    bumpsEpoch: boolean,
  ): VerificationGuard | null {
    return this.runtimeOf(this.partitionOf(key)).beginVerification(producer, bumpsEpoch);
  }

  /** Runs a command within a transaction: see `PartitionRuntime.writeTransactional`. */
  async writeTransactional<R>(
    key: string,
    producer: ProducerIdAndEpoch,
    guard: VerificationGuard | null,
    command: (shard: S) => CoordinatorResult<T, R>,
  ): Promise<R> {
    const runtime = this.runtimeOf(this.partitionOf(key));
    return await runtime.writeTransactional(producer, guard, command);
  }

  /** Ends a transaction in a partition: see `PartitionRuntime.completeTransaction`. */
  async completeTransaction(partition: number, marker: TransactionMarker): Promise<void> {
    await this.runtimeOf(partition).completeTransaction(marker);
  }

  /** Asks the shard of `key`: see `PartitionRuntime.read`. */
  async read<R>(key: string, question: (shard: S) => R): Promise<R> {
    return await this.runtimeOf(this.partitionOf(key)).read(question);
  }

  /** Asks the shard of `key` what takes long: see `PartitionRuntime.readInSteps`. */
  async readInSteps<R>(key: string, question: (shard: S) => Steps<R>): Promise<R> {
    return await this.runtimeOf(this.partitionOf(key)).readInSteps(question);
  }

  /**
   * Asks every shard of this node; those that cannot be served are left out. Throws
   * COORDINATOR_LOAD_IN_PROGRESS while one is loading.
   */
  async readAll<R>(question: (shard: S) => Steps<R>): Promise<R[]> {
    const answers: R[] = [];
    await Promise.all(Array.from(this.runtimes.values(), async (runtime) => {
      try {
        answers.push(await runtime.readInSteps(question, true));
      } catch (error) {
        if (!(error instanceof KafkaError && error.errorName === "NOT_COORDINATOR")) throw error;
      }
    }));
    return answers;
  }

  /**
   * Serves nothing more, appends what is still to be appended, gives its answers a turn of the event
   * loop to leave, and gives up all shards.
   */
  async close(): Promise<void> {
    this.closed = true;
    for (const runtime of this.runtimes.values()) runtime.stop();
    await new Promise<void>((resolve) => this.options.defer(resolve));
    this.abandon();
  }

  /** Gives up all shards at once. */
  abandon(): void {
    this.closed = true;
    for (const partition of [...this.runtimes.keys()]) this.giveUp(partition);
  }
}
