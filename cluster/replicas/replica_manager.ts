/**
 * The partitions that this node has replicas of, kept in step with the metadata image: logs are
 * opened and given up, leaders appointed, settings changed, as the image says.
 */
import type { TopicTraffics } from "../../metrics/topic_traffic.ts";
import { atOnce, type Pacer, type Steps } from "../../lib/async/pacer.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { partitionDirectoryName } from "../../storage/topic_partition.ts";
import { claimFolders } from "../log_dirs/claimed_directories.ts";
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
import { GivenUpLogs } from "./pending_log_deletions.ts";
import { NewReplicas } from "./new_replicas.ts";
import { Partition } from "./partition.ts";
import {
  ReplicaDirectories,
  type ReplicaDirectoriesOptions,
} from "../log_dirs/replica_directories.ts";
import { OFFLINE, type Replica, ReplicaOpener } from "./replica_opener.ts";
import type { ReplicationThrottle } from "../replication/replication_throttle.ts";
import { Replication, type ReplicationOptions } from "../replication/replication.ts";
import { StartupLogs } from "./startup_logs.ts";
import { TopicLogConfigs } from "./topic_log_configs.ts";

export interface ReplicaManagerOptions extends ReplicationOptions, ReplicaDirectoriesOptions {
  readonly pacer: Pacer;
  /** Where partitions count; absent: nowhere. */
  readonly traffic?: TopicTraffics;
}

/** A new replica whose log is made when it is first asked for, or a little later. */
const WAITING = Symbol("waiting");

/** What is known of a partition's replica here; undefined where this node has none. */
type Slot = Replica | typeof WAITING | undefined;

function isUsable(replica: Slot): replica is Partition {
  return replica instanceof Partition && !replica.log.isOffline;
}

export class ReplicaManager {
  private image: MetadataImage = EMPTY_IMAGE;
  /** By topic name, then partition number; holes where this node has no replica. */
  private readonly replicas = new Map<string, Slot[]>();
  private readonly newReplicas: NewReplicas;
  private readonly givenUp: GivenUpLogs;
  private readonly byLog = new Map<PartitionLog, Partition>();
  private readonly logConfigs: TopicLogConfigs;
  private readonly opener: ReplicaOpener;
  /** The logs that were found on disk, from `recover` until `start`. */
  private startup: StartupLogs | null = null;
  private readonly directories: ReplicaDirectories;
  private readonly replication: Replication;
  private isStopped = false;

  constructor(private readonly options: ReplicaManagerOptions) {
    const { logs, config } = options;
    logs.onFlushed((log, endOffset) => this.byLog.get(log)?.flushed(endOffset));
    logs.onOffline((log) => {
      this.directories.logFailed(log, this.byLog.get(log));
      this.byLog.get(log)?.notify();
    });
    config.onChange(() => this.reconfigureAll());
    this.logConfigs = new TopicLogConfigs(config, () => this.image);
    this.directories = new ReplicaDirectories(options, (old, log) => this.replaceLog(old, log));
    this.replication = new Replication(options, () => this.image, () => this.byLog.values());
    const configOf = (topic: string) => this.logConfigs.of(topic);
    this.opener = new ReplicaOpener({
      ...options,
      replication: this.replication,
      placement: this.directories,
      configOf,
    });
    this.givenUp = new GivenUpLogs((partition) => logs.delete(partition));
    this.newReplicas = new NewReplicas(
      (topic, index) => void this.replicaOf(topic, index),
      () => {
        this.opener.logUnreachable();
        this.directories.reports.send();
      },
    );
  }

  /**
   * Recovers and opens the logs that `image` assigns to this broker, yielding to the event loop; other
   * directories are put aside. Nothing is replicated before `start`. Throws `JobAbortedError` if
   * recovery was stopped.
   */
  async recover(image: MetadataImage): Promise<void> {
    const { pacer } = this.options;
    const startup = await pacer.run(this.findLogs(image));
    await startup.recover();
    await pacer.run(this.openAll(startup));
  }

  /** Whether `recover` found that an ISR or ELR replica may lack committed records. */
  get hasLostRecords(): boolean {
    return this.opener.hasLostRecords;
  }

  /** Starts replication. The metadata may have changed in any way since `recover`. */
  start(image: MetadataImage): void {
    if (this.startup === null) atOnce(this.openAll(atOnce(this.findLogs(image))));
    const { future } = this.startup!.folders;
    this.startup = null;
    const changes = compareImages(this.image, image);
    const recovered = [...this.byLog.keys()];
    this.applyImage(image, { ...changes, topics: new Set(image.topicsById.keys()) });
    this.directories.resumeMoves(recovered, future, (log) => this.byLog.has(log));
    this.replication.start();
  }

  /** Resolves once the controller knows the directories of the open replicas, or a request has failed. */
  directoriesReported(): Promise<void> {
    return this.directories.reports.settled();
  }

  private *findLogs(image: MetadataImage): Steps<StartupLogs> {
    const { logs, config } = this.options;
    const { folders, directories } = logs;
    this.setImage(image);
    logs.removeDeletedFolders(config.number("log.segment.delete.delay.ms"));
    const claimed = yield* claimFolders({ ...this.options, folders, directories, image });
    const configOf = (topic: string) => this.logConfigs.of(topic);
    return this.startup = new StartupLogs({ ...this.options, configOf }, image, claimed);
  }

  private *openAll(startup: StartupLogs): Steps<void> {
    for (const topic of this.image.topicsByName.values()) {
      const known: Slot[] = [];
      for (const [index, { replicas }] of topic.partitions.entries()) {
        yield;
        if (this.isStopped) return;
        if (!replicas.includes(this.options.nodeId)) continue;
        this.replicas.set(topic.name, known);
        known[index] = this.open(topic, index, startup);
      }
    }
  }

  private setImage(image: MetadataImage): void {
    this.image = image;
    this.logConfigs.clear();
  }

  /** Follows one new image. */
  applyImage(image: MetadataImage, changes: ImageChanges): void {
    // The logs are being closed. The next start handles whatever changes from here on.
    if (this.isStopped) return;
    this.setImage(image);
    for (const topic of changes.removedTopics.values()) this.removeTopic(topic);
    // Configs come first: a smaller ISR must not commit under an older min.insync.replicas.
    for (const name of this.replicas.keys()) {
      const key = configResourceKey(ConfigResourceType.TOPIC, name);
      if (changes.configs.has(key)) this.reconfigure(name);
    }
    for (const id of changes.topics) {
      const topic = image.topicsById.get(id);
      if (topic !== undefined) this.applyTopic(topic);
    }
    if (changes.brokers) this.replication.brokersChanged();
    this.givenUp.deleteInSteps(this.options.pacer);
    this.newReplicas.makeInSteps(this.options.pacer);
    this.directories.reports.send();
  }

  /** Fulfils once all replicas that are new have their logs; undefined where they do. */
  get allMade(): Promise<void> | undefined {
    return this.newReplicas.allMade;
  }

  private applyTopic(topic: TopicImage): void {
    const { nodeId } = this.options;
    const known = this.replicas.get(topic.name) ?? [];
    topic.partitions.forEach((image, index) => {
      if (!image.replicas.includes(nodeId)) return this.giveUp(known, topic.name, index);
      const replica = known[index];
      if (replica instanceof Partition) this.applyPartition(replica, image);
      else if (replica instanceof CorruptReplica) this.applyCorrupt(known, replica, image);
      if (known[index] !== undefined) return;
      known[index] = WAITING;
      this.newReplicas.add(topic.name, index);
    });
    if (known.some((replica) => replica !== undefined)) this.replicas.set(topic.name, known);
    else this.replicas.delete(topic.name);
  }

  private applyPartition(partition: Partition, image: PartitionImage): void {
    const { image: before } = partition;
    if (before === image) return;
    this.replication.applyImage(partition, image);
    if (before?.directories !== image.directories) this.directories.check(partition, image);
  }

  private applyCorrupt(known: Slot[], replica: CorruptReplica, image: PartitionImage): void {
    const { nodeId, logger } = this.options;
    replica.image = image;
    if (!replica.isLedByOther(nodeId)) {
      this.replication.comparison.update(replica);
      return this.directories.markLost(replica);
    }
    logger.warn("replicating a corrupt log again from its leader; the old files are kept aside", {
      log: `${replica.topic}-${replica.index}`,
      leader: image.leader,
    });
    this.giveUp(known, replica.topic, replica.index);
  }

  /** What this node has of a partition. */
  private replicaOf(topic: string, index: number): Replica | undefined {
    const known = this.replicas.get(topic);
    const replica = known?.[index];
    if (replica !== WAITING) return replica;
    const image = this.image.topicsByName.get(topic)!;
    const opened = known![index] = this.open(image, index, null);
    if (opened instanceof Partition) this.applyPartition(opened, image.partitions[index]);
    return opened;
  }

  private open(topic: TopicImage, index: number, startup: StartupLogs | null): Replica {
    this.givenUp.makeWay(partitionDirectoryName({ topic: topic.name, partition: index }));
    const replica = this.opener.open(topic, index, startup);
    if (replica instanceof Partition) this.byLog.set(replica.log, replica);
    return replica;
  }

  private giveUp(known: Slot[], topic: string, index: number): void {
    const replica = known[index];
    known[index] = undefined;
    if (replica === undefined || replica === WAITING) return;
    this.givenUp.add({ topic, partition: index });
    if (replica === OFFLINE) return;
    if (replica instanceof CorruptReplica) return this.replication.comparison.forget(replica);
    this.directories.moves.forget(replica.log);
    this.byLog.delete(replica.log);
    this.replication.forget(replica);
    replica.notify();
  }

  private removeTopic({ name }: TopicImage): void {
    const known = this.replicas.get(name);
    if (known === undefined) return;
    this.replicas.delete(name);
    this.options.traffic?.forget(name);
    known.forEach((_, index) => this.giveUp(known, name, index));
  }

  private reconfigure(topic: string): void {
    // A new topic's logs are not open yet, and take what applies when they are.
    const open = this.replicas.get(topic)?.filter((replica) => replica instanceof Partition) ?? [];
    if (open.length === 0) return;
    const config = this.logConfigs.of(topic);
    for (const replica of open) {
      replica.log.config = config;
      const future = this.options.logs.futures.of(replica.log.partition);
      if (future !== undefined) future.log.config = config;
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
  }

  /**
   * Moves a replica to another log directory, or remembers that it is to be made there. A move to
   * elsewhere that is under way ends. Throws `KafkaError` as AlterReplicaLogDirs answers it.
   */
  alterLogDirectory(topic: string, index: number, path: string): void {
    const at = { topic, partition: index };
    const directory = this.directories.requireTarget(at, path);
    const replica = this.replicas.get(topic)?.[index];
    if (replica === undefined || replica === WAITING) this.directories.prefer(at, directory);
    this.directories.move(this.require(topic, index, "REPLICA_NOT_AVAILABLE").log, directory);
  }

  /** Whether this node leads the partition by its own word, and others do by now (`Partition.isCutOff`). */
  leadsInVain(topic: string, index: number): boolean {
    return this.replication.isOutOfSession && this.find(topic, index)?.isCutOff === true;
  }

  /** How fast what is being moved may leave this node. */
  get leaderThrottle(): ReplicationThrottle {
    return this.replication.leaderThrottle;
  }

  /** A follower fetches: it lives. */
  followerAsks(brokerId: number): void {
    this.replication.followerAsks(brokerId);
  }

  /** A follower has ended its connection: if its process is gone, nothing waits for it any longer. */
  followerLeft(brokerId: number): void {
    this.replication.followerLeft(brokerId);
  }

  /** Ends in order: what was given up is deleted first. */
  close(): void {
    this.givenUp.deleteAll();
    this.stop();
  }

  /**
   * Makes no logs and begins no move any more. What was copied is gone on with after the next start,
   * which makes the logs that are missing, too.
   */
  stop(): void {
    this.isStopped = true;
    this.replication.stop();
    this.newReplicas.clear();
    this.directories.stop();
  }

  /** The partitions whose logs are open. */
  get openPartitions(): IterableIterator<Partition> {
    return this.byLog.values();
  }

  /** How many replicas this node has, and how many of them it cannot use. */
  countReplicas(): { all: number; offline: number } {
    const counts = { all: 0, offline: 0 };
    for (const replica of [...this.replicas.values()].flat()) {
      if (replica === undefined) continue;
      counts.all++;
      if (!isUsable(replica) && replica !== WAITING) counts.offline++;
    }
    return counts;
  }

  /** The partition, where this node has a usable replica of it. */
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
   * The partition. Throws KAFKA_STORAGE_ERROR where its log cannot be used, NOT_LEADER_OR_FOLLOWER
   * (or what is wanted instead) where other nodes have it, UNKNOWN_TOPIC_OR_PARTITION where there is
   * none.
   */
  require(topic: string, index: number, notHere: ErrorName = "NOT_LEADER_OR_FOLLOWER"): Partition {
    const replica = this.replicaOf(topic, index);
    if (isUsable(replica)) return replica;
    if (replica !== undefined) {
      throw new KafkaError(
        "KAFKA_STORAGE_ERROR",
        `Partition ${topic}-${index} is in an offline log directory`,
      );
    }
    throw new KafkaError(
      partitionOf(this.image, topic, index) === undefined ? "UNKNOWN_TOPIC_OR_PARTITION" : notHere,
    );
  }
}
