/** A snapshot source that queries a running broker through the Kafka protocol. */
import { brokerConfigs } from "../../client/admin/broker_configs.ts";
import { allGroupOverrides } from "../../client/admin/group_configs.ts";
import { type ClusterClient, requireNoError, type TopicMetadata } from "../../client/cluster.ts";
import { EARLIEST, LATEST } from "../../client/consumer/reader.ts";
import { OFFSETS_RETENTION } from "../../cluster/backup/restored_settings.ts";
import { PROTECTIVE_TOPIC_KEYS } from "../../cluster/backup/topic_defaults.ts";
import { IMPORTED_EPOCH_MIN } from "../../cluster/image/read_only_mode.ts";
import { ErrorCode, errorMessage, isRetriable, KafkaError } from "../../protocol/errors.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import {
  importedTopicError,
  type PartitionOffsets,
  SnapshotError,
  type SnapshotSource,
  type SourceTopic,
} from "../../storage/backup/create.ts";
import type { SnapshotGroup } from "../../storage/backup/manifest.ts";
import { ConcurrentChangeError } from "../../storage/backup/pinned_partition.ts";
import { configOverridesOf, TOPIC_RESOURCE } from "../commands/topic.ts";
import { printError } from "../format/output.ts";

const CONSUMER_REPLICA_ID = -1;
const READ_UNCOMMITTED = 0;
const READ_COMMITTED = 1;

type TopicConfigs = Pick<SourceTopic, "configs" | "inheritedConfigs">;

export class BrokerSource implements SnapshotSource {
  /** `selectedTopics` is null to select all topics. */
  constructor(
    private readonly cluster: ClusterClient,
    private readonly nodeId: number,
    private readonly selectedTopics: readonly string[] | null,
  ) {}

  async topics(): Promise<SourceTopic[]> {
    const { topics } = await this.cluster.metadata(this.selectedTopics);
    const configs = await this.configs(topics.map(({ name }) => name!));
    return topics.map((topic) => ({
      name: topic.name!,
      id: topic.topicId,
      ...configs.get(topic.name!) ?? { configs: {} },
      leaderEpochs: this.leaderEpochs(topic),
    })).sort((a, b) => a.name < b.name ? -1 : 1);
  }

  private leaderEpochs({ name, errorCode, partitions }: TopicMetadata): number[] {
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
      throw new SnapshotError(`topic ${name} not found`);
    }
    requireNoError(errorCode, `topic ${name}: ${errorMessage(errorCode)}`);
    const epochs: number[] = [];
    for (const { partitionIndex, leaderId, leaderEpoch } of partitions) {
      // Unlike the broker's configs, the epoch shows the mode without any further permission.
      if (leaderEpoch >= IMPORTED_EPOCH_MIN) throw importedTopicError(name!);
      if (leaderId < 0) throw new ConcurrentChangeError(`${name}-${partitionIndex} has no leader`);
      if (leaderId !== this.nodeId) {
        const elsewhere = `${name}-${partitionIndex} is led by broker ${leaderId}`;
        throw new SnapshotError(
          `${elsewhere}, but the log directories belong to broker ${this.nodeId}`,
        );
      }
      epochs[partitionIndex] = leaderEpoch;
    }
    return epochs;
  }

  private async configs(names: readonly string[]): Promise<Map<string, TopicConfigs>> {
    if (names.length === 0) return new Map();
    const { results } = await this.cluster.request(DescribeConfigs, {
      resources: names.map((resourceName) => ({
        resourceType: TOPIC_RESOURCE,
        resourceName,
        configurationKeys: null,
      })),
    });
    return new Map(
      results.map(({ resourceName, errorCode, errorMessage, configs }): [string, TopicConfigs] => {
        if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
          return [resourceName, { configs: {} }];
        }
        requireNoError(errorCode, errorMessage);
        const overrides = configOverridesOf(configs);
        const inherited = configs
          .filter(({ name }) =>
            !(name in overrides) && PROTECTIVE_TOPIC_KEYS.some((key) => key === name)
          )
          .map(({ name, value }) => [name, value ?? ""]);
        return [resourceName, {
          configs: overrides,
          inheritedConfigs: Object.fromEntries(inherited),
        }];
      }),
    );
  }

  startOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets> {
    return this.offsets(topics, EARLIEST);
  }

  endOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets> {
    return this.offsets(topics, LATEST);
  }

  highWatermarks(topics: readonly SourceTopic[]): Promise<PartitionOffsets> {
    return this.offsets(topics, LATEST, READ_UNCOMMITTED);
  }

  nextProducerId(): Promise<number> {
    // Kafka responds with COORDINATOR_LOAD_IN_PROGRESS until it has its first block of IDs.
    return this.cluster.withRetries(async () => {
      const response = await this.cluster.request(InitProducerId, {
        transactionalId: null,
        transactionTimeoutMs: 0,
      });
      requireNoError(response.errorCode);
      return response.producerId + 1;
    });
  }

  /** A backup of the records must not fail because its user lacks the ACLs for group configs. */
  async groups(): Promise<SnapshotGroup[] | undefined> {
    try {
      const overrides = await allGroupOverrides(this.cluster);
      return Array.from(overrides, ([groupId, configs]) => ({ groupId, configs }));
    } catch (error) {
      if (!(error instanceof KafkaError) || !error.errorName.endsWith("_AUTHORIZATION_FAILED")) {
        throw error;
      }
      printError(
        "The snapshot omits the group configs; to include them, grant DescribeConfigs on the " +
          "cluster and on all groups.",
      );
      return undefined;
    }
  }

  /** Needs DescribeConfigs on the cluster, as `groups` does. */
  async offsetsRetentionMinutes(): Promise<number | undefined> {
    const node = (await this.cluster.nodes()).find(({ id }) => id === this.nodeId);
    const configs = node === undefined ? [] : await brokerConfigs(this.cluster, node);
    const value = configs.find(({ name }) => name === OFFSETS_RETENTION)?.value;
    return value ? Number(value) : undefined;
  }

  /**
   * Uses one request for all partitions. The broker handles it without yielding, so the offsets are
   * consistent.
   */
  private async offsets(
    topics: readonly SourceTopic[],
    timestamp: number,
    isolationLevel: number = READ_COMMITTED,
  ): Promise<PartitionOffsets> {
    const node = (await this.cluster.nodes()).find(({ id }) => id === this.nodeId);
    if (node === undefined) {
      throw new ConcurrentChangeError(`broker ${this.nodeId} is not available`);
    }
    const response = await this.cluster.sendToNode(node, ListOffsets, {
      replicaId: CONSUMER_REPLICA_ID,
      isolationLevel,
      topics: topics.map(({ name, leaderEpochs }) => ({
        name,
        partitions: leaderEpochs.map((_, partitionIndex) => ({ partitionIndex, timestamp })),
      })),
    });
    const offsets = new Map<string, number>();
    for (const { name, partitions } of response.topics) {
      for (const { partitionIndex, errorCode, offset } of partitions) {
        const partition = `${name}-${partitionIndex}`;
        const reason = `${partition}: ${errorMessage(errorCode)}`;
        if (isRetriable(errorCode)) throw new ConcurrentChangeError(reason);
        requireNoError(errorCode, reason);
        offsets.set(partition, offset);
      }
    }
    return offsets;
  }
}
