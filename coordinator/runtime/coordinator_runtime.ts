/**
 * Manages a coordinator's shards, one for each partition of its topic that this broker leads. A
 * shard is loaded when the broker becomes the leader and unloaded when it loses leadership.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { hashOf } from "../../lib/crypto/java_hash.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { CoordinatorLog } from "./coordinator_log.ts";
import { PartitionRuntime } from "./partition_runtime.ts";
import type { RuntimeEnvironment } from "./runtime_environment.ts";
import type { ProducerFields } from "../../storage/producer/producer_checks.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";
import type {
  CoordinatorResult,
  CoordinatorShard,
  ProducerIdAndEpoch,
  TransactionMarker,
} from "./shard.ts";
import { type BudgetOptions, StateBudget } from "./state_budget.ts";

export interface CoordinatorRuntimeOptions<T, S extends CoordinatorShard<T>>
  extends RuntimeEnvironment<T, S> {
  /** The internal topic that stores the state. */
  readonly topic: string;
  readonly budget: BudgetOptions;
  /** Returns a partition's log, or undefined if this broker is not its leader. */
  readonly leaderLog: (partition: number) => CoordinatorLog | undefined;
}

export class CoordinatorRuntime<T, S extends CoordinatorShard<T>> {
  private readonly runtimes = new Map<number, PartitionRuntime<T, S>>();
  /** Partitions are loaded one at a time. */
  private loading: Promise<void> = Promise.resolve();
  readonly budget: StateBudget<T>;
  private closed = false;
  /** Set while the logs of a new topic are being created. Requests wait for it. */
  private creating: Promise<void> | null = null;
  private hasTopic = false;

  constructor(private readonly options: CoordinatorRuntimeOptions<T, S>) {
    const { topic, budget, logger, clock } = options;
    this.budget = new StateBudget(topic, budget, logger, clock);
  }

  /** Returns the partition that owns a key, or undefined if the topic does not exist. */
  partitionOf(key: string): number | undefined {
    const count = this.partitionCount(this.options.image());
    return count === 0 ? undefined : hashOf(key) % count;
  }

  private partitionCount(image: MetadataImage): number {
    return image.topicsByName.get(this.options.topic)?.partitions.length ?? 0;
  }

  /** Loads the partitions that this broker leads at startup. */
  start(): void {
    this.hasTopic = this.partitionCount(this.options.image()) > 0;
    this.syncLeadership();
  }

  /** Applies a new metadata image. The replica manager must have applied it first. */
  onImage(image: MetadataImage, changes: ImageChanges): void {
    const hadTopic = this.hasTopic;
    this.hasTopic = this.partitionCount(image) > 0;
    if (this.hasTopic && !hadTopic && this.creating === null) this.createLogs();
    if (this.creating === null || this.runtimes.size > 0) this.syncLeadership();
    for (const runtime of this.runtimes.values()) runtime.onImage(image, changes);
  }

  /** The first lookup of a log creates it, and creating 50 in one go would block the event loop. */
  private *lookUpLogs(): Steps<void> {
    const { image, leaderLog } = this.options;
    for (let index = 0; !this.closed && index < this.partitionCount(image()); index++) {
      leaderLog(index);
      yield;
    }
  }

  private createLogs(): void {
    const lookups = this.options.scheduler.run(this.lookUpLogs());
    if (lookups === undefined) return;
    this.creating = lookups.then(async () => {
      if (!this.closed) this.syncLeadership();
      await this.loading;
      this.creating = null;
      if (!this.closed) this.syncLeadership();
    });
  }

  /** Resolves once the shards of a new topic are loaded. The waiting requests resume incrementally. */
  async whenCreated(): Promise<void> {
    if (this.creating === null) return;
    await this.creating;
    await this.options.scheduler.admit("io", this);
  }

  private syncLeadership(): void {
    const count = this.partitionCount(this.options.image());
    for (const partition of [...this.runtimes.keys()]) {
      if (partition >= count) this.unload(partition);
    }
    for (let partition = 0; partition < count; partition++) this.syncPartition(partition);
  }

  private syncPartition(partition: number): void {
    const log = this.options.leaderLog(partition);
    const current = this.runtimes.get(partition);
    if (log !== undefined && current?.tryContinueWith(log) === true) return;
    if (current !== undefined) this.unload(partition);
    if (log !== undefined) this.load(partition, log);
  }

  private unload(partition: number): void {
    this.runtimes.get(partition)?.unload(new KafkaError("NOT_COORDINATOR"));
    this.runtimes.delete(partition);
  }

  private load(partition: number, log: CoordinatorLog): void {
    if (this.closed) return;
    const runtime = new PartitionRuntime(partition, log, this.options, (failed) => {
      if (this.runtimes.get(partition) !== failed) return;
      this.runtimes.delete(partition);
      // Defer the reload, because a metadata image that explains the failure may be about to
      // arrive.
      this.options.defer(() => {
        if (!this.closed && !this.runtimes.has(partition)) this.syncPartition(partition);
      });
    }, this.budget);
    this.runtimes.set(partition, runtime);
    this.loading = this.loading.then(() => runtime.load());
  }

  /**
   * Throws NOT_COORDINATOR if this broker does not own the partition or may have lost its
   * leadership.
   */
  private runtimeOf(partition: number | undefined): PartitionRuntime<T, S> {
    const runtime = partition === undefined ? undefined : this.runtimes.get(partition);
    if (runtime === undefined || runtime.mayBeStale) throw new KafkaError("NOT_COORDINATOR");
    return runtime;
  }

  /** Runs a command on the shard that owns `key`. See `PartitionRuntime.write`. */
  async write<R>(key: string, command: (shard: S) => CoordinatorResult<T, R>): Promise<R> {
    if (this.creating !== null) await this.whenCreated();
    return await this.runtimeOf(this.partitionOf(key)).write(command);
  }

  /** Confirms that this broker still owns `key`. See `PartitionRuntime.confirmLeadership`. */
  async confirmLeadership(key: string, noOp: T): Promise<void> {
    if (this.creating !== null) await this.whenCreated();
    await this.runtimeOf(this.partitionOf(key)).confirmLeadership(noOp);
  }

  /** Starts verifying a producer's transaction. See `PartitionRuntime.beginVerification`. */
  beginVerification(
    key: string,
    producer: ProducerFields,
    bumpsEpoch: boolean,
  ): VerificationGuard | null {
    return this.runtimeOf(this.partitionOf(key)).beginVerification(producer, bumpsEpoch);
  }

  /** Runs a command within a transaction. See `PartitionRuntime.writeTransactional`. */
  async writeTransactional<R>(
    key: string,
    producer: ProducerIdAndEpoch,
    guard: VerificationGuard | null,
    command: (shard: S) => CoordinatorResult<T, R>,
  ): Promise<R> {
    if (this.creating !== null) await this.whenCreated();
    const runtime = this.runtimeOf(this.partitionOf(key));
    return await runtime.writeTransactional(producer, guard, command);
  }

  /** Ends a transaction in a partition. See `PartitionRuntime.completeTransaction`. */
  async completeTransaction(partition: number, marker: TransactionMarker): Promise<void> {
    if (this.creating !== null) await this.whenCreated();
    await this.runtimeOf(partition).completeTransaction(marker);
  }

  /** Queries the shard that owns `key`. See `PartitionRuntime.read`. */
  async read<R>(key: string, query: (shard: S) => R): Promise<R> {
    if (this.creating !== null) await this.whenCreated();
    return await this.runtimeOf(this.partitionOf(key)).read(query);
  }

  /** Runs a long query on the shard that owns `key`. See `PartitionRuntime.readInSteps`. */
  async readInSteps<R>(key: string, query: (shard: S) => Steps<R>): Promise<R> {
    if (this.creating !== null) await this.whenCreated();
    return await this.runtimeOf(this.partitionOf(key)).readInSteps(query);
  }

  /**
   * Queries all shards on this broker, skipping unavailable ones. Throws
   * COORDINATOR_LOAD_IN_PROGRESS if any is loading.
   */
  async readAll<R>(query: (shard: S) => Steps<R>): Promise<R[]> {
    if (this.creating !== null) await this.whenCreated();
    const results: R[] = [];
    await Promise.all(Array.from(this.runtimes.values(), async (runtime) => {
      try {
        results.push(await runtime.readInSteps(query, true));
      } catch (error) {
        if (!(error instanceof KafkaError && error.errorName === "NOT_COORDINATOR")) throw error;
      }
    }));
    return results;
  }

  /** For monitoring, which must not wait for replication. The state of the shards may be uncommitted. */
  get loadedShards(): { shards: S[]; isComplete: boolean } {
    const shards = [...this.runtimes.values()].flatMap((runtime) => runtime.activeShard ?? []);
    return { shards, isComplete: this.creating === null && shards.length === this.runtimes.size };
  }

  /** Waits for the loads in progress, and returns the shards that can append. Their state may be uncommitted. */
  async writableShards(): Promise<S[]> {
    await this.loading;
    return [...this.runtimes.values()].flatMap((runtime) => runtime.writableShard ?? []);
  }

  /** Runs `PartitionRuntime.writeInBackground` on each shard that can append, and sums the results. */
  async writeAll(partsOf: (shard: S) => Iterable<readonly T[]>): Promise<number> {
    let records = 0;
    for (const runtime of [...this.runtimes.values()]) {
      const shard = runtime.writableShard;
      if (shard !== null) records += await runtime.writeInBackground(partsOf(shard));
    }
    return records;
  }

  /**
   * Stops serving, appends pending records, waits one event loop iteration for their responses to
   * be sent, and unloads all shards.
   */
  async close(): Promise<void> {
    this.closed = true;
    for (const runtime of this.runtimes.values()) runtime.stop();
    await new Promise<void>((resolve) => this.options.defer(resolve));
    this.abandon();
  }

  /** Unloads all shards immediately. */
  abandon(): void {
    this.closed = true;
    for (const partition of [...this.runtimes.keys()]) this.unload(partition);
  }
}
