/** Replays metadata records onto an image to produce the next image. Pure. */
import { clientMetricsConfigKey } from "../../config/client_metrics_config.ts";
import { groupConfigKey } from "../../config/group_config.ts";
import { isMirrorKey } from "../../config/mirror/keys.ts";
import { topicConfigKey } from "../../config/topic/topic_config.ts";
import { runToCompletion, type Steps } from "../../lib/async/steps.ts";
import { type MapEdit, VersionedMap } from "../../lib/collections/versioned_map.ts";
import type { MetadataRecord, MetadataRecordData } from "../../protocol/metadata_records/mod.ts";
import { KRAFT_VERSION } from "../features.ts";
import { AccessBuilder } from "./access.ts";
import {
  type BrokerImage,
  configResourceKey,
  ConfigResourceType,
  type ConfigsOfResource,
  type ControllerImage,
  type MetadataImage,
  type PartitionImage,
  type TopicImage,
} from "./metadata_image.ts";
import { changedPartition, directoriesFor } from "./partition_image.ts";

const EMPTY: readonly never[] = [];

/** What a sequence of records changed, so that listeners do not have to compare whole images. */
export interface ImageChanges {
  /** IDs of created or changed topics. */
  readonly topics: ReadonlySet<string>;
  readonly removedTopics: ReadonlyMap<string, TopicImage>;
  /** The `configResourceKey` of each changed resource. */
  readonly configs: ReadonlySet<string>;
  /** IDs of added, removed or changed ACLs. */
  readonly acls: ReadonlySet<string>;
  readonly brokers: boolean;
  readonly features: boolean;
}

/** Thrown for a record that is inconsistent with the current image. */
export class InconsistentRecordError extends Error {
  override name = "InconsistentRecordError";
}

export interface ApplyResult {
  readonly image: MetadataImage;
  readonly changes: ImageChanges;
}

/** Applies records to an image incrementally. `offset` and `epoch` are those of the last record. */
export function* applyInSteps(
  image: MetadataImage,
  records: Iterable<MetadataRecord>,
  offset: number,
  epoch: number,
): Steps<ApplyResult> {
  const builder = new ImageBuilder(image);
  for (const record of records) {
    builder.apply(record);
    yield;
  }
  return { image: builder.build(offset, epoch), changes: builder.changes };
}

/** Synchronous version of `applyInSteps`. */
export const applyRecords = (...args: Parameters<typeof applyInSteps>): ApplyResult =>
  runToCompletion(applyInSteps(...args));

class ImageBuilder {
  readonly changes = {
    topics: new Set<string>(),
    removedTopics: new Map<string, TopicImage>(),
    configs: new Set<string>(),
    acls: new Set<string>(),
    brokers: false,
    features: false,
  };
  private features: Map<string, number> | null = null;
  private brokers: Map<number, BrokerImage> | null = null;
  private controllers: Map<number, ControllerImage> | null = null;
  private topicsByName: MapEdit<string, TopicImage> | null = null;
  private topicsById: MapEdit<string, TopicImage> | null = null;
  private configs: MapEdit<string, ConfigsOfResource> | null = null;
  private access: AccessBuilder | null = null;
  private nextProducerId: number;
  /** Partition arrays that this builder has copied and may mutate, by topic ID. */
  private readonly mutablePartitions = new Map<string, PartitionImage[]>();

  constructor(private readonly base: MetadataImage) {
    this.nextProducerId = base.nextProducerId;
  }

  build(offset: number, epoch: number): MetadataImage {
    const { base } = this;
    return {
      ...base,
      ...this.access?.build(),
      offset,
      epoch,
      features: this.features ?? base.features,
      brokers: this.brokers ?? base.brokers,
      controllers: this.controllers ?? base.controllers,
      topicsByName: this.topicsByName?.finish() ?? base.topicsByName,
      topicsById: this.topicsById?.finish() ?? base.topicsById,
      configs: this.configs?.finish() ?? base.configs,
      nextProducerId: this.nextProducerId,
    };
  }

  apply(record: MetadataRecord): void {
    switch (record.type) {
      case "RegisterBrokerRecord":
        return this.registerBroker(record.data);
      case "UnregisterBrokerRecord":
        this.requireBroker(record.data.brokerId, record.data.brokerEpoch);
        this.writableBrokers().delete(record.data.brokerId);
        return;
      case "FenceBrokerRecord":
        return this.changeBroker(record.data.id, record.data.epoch, { fenced: true });
      case "UnfenceBrokerRecord":
        return this.changeBroker(record.data.id, record.data.epoch, { fenced: false });
      case "BrokerRegistrationChangeRecord":
        return this.changeRegistration(record.data);
      case "RegisterControllerRecord":
        return this.registerController(record.data);
      case "UnregisterControllerRecord":
        this.controllers ??= new Map(this.base.controllers);
        this.controllers.delete(record.data.controllerId);
        return;
      case "TopicRecord":
        return this.putTopic({
          id: record.data.topicId,
          name: record.data.name,
          partitions: [],
        });
      case "PartitionRecord":
        return this.putPartition(record.data);
      case "PartitionChangeRecord":
        return this.changePartition(record.data);
      case "RemoveTopicRecord":
        return this.removeTopic(record.data.topicId);
      case "ClearElrRecord":
        return this.clearElr(record.data.topicName);
      case "ConfigRecord":
        return this.putConfig(record.data);
      case "FeatureLevelRecord":
        return this.putFeature(record.data.name, record.data.featureLevel);
      case "ProducerIdsRecord":
        this.nextProducerId = record.data.nextProducerId;
        return;
      case "NoOpRecord":
      case "ZkMigrationStateRecord":
      case "BeginTransactionRecord":
      case "EndTransactionRecord":
      case "AbortTransactionRecord":
        return;
      case "AccessControlEntryRecord":
      case "RemoveAccessControlEntryRecord":
        this.changes.acls.add(record.data.id);
        this.access ??= new AccessBuilder(this.base);
        return this.access.apply(record);
      case "UserScramCredentialRecord":
      case "RemoveUserScramCredentialRecord":
      case "DelegationTokenRecord":
      case "RemoveDelegationTokenRecord":
      case "ClientQuotaRecord":
        this.access ??= new AccessBuilder(this.base);
        return this.access.apply(record);
    }
  }

  private writableBrokers(): Map<number, BrokerImage> {
    this.changes.brokers = true;
    return this.brokers ??= new Map(this.base.brokers);
  }

  private requireBroker(id: number, epoch: number): BrokerImage {
    const broker = (this.brokers ?? this.base.brokers).get(id);
    if (broker === undefined || broker.epoch !== epoch) {
      throw new InconsistentRecordError(`Broker ${id} with epoch ${epoch} is not registered`);
    }
    return broker;
  }

  private registerBroker(data: MetadataRecordData<"RegisterBrokerRecord">): void {
    this.writableBrokers().set(data.brokerId, {
      id: data.brokerId,
      epoch: data.brokerEpoch,
      incarnationId: data.incarnationId,
      endpoints: data.endPoints.map(endpointOf),
      features: data.features.map(featureOf),
      rack: data.rack,
      fenced: data.fenced,
      inControlledShutdown: data.inControlledShutdown,
      directories: data.logDirs,
      cordonedDirectories: data.cordonedLogDirs,
    });
  }

  private changeBroker(id: number, epoch: number, change: Partial<BrokerImage>): void {
    const broker = this.requireBroker(id, epoch);
    this.writableBrokers().set(id, { ...broker, ...change });
  }

  private changeRegistration(data: MetadataRecordData<"BrokerRegistrationChangeRecord">): void {
    const change: { -readonly [K in keyof BrokerImage]?: BrokerImage[K] } = {};
    if (data.fenced !== 0) change.fenced = data.fenced > 0;
    if (data.inControlledShutdown !== 0) {
      change.inControlledShutdown = data.inControlledShutdown > 0;
    }
    if (data.logDirs.length > 0) change.directories = data.logDirs;
    if (data.cordonedLogDirs !== null) change.cordonedDirectories = data.cordonedLogDirs;
    this.changeBroker(data.brokerId, data.brokerEpoch, change);
  }

  private registerController(data: MetadataRecordData<"RegisterControllerRecord">): void {
    this.controllers ??= new Map(this.base.controllers);
    this.controllers.set(data.controllerId, {
      id: data.controllerId,
      incarnationId: data.incarnationId,
      endpoints: data.endPoints.map(endpointOf),
      features: data.features.map(featureOf),
    });
  }

  private putTopic(topic: TopicImage): void {
    this.topicsByName ??= VersionedMap.edit(this.base.topicsByName);
    this.topicsById ??= VersionedMap.edit(this.base.topicsById);
    this.topicsByName.set(topic.name, topic);
    this.topicsById.set(topic.id, topic);
    this.changes.topics.add(topic.id);
  }

  private requireTopic(id: string): TopicImage {
    const topic = (this.topicsById ?? this.base.topicsById).get(id);
    if (topic === undefined) {
      throw new InconsistentRecordError(`Unable to find topic with ID ${id}`);
    }
    return topic;
  }

  private setPartition(topicId: string, index: number, partition: PartitionImage): void {
    const topic = this.requireTopic(topicId);
    let partitions = this.mutablePartitions.get(topicId);
    if (partitions === undefined) {
      partitions = topic.partitions.slice();
      this.mutablePartitions.set(topicId, partitions);
      this.putTopic({ ...topic, partitions });
    }
    partitions[index] = compactPartition(partition);
  }

  private putPartition(data: MetadataRecordData<"PartitionRecord">): void {
    this.setPartition(data.topicId, data.partitionId, {
      replicas: data.replicas,
      directories: directoriesFor(data.directories, data.replicas),
      isr: data.isr,
      removingReplicas: data.removingReplicas,
      addingReplicas: data.addingReplicas,
      leader: data.leader,
      leaderRecoveryState: data.leaderRecoveryState,
      leaderEpoch: data.leaderEpoch,
      partitionEpoch: data.partitionEpoch,
      elr: data.eligibleLeaderReplicas ?? [],
      lastKnownElr: data.lastKnownElr ?? [],
    });
  }

  private changePartition(data: MetadataRecordData<"PartitionChangeRecord">): void {
    const old = this.requireTopic(data.topicId).partitions[data.partitionId];
    if (old === undefined) {
      throw new InconsistentRecordError(
        `Unable to find partition ${data.topicId}:${data.partitionId}`,
      );
    }
    this.setPartition(data.topicId, data.partitionId, changedPartition(old, data));
  }

  private removeTopic(id: string): void {
    const topic = this.requireTopic(id);
    this.topicsByName ??= VersionedMap.edit(this.base.topicsByName);
    this.topicsById ??= VersionedMap.edit(this.base.topicsById);
    this.topicsByName.delete(topic.name);
    this.topicsById.delete(id);
    this.mutablePartitions.delete(id);
    this.changes.topics.delete(id);
    this.changes.removedTopics.set(id, topic);
    const key = configResourceKey(ConfigResourceType.TOPIC, topic.name);
    if ((this.configs ?? this.base.configs).has(key)) this.writableConfigs(key).delete(key);
  }

  /** Clears the ELR of one topic, or of all topics if the name is empty. */
  private clearElr(topicName: string): void {
    const topics = this.topicsByName ?? this.base.topicsByName;
    const one = topics.get(topicName);
    const affected = topicName === "" ? [...topics.values()] : one === undefined ? [] : [one];
    for (const topic of affected) {
      if (topic.partitions.every((p) => p.elr.length === 0 && p.lastKnownElr.length === 0)) {
        continue;
      }
      const partitions = topic.partitions.map((p) => ({ ...p, elr: [], lastKnownElr: [] }));
      this.mutablePartitions.set(topic.id, partitions);
      this.putTopic({ ...topic, partitions });
    }
  }

  private writableConfigs(key: string): MapEdit<string, ConfigsOfResource> {
    this.changes.configs.add(key);
    return this.configs ??= VersionedMap.edit(this.base.configs);
  }

  private putConfig(data: MetadataRecordData<"ConfigRecord">): void {
    if (!isSupportedConfig(data.resourceType, data.name)) return;
    const key = configResourceKey(data.resourceType, data.resourceName);
    const configs = this.writableConfigs(key);
    const values = new Map(configs.get(key));
    if (data.value === null) values.delete(data.name);
    else values.set(data.name, data.value);
    if (values.size === 0) configs.delete(key);
    else configs.set(key, values);
  }

  private putFeature(name: string, level: number): void {
    // kraft.version is stored in control records. Some Kafka versions wrote this record by mistake
    // (KAFKA-18979).
    if (name === KRAFT_VERSION) return;
    this.changes.features = true;
    this.features ??= new Map(this.base.features);
    if (level === 0) this.features.delete(name);
    else this.features.set(name, level);
  }
}

/**
 * Whether the config exists (`DefaultSupportedConfigChecker`). An older Kafka version may have
 * written one that has since been removed, such as `message.format.version`. Any broker config is
 * accepted, because it may belong to a plugin.
 */
function isSupportedConfig(type: number, name: string): boolean {
  switch (type) {
    case ConfigResourceType.TOPIC:
      return topicConfigKey(name) !== undefined || isMirrorKey(name);
    case ConfigResourceType.GROUP:
      return groupConfigKey(name) !== undefined;
    case ConfigResourceType.CLIENT_METRICS:
      return clientMetricsConfigKey(name) !== undefined;
    default:
      return type === ConfigResourceType.BROKER;
  }
}

function endpointOf(
  { name, host, port, securityProtocol }: {
    name: string;
    host: string;
    port: number;
    securityProtocol: number;
  },
) {
  return { name, host, port, securityProtocol };
}

function featureOf(
  { name, minSupportedVersion, maxSupportedVersion }: {
    name: string;
    minSupportedVersion: number;
    maxSupportedVersion: number;
  },
) {
  return { name, min: minSupportedVersion, max: maxSupportedVersion };
}

/**
 * Returns `shared` if it equals the list, otherwise a copy without the spare capacity left by
 * decoding.
 */
function compact<T>(list: readonly T[], shared: readonly T[] = EMPTY): readonly T[] {
  const isEqual = list.length === shared.length && list.every((each, i) => each === shared[i]);
  return isEqual ? shared : list.slice();
}

/**
 * Reduces the memory used by partitions, of which an image may hold 100,000. Returns the partition with
 * each of its seven arrays trimmed or shared.
 */
function compactPartition(partition: PartitionImage): PartitionImage {
  const replicas = compact(partition.replicas);
  return {
    ...partition,
    replicas,
    directories: compact(partition.directories),
    isr: compact(partition.isr, replicas),
    removingReplicas: compact(partition.removingReplicas),
    addingReplicas: compact(partition.addingReplicas),
    elr: compact(partition.elr),
    lastKnownElr: compact(partition.lastKnownElr),
  };
}
