/**
 * The group coordinator manages groups and their committed offsets for the `__consumer_offsets`
 * partitions that this broker leads.
 */
import { GROUP_METADATA_TOPIC } from "../../config/internal_topics.ts";
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { Steps } from "../../lib/async/steps.ts";
import type { BudgetUsage } from "../../lib/budget_usage.ts";
import { LazyModule } from "../../lib/os/lazy_module.ts";
import type { Random } from "../../lib/random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { GroupRecord } from "../../protocol/group_records/mod.ts";
import type { CompressionId } from "../../protocol/records/compression/compression.ts";
import type { ProducerFields } from "../../storage/producer/producer_checks.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";
import { leaderLog } from "../runtime/coordinator_log.ts";
import { CoordinatorRuntime } from "../runtime/coordinator_runtime.ts";
import type { CoordinatorResult, ProducerIdAndEpoch, TransactionMarker } from "../runtime/shard.ts";
import type { ShareStatePersister } from "../share/persister.ts";
import { GroupSettings } from "./group_settings.ts";
import type { GroupShard } from "./group_shard.ts";
import { ShareStateOperations } from "./share/state_operations.ts";
import { toClientError } from "../runtime/client_error.ts";

export { GROUP_METADATA_TOPIC };

/** The group protocols are loaded once the cluster has a `__consumer_offsets` topic. */
export const groupShardModule = new LazyModule(() => import("./shard_module.ts"), [
  // This native library takes as long to load as a whole part.
  new LazyModule(() => import("../../lib/crypto/xxh3.ts")),
  new LazyModule(() => import("./generated/shard_module_1_imports.js")),
  new LazyModule(() => import("./generated/shard_module_2_imports.js")),
  new LazyModule(() => import("./generated/shard_module_3_imports.js")),
  new LazyModule(() => import("./generated/shard_module_4_imports.js")),
]);

/** The `group.version` feature level that enables the consumer protocol (KIP-848). */
const CONSUMER_PROTOCOL_LEVEL = 1;
/** The `streams.version` feature level that enables streams groups (KIP-1071). */
const STREAMS_PROTOCOL_LEVEL = 1;

function translateError(error: unknown): unknown {
  return error instanceof KafkaError ? toClientError(error) : error;
}

export interface GroupCoordinatorOptions {
  readonly config: BrokerConfig;
  /** The limit of the `StateBudget` (default: none). */
  readonly stateBytesMax?: () => number;
  readonly replicas: ReplicaManager;
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: LogOutput;
  readonly scheduler: Scheduler;
  readonly sharePersister: ShareStatePersister;
  /** Runs a callback in a later event loop iteration. */
  readonly defer: (run: () => void) => void;
}

export class GroupCoordinator {
  readonly settings: GroupSettings;
  readonly share: ShareStateOperations;
  /** How often a heartbeat has bumped the epoch of a share group. */
  shareRebalances = 0;
  /** How often a heartbeat has bumped the epoch of a streams group. */
  streamsRebalances = 0;
  /** The monotonic time of the last transactional offset commit. */
  lastTransactionalCommitMs = -Infinity;
  private readonly runtime: CoordinatorRuntime<GroupRecord, GroupShard>;

  constructor(private readonly options: GroupCoordinatorOptions) {
    const { config, replicas, image } = options;
    this.settings = new GroupSettings(config, image);
    this.share = new ShareStateOperations({
      ...options,
      persister: options.sharePersister,
      write: (groupId, command) => this.write(groupId, command),
      heartbeat: (groupId, command) => this.heartbeat(groupId, command),
    });
    this.runtime = new CoordinatorRuntime<GroupRecord, GroupShard>({
      ...options,
      topic: GROUP_METADATA_TOPIC,
      budget: {
        name: "groups",
        remedy: 'Delete unused groups with "takhin group delete".',
        bytesMax: options.stateBytesMax,
      },
      leaderLog: (partition) => leaderLog(replicas.find(GROUP_METADATA_TOPIC, partition)),
      get format() {
        return groupShardModule.get().groupRecords;
      },
      createShard: (context) =>
        new (groupShardModule.get().GroupShard)(
          context,
          this.settings,
          () => this.shareRebalances++,
          () => this.streamsRebalances++,
        ),
      appendLingerMs: () => config.number("group.coordinator.append.linger.ms"),
      compression: () => config.number("offsets.topic.compression.codec") as CompressionId,
      commitTimeoutMs: () => config.number("offsets.commit.timeout.ms"),
      loadBufferBytes: () => config.number("offsets.load.buffer.size"),
    });
  }

  get budget(): BudgetUsage {
    return this.runtime.budget.usage;
  }

  /** Whether the consumer protocol (KIP-848) is enabled. */
  get isConsumerProtocolEnabled(): boolean {
    const { config, image } = this.options;
    return config.list("group.coordinator.rebalance.protocols").includes("consumer") &&
      (image().features.get("group.version") ?? 0) >= CONSUMER_PROTOCOL_LEVEL;
  }

  /** Whether share groups (KIP-932) are enabled. */
  get isShareProtocolEnabled(): boolean {
    return (this.options.image().features.get("share.version") ?? 0) > 0;
  }

  /** Whether streams groups (KIP-1071) are enabled. */
  get isStreamsProtocolEnabled(): boolean {
    const { config, image } = this.options;
    return config.list("group.coordinator.rebalance.protocols").includes("streams") &&
      (image().features.get("streams.version") ?? 0) >= STREAMS_PROTOCOL_LEVEL;
  }

  /**
   * Returns the group's `__consumer_offsets` partition, or undefined if the topic does not exist
   * yet.
   */
  partitionOf(groupId: string): number | undefined {
    return this.runtime.partitionOf(groupId);
  }

  start(): void {
    if (groupShardModule.isLoaded) this.runtime.start();
    else this.startOnceLoaded();
  }

  private startOnceLoaded(): void {
    const { image, logger } = this.options;
    if (!image().topicsByName.has(GROUP_METADATA_TOPIC)) return;
    groupShardModule.load().then(() => this.runtime.start()).catch((error) =>
      logger.error("failed to start the group coordinator", {
        error: String(error),
        remedy: "restart the node",
      })
    );
  }

  onImage(image: MetadataImage, changes: ImageChanges): void {
    if (groupShardModule.isLoaded) this.runtime.onImage(image, changes);
    else this.startOnceLoaded();
  }

  /**
   * Runs a command on the group's shard. Throws the command's `KafkaError`, or
   * COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE or NOT_COORDINATOR.
   */
  async write<R>(
    groupId: string,
    command: (shard: GroupShard) => CoordinatorResult<GroupRecord, R>,
  ): Promise<R> {
    try {
      return await this.runtime.write(groupId, command);
    } catch (error) {
      throw translateError(error);
    }
  }

  /**
   * Like `write`, for a command that reads no committed offsets. If it changes nothing, it does not
   * wait for other clients' commits, which a slow fsync or follower can delay.
   */
  heartbeat<R>(
    groupId: string,
    command: (shard: GroupShard) => CoordinatorResult<GroupRecord, R>,
  ): Promise<R> {
    return this.write(groupId, (shard) => {
      return { ...command(shard), dependsBelow: shard.membershipEndOffset };
    });
  }

  /**
   * Resolves if no other broker has taken over the group, so that a following read is not stale.
   * Throws the same errors as `write`.
   */
  async confirmLeadership(groupId: string): Promise<void> {
    try {
      await this.runtime.confirmLeadership(groupId, groupShardModule.get().NO_OP_RECORD);
    } catch (error) {
      throw translateError(error);
    }
  }

  /** See `CoordinatorRuntime.whenCreated`. */
  whenCreated(): Promise<void> {
    return this.runtime.whenCreated();
  }

  /** Starts verifying a producer's transaction. See `PartitionLog.beginVerification`. */
  beginVerification(
    groupId: string,
    producer: ProducerFields,
    bumpsEpoch: boolean,
  ): VerificationGuard | null {
    try {
      return this.runtime.beginVerification(groupId, producer, bumpsEpoch);
    } catch (error) {
      throw translateError(error);
    }
  }

  /**
   * Like `write`, but appends the records in the producer's transaction. Also throws the log's
   * producer validation errors.
   */
  async writeTransactional<R>(
    groupId: string,
    producer: ProducerIdAndEpoch,
    guard: VerificationGuard | null,
    command: (shard: GroupShard) => CoordinatorResult<GroupRecord, R>,
  ): Promise<R> {
    this.lastTransactionalCommitMs = this.options.clock.monotonic();
    try {
      return await this.runtime.writeTransactional(groupId, producer, guard, command);
    } catch (error) {
      throw translateError(error);
    }
  }

  /** Writes a transaction marker to a `__consumer_offsets` partition. Throws the log's errors. */
  completeTransaction(partition: number, marker: TransactionMarker): Promise<void> {
    return this.runtime.completeTransaction(partition, marker);
  }

  /** Runs a query on the group's shard. Throws the same errors as `write`. */
  async read<R>(groupId: string, query: (shard: GroupShard) => R): Promise<R> {
    try {
      return await this.runtime.read(groupId, query);
    } catch (error) {
      throw translateError(error);
    }
  }

  /** Runs a long query incrementally. The shard's state may change between steps. */
  async readInSteps<R>(groupId: string, query: (shard: GroupShard) => Steps<R>): Promise<R> {
    try {
      return await this.runtime.readInSteps(groupId, query);
    } catch (error) {
      throw translateError(error);
    }
  }

  /** See `CoordinatorRuntime.loadedShards`. */
  get loadedShards(): { shards: GroupShard[]; isComplete: boolean } {
    return this.runtime.loadedShards;
  }

  /** Like `readInSteps`, but queries every shard on this broker. */
  async readAll<R>(query: (shard: GroupShard) => Steps<R>): Promise<R[]> {
    try {
      return await this.runtime.readAll(query);
    } catch (error) {
      throw translateError(error);
    }
  }

  /**
   * Shuts down gracefully: appends buffered records and fails pending requests with
   * NOT_COORDINATOR.
   */
  close(): Promise<void> {
    return this.runtime.close();
  }

  /** Drops all state immediately, as in a crash. */
  abandon(): void {
    this.runtime.abandon();
  }
}
