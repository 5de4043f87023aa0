/**
 * Manages this broker's replicas. Applies each metadata image by opening and deleting logs,
 * switching between leader and follower, and updating log configs.
 */
import type { TopicTrafficRegistry } from "../../metrics/topic_traffic.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { partitionDirectoryName } from "../../storage/topic_partition.ts";
import { claimDirectories } from "../log_dirs/claimed_directories.ts";
import { CorruptReplica } from "./corrupt_replica.ts";
import type { ImageChanges } from "../image/apply.ts";
import { compareImages } from "../image/compare.ts";
import {
  configResourceKey,
  ConfigResourceType,
  EMPTY_IMAGE,
  type MetadataImage,
  type PartitionImage,
  partitionOf,
  type TopicImage,
} from "../image/metadata_image.ts";
import { mirrorTopicOf } from "../image/mirror_topics.ts";
import { PendingLogDeletions } from "./pending_log_deletions.ts";
import { NewReplicas } from "./new_replicas.ts";
import type { ReplicaTiering } from "./replica_tiering.ts";
import { Partition } from "./partition.ts";
import {
  ReplicaDirectories,
  type ReplicaDirectoriesOptions,
} from "../log_dirs/replica_directories.ts";
import { OFFLINE, type Replica, ReplicaOpener } from "./replica_opener.ts";
import type { ReplicationThrottle } from "../replication/replication_throttle.ts";
import { Replication, type ReplicationOptions } from "../replication/replication.ts";
import { IsrRemoval } from "../isr_removal.ts";
import { IsrRemovals } from "../replication/isr_removals.ts";
import { ReplicaRepairs } from "../repair/replica_repairs.ts";
import type { SlowBroker } from "../../protocol/wait_report.ts";
import { StartupLogs } from "./startup_logs.ts";
import { TopicLogConfigs } from "./topic_log_configs.ts";
import { TRANSACTION_STATE_TOPIC } from "../../config/internal_topics.ts";

export interface ReplicaManagerOptions extends ReplicationOptions, ReplicaDirectoriesOptions {
  readonly scheduler: Scheduler;
  /** Per-topic traffic metrics. If omitted, traffic is not recorded. */
  readonly traffic?: TopicTrafficRegistry;
}

/** A new replica whose log will be created on first use or shortly in the background. */
const PENDING = Symbol("pending");

/** The state of a local replica, or undefined if this broker does not host the partition. */
type Slot = Replica | typeof PENDING | undefined;

function isUsable(replica: Slot): replica is Partition {
  return replica instanceof Partition && !replica.log.isOffline;
}

export class ReplicaManager {
  private image: MetadataImage = EMPTY_IMAGE;
  /** Keyed by topic name and indexed by partition. The arrays are sparse. */
  private readonly replicas = new Map<string, Slot[]>();
  private readonly newReplicas: NewReplicas;
  private readonly pendingDeletions: PendingLogDeletions;
  private readonly byLog = new Map<PartitionLog, Partition>();
  private readonly logConfigs: TopicLogConfigs;
  private readonly opener: ReplicaOpener;
  /** The logs that were found on disk, from `recover` until `start`. */
  private startup: StartupLogs | null = null;
  private readonly directories: ReplicaDirectories;
  private readonly replication: Replication;
  private readonly resignations: IsrRemovals;
  readonly repairs: ReplicaRepairs;
  private isStopped = false;
  /** Set before `recover` if the broker has an object store. */
  tiering: ReplicaTiering | null = null;

  constructor(private readonly options: ReplicaManagerOptions) {
    const { logs, config } = options;
    logs.onFlushed((log, endOffset) => this.byLog.get(log)?.onFlushed(endOffset));
    logs.onOffline((log) => {
      this.directories.logFailed(log, this.byLog.get(log));
      this.byLog.get(log)?.notify();
    });
    config.onChange(() => this.reconfigureAll());
    this.logConfigs = new TopicLogConfigs(config, () => this.image);
    this.directories = new ReplicaDirectories(options, (old, log) => this.replaceLog(old, log));
    this.replication = new Replication(options, () => this.image, this.byLog);
    this.resignations = new IsrRemovals(options);
    this.repairs = new ReplicaRepairs({
      ...options,
      partitionOf: (log) => this.byLog.get(log),
      // The replica stays eligible to lead, because it can fetch the damaged ranges from any other.
      resign: (partition) => this.resignations.request(partition, IsrRemoval.UNWRITABLE),
    });
    logs.enableRepairs({
      check: (log) => this.repairs.check(log),
      leaderEpochOf: ({ topic, partition }) =>
        partitionOf(this.image, topic, partition)?.leaderEpoch,
    });
    const configOf = (topic: string) => this.logConfigs.of(topic);
    this.opener = new ReplicaOpener({
      ...options,
      replication: this.replication,
      placement: this.directories,
      configOf,
    });
    this.pendingDeletions = new PendingLogDeletions((partition) => logs.delete(partition));
    this.newReplicas = new NewReplicas(
      (topic, index) => void this.replicaOf(topic, index),
      () => {
        this.opener.logUnreachable();
        this.directories.reports.send();
      },
    );
  }

  /**
   * Recovers and opens the logs that `image` assigns to this broker, yielding to the event loop.
   * Other partition directories are renamed as strays. Nothing is replicated before `start`. Throws
   * `JobAbortedError` if recovery was stopped.
   */
  async recover(image: MetadataImage): Promise<void> {
    const { scheduler } = this.options;
    const startup = await scheduler.run(this.findLogs(image));
    await startup.recover();
    await scheduler.run(this.openAll(startup));
  }

  /** Whether `recover` found that an ISR or ELR replica may lack committed records. */
  get hasLostRecords(): boolean {
    return this.opener.hasLostRecords;
  }

  /** Starts replication. The metadata may have changed in any way since `recover`. */
  start(image: MetadataImage): void {
    if (this.startup === null) runToCompletion(this.openAll(runToCompletion(this.findLogs(image))));
    const { future } = this.startup!.partitionDirs;
    this.startup = null;
    const changes = compareImages(this.image, image);
    const recovered = [...this.byLog.keys()];
    this.applyImage(image, { ...changes, topics: new Set(image.topicsById.keys()) });
    this.directories.resumeMoves(recovered, future, (log) => this.byLog.has(log));
    this.replication.start();
    this.repairs.start();
  }

  /** Resolves once the controller knows the directories of the open replicas, or a request has failed. */
  directoriesReported(): Promise<void> {
    return this.directories.reports.whenIdle();
  }

  private *findLogs(image: MetadataImage): Steps<StartupLogs> {
    const { logs, config } = this.options;
    const { partitionDirectories, directories } = logs;
    this.setImage(image);
    logs.removeDeletedDirectories(config.number("log.segment.delete.delay.ms"));
    const claimed = yield* claimDirectories({
      ...this.options,
      files: logs.logEnvironment.files,
      partitionDirectories,
      directories,
      image,
    });
    const configOf = (topic: string) => this.logConfigs.of(topic);
    return this.startup = new StartupLogs({ ...this.options, configOf }, image, claimed);
  }

  private *openAll(startup: StartupLogs): Steps<void> {
    for (const topic of this.image.topicsByName.values()) {
      const slots: Slot[] = [];
      for (const [index, { replicas }] of topic.partitions.entries()) {
        yield;
        if (this.isStopped) return;
        if (!replicas.includes(this.options.nodeId)) continue;
        this.replicas.set(topic.name, slots);
        slots[index] = this.open(topic, index, startup);
      }
    }
  }

  private setImage(image: MetadataImage): void {
    this.image = image;
    this.logConfigs.clear();
  }

  /** Applies a new metadata image. */
  applyImage(image: MetadataImage, changes: ImageChanges): void {
    // The logs are being closed. Later changes are applied at the next startup.
    if (this.isStopped) return;
    this.setImage(image);
    for (const topic of changes.removedTopics.values()) this.removeTopic(topic);
    // Configs come first: a smaller ISR must not commit under an older min.insync.replicas.
    const isChanged = (name: string): boolean =>
      changes.configs.has(configResourceKey(ConfigResourceType.TOPIC, name));
    const affectsMarkers = isChanged(TRANSACTION_STATE_TOPIC);
    for (const name of this.replicas.keys()) {
      if (affectsMarkers || isChanged(name)) this.reconfigure(name);
    }
    for (const id of changes.topics) {
      const topic = image.topicsById.get(id);
      if (topic !== undefined) this.applyTopic(topic);
    }
    if (changes.brokers) this.replication.brokersChanged();
    this.pendingDeletions.deleteInSteps(this.options.scheduler);
    this.newReplicas.createInSteps(this.options.scheduler);
    this.directories.reports.send();
  }

  /** Resolves once the logs of all new replicas are created. Undefined if none are pending. */
  get allCreated(): Promise<void> | undefined {
    return this.newReplicas.allCreated;
  }

  /** Retries creating the logs that did not fit on their disks. */
  retryNewLogs(): void {
    const { awaitingSpace } = this.opener;
    if (awaitingSpace.length === 0 || this.isStopped || this.startup !== null) return;
    for (const { topic, partition } of awaitingSpace.splice(0)) {
      const slots = this.replicas.get(topic);
      if (slots?.[partition] !== OFFLINE) continue;
      slots[partition] = PENDING;
      this.newReplicas.add(topic, partition);
    }
    this.newReplicas.createInSteps(this.options.scheduler);
  }

  /** Retries one recovery that ran out of space. It blocks, so each log gets a single retry. */
  retryRecovery(): void {
    if (this.isStopped || this.startup !== null) return;
    for (const [name, { topic, partition, startup }] of this.opener.awaitingRecovery) {
      if (!startup.recoverAgain(name, this.image)) continue;
      const image = this.image.topicsByName.get(topic)!;
      const replica = this.replicas.get(topic)![partition] = this.open(image, partition, startup);
      this.opener.awaitingRecovery.delete(name);
      this.applyTopic(image);
      if (replica instanceof Partition) {
        if (replica.log.isUnderRepair) this.repairs.check(replica.log);
        replica.log.integrity?.onOpened();
      }
      return this.newReplicas.createInSteps(this.options.scheduler);
    }
  }

  private applyTopic(topic: TopicImage): void {
    const { nodeId } = this.options;
    const slots = this.replicas.get(topic.name) ?? [];
    topic.partitions.forEach((image, index) => {
      if (!image.replicas.includes(nodeId)) return this.removeReplica(slots, topic.name, index);
      const replica = slots[index];
      if (replica instanceof Partition) this.applyPartition(replica, image);
      else if (replica instanceof CorruptReplica) this.applyCorrupt(slots, replica, image);
      if (slots[index] !== undefined) return;
      slots[index] = PENDING;
      this.newReplicas.add(topic.name, index);
    });
    if (slots.some((replica) => replica !== undefined)) this.replicas.set(topic.name, slots);
    else this.replicas.delete(topic.name);
  }

  private applyPartition(partition: Partition, image: PartitionImage): void {
    const { image: before } = partition;
    if (before === image) return;
    this.tiering?.prepare(partition, image);
    this.replication.applyImage(partition, image);
    this.tiering?.update(partition);
    this.repairs.onPartitionChanged(partition);
    if (before?.directories !== image.directories) this.directories.check(partition, image);
  }

  private applyCorrupt(slots: Slot[], replica: CorruptReplica, image: PartitionImage): void {
    const { nodeId, logger } = this.options;
    replica.image = image;
    if (!replica.isLedByOther(nodeId)) {
      this.replication.comparison.update(replica);
      return this.directories.markLost(replica);
    }
    logger.warn(
      "replacing corrupt log by replicating it from the leader; the old files are preserved",
      {
        log: `${replica.topic}-${replica.index}`,
        leader: image.leader,
      },
    );
    this.removeReplica(slots, replica.topic, replica.index);
  }

  /** Returns the local replica, creating its log first if that is pending. */
  private replicaOf(topic: string, index: number): Replica | undefined {
    const slots = this.replicas.get(topic);
    const replica = slots?.[index];
    if (replica !== PENDING) return replica;
    const image = this.image.topicsByName.get(topic)!;
    const opened = slots![index] = this.open(image, index, null);
    if (opened instanceof Partition) this.applyPartition(opened, image.partitions[index]);
    return opened;
  }

  private open(topic: TopicImage, index: number, startup: StartupLogs | null): Replica {
    this.pendingDeletions.deleteNow(
      partitionDirectoryName({ topic: topic.name, partition: index }),
    );
    const replica = this.opener.open(topic, index, startup);
    if (!(replica instanceof Partition)) return replica;
    replica.mirror = mirrorTopicOf(this.image, topic.name);
    this.byLog.set(replica.log, replica);
    if (!startup?.partitionDirs.current.has(replica.log.name)) {
      this.tiering?.onCreated(replica, topic.partitions[index]);
    }
    return replica;
  }

  private removeReplica(slots: Slot[], topic: string, index: number): void {
    const replica = slots[index];
    slots[index] = undefined;
    if (replica === undefined || replica === PENDING) return;
    this.pendingDeletions.add({ topic, partition: index });
    this.opener.awaitingRecovery.delete(partitionDirectoryName({ topic, partition: index }));
    if (replica === OFFLINE) return;
    if (replica instanceof CorruptReplica) return this.replication.comparison.remove(replica);
    this.directories.moves.remove(replica.log);
    this.byLog.delete(replica.log);
    this.replication.remove(replica);
    this.tiering?.remove(replica);
    replica.notify();
  }

  private removeTopic({ name }: TopicImage): void {
    const slots = this.replicas.get(name);
    if (slots === undefined) return;
    this.replicas.delete(name);
    this.options.traffic?.remove(name);
    slots.forEach((_, index) => this.removeReplica(slots, name, index));
  }

  private reconfigure(topic: string): void {
    // Logs that are not open yet get the current config when they are opened.
    const open = this.replicas.get(topic)?.filter((replica) => replica instanceof Partition) ?? [];
    if (open.length === 0) return;
    const config = this.logConfigs.of(topic);
    const mirror = mirrorTopicOf(this.image, topic);
    for (const replica of open) {
      // A higher minimum may need a follower that is being kept out of the ISR.
      const hasNewMinimum = replica.log.config.minInsyncReplicas !== config.minInsyncReplicas;
      if (replica.mirror !== mirror || hasNewMinimum) replica.notifySoon();
      replica.mirror = mirror;
      replica.log.config = config;
      const future = this.options.logs.futures.of(replica.log.partition);
      if (future !== undefined) future.log.config = config;
      this.tiering?.update(replica);
    }
  }

  private reconfigureAll(): void {
    this.logConfigs.clear();
    for (const topic of this.replicas.keys()) this.reconfigure(topic);
  }

  private replaceLog(old: PartitionLog, log: PartitionLog): void {
    const partition = this.byLog.get(old)!;
    this.byLog.delete(old);
    this.byLog.set(log, partition);
    partition.replaceLog(log);
    if (log.isUnderRepair) this.repairs.check(log);
  }

  /**
   * Moves a replica to another log directory, or records the preference if the replica does not
   * exist yet. Cancels a move to a different directory. Throws `KafkaError` with the
   * AlterReplicaLogDirs error code.
   */
  alterLogDirectory(topic: string, index: number, path: string): void {
    const topicPartition = { topic, partition: index };
    const directory = this.directories.requireTarget(topicPartition, path);
    const replica = this.replicas.get(topic)?.[index];
    if (replica === undefined || replica === PENDING) {
      this.directories.prefer(topicPartition, directory);
    }
    this.directories.move(this.require(topic, index, "REPLICA_NOT_AVAILABLE").log, directory);
  }

  /**
   * Whether this broker is an isolated leader that has probably been replaced
   * (`Partition.isIsolated`).
   */
  isIsolatedLeader(topic: string, index: number): boolean {
    return this.replication.isOutOfSession && this.find(topic, index)?.isIsolated === true;
  }

  /** Whether this broker has lost contact with the controller and with the followers of all its partitions. */
  get isBrokerIsolated(): boolean {
    return this.replication.isIsolated;
  }

  /** False if no partition is isolated. */
  get mayBeIsolated(): boolean {
    return this.replication.isOutOfSession;
  }

  /** The broker that the controller considers slow. This broker learns of it only by reporting a delay. */
  get slowBroker(): SlowBroker | null {
    return this.replication.waits.slowBroker;
  }

  /** Whether the controller bypasses another broker. Only a broker that waits for it learns of that. */
  isBypassed(brokerId: number): boolean {
    return this.replication.waits.bypassedIds.includes(brokerId);
  }

  /** Whether the controller has reported an election that is missing from this broker's metadata. */
  get hasMissedElection(): boolean {
    return this.replication.waits.hasMissedElection;
  }

  maxFollowerLag(): Steps<number | null> {
    return this.replication.fetchers.maxLag(this.openPartitions);
  }

  /** The leader-side replication throttle. */
  get leaderThrottle(): ReplicationThrottle {
    return this.replication.leaderThrottle;
  }

  /** Records a follower's fetch as a sign of liveness. */
  onFollowerFetch(brokerId: number): void {
    this.replication.onFollowerFetch(brokerId);
  }

  onFollowerDisconnected(brokerId: number): void {
    this.replication.onFollowerDisconnected(brokerId);
  }

  /** Shuts down gracefully, completing pending log deletions first. */
  close(): void {
    this.pendingDeletions.deleteAll();
    this.stop();
  }

  /**
   * Stops replication, log creation and replica moves. The next startup resumes the moves and
   * creates any missing logs.
   */
  stop(): void {
    this.isStopped = true;
    this.replication.stop();
    this.repairs.stop();
    this.resignations.stop();
    this.newReplicas.clear();
    this.directories.stop();
  }

  /** The partitions whose logs are open. */
  get openPartitions(): IterableIterator<Partition> {
    return this.byLog.values();
  }

  /** Returns the total and offline numbers of local replicas. */
  countReplicas(): { all: number; offline: number } {
    const counts = { all: 0, offline: 0 };
    for (const replica of [...this.replicas.values()].flat()) {
      if (replica === undefined) continue;
      counts.all++;
      if (!isUsable(replica) && replica !== PENDING) counts.offline++;
    }
    return counts;
  }

  /** Whether `find` and `require` would first create the log, so that a loop over them must yield. */
  isPending(topic: string, index: number): boolean {
    return this.replicas.get(topic)?.[index] === PENDING;
  }

  /** Returns the partition if this broker has an online replica of it. */
  find(topic: string, index: number): Partition | undefined {
    const replica = this.replicaOf(topic, index);
    return isUsable(replica) ? replica : undefined;
  }

  /** This broker's replica, if it is offline because its log is corrupt. */
  findCorrupt(topic: string, index: number): CorruptReplica | undefined {
    const replica = this.replicas.get(topic)?.[index];
    return replica instanceof CorruptReplica ? replica : undefined;
  }

  /**
   * Returns the partition. Throws KAFKA_STORAGE_ERROR if its log is offline, `notHere` if it is
   * hosted only on other brokers, and UNKNOWN_TOPIC_OR_PARTITION if it does not exist.
   */
  require(
    topic: string,
    index: number,
    notHostedError: ErrorName = "NOT_LEADER_OR_FOLLOWER",
  ): Partition {
    const replica = this.replicaOf(topic, index);
    if (isUsable(replica)) return replica;
    if (replica !== undefined) {
      throw new KafkaError(
        "KAFKA_STORAGE_ERROR",
        `Partition ${topic}-${index} is in an offline log directory`,
      );
    }
    throw new KafkaError(
      partitionOf(this.image, topic, index) === undefined
        ? "UNKNOWN_TOPIC_OR_PARTITION"
        : notHostedError,
    );
  }
}
