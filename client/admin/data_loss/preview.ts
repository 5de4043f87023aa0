/** Previews data loss using only Kafka requests. It covers the topics and groups that the caller may describe. */
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { runToCompletion } from "../../../lib/async/steps.ts";
import type { MonitoredCluster } from "../../availability.ts";
import { type Node, requireNoError } from "../../cluster.ts";
import { EARLIEST, EARLIEST_LOCAL, LATEST } from "../../consumer/reader.ts";
import {
  leaderOffsets,
  leaderSizes,
  type LedPartition,
  type PartitionValues,
  tryBroker,
} from "../cluster_offsets.ts";
import { type ConfigEntry, configValues, describeConfigs, topicResource } from "../configs.ts";
import { partitionName } from "../group_offsets.ts";
import {
  brokerDefaultsIn,
  cleanupEdits,
  readBrokerDefaults,
  type ResourceEdits,
  TOPIC_KEYS,
  topicCleanupChange,
} from "./cleanup_changes.ts";
import { configDeletions } from "./config_deletions.ts";
import { readGroupPositions } from "./group_positions.ts";
import {
  type DataLoss,
  type Deletion,
  type GroupPositions,
  summarize,
  type TopicLayout,
  type TopicLog,
} from "./summary.ts";

interface DescribedTopic extends TopicLayout {
  /** Null if they cannot be read. */
  readonly configs: readonly ConfigEntry[] | null;
}

function ledPartitions(topics: readonly TopicLayout[]): LedPartition[] {
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ leader }, partition) => ({ topic, partition, leader }))
  );
}

function valueAt({ values }: PartitionValues, { name }: TopicLayout, index: number): number | null {
  return values.get(partitionName(name, index)) ?? null;
}

function mayBeTiered({ configs }: DescribedTopic): boolean {
  return configs === null || configValues(configs)["remote.storage.enable"] === "true";
}

function unknownDeletion(topic: TopicLayout): Deletion {
  const unknown = topic.partitions.map(() => null);
  return { topic, partitions: unknown, before: unknown, isEstimate: false };
}

/** Reads the groups once, so an instance is for one command. */
export class LossPreview {
  private nodes: readonly Node[] = [];
  private groups: Promise<GroupPositions> | undefined;

  constructor(private readonly monitored: MonitoredCluster) {}

  /** Throws `KafkaError` if the topic does not exist. */
  async ofDeletion(name: string): Promise<DataLoss> {
    const [topic] = await this.describe([name]);
    const [log] = await this.logs([topic]);
    const before = log.partitions.map((each) => each && each.end);
    const isEstimate = configValues(topic.configs ?? [])["cleanup.policy"]?.includes("compact") ??
      true;
    return await this.total("delete", [{ ...log, before, isEstimate }]);
  }

  /** Returns an empty list if the edits do not make any cleanup stricter. */
  async ofConfigs(requested: ResourceEdits, now: number): Promise<DataLoss[]> {
    const change = cleanupEdits(requested);
    if (change.edits.length === 0) return [];
    const topics = await this.describe(
      change.resource.type === "topic" ? [change.resource.name] : null,
    );
    const brokers = await this.brokerDefaults();
    const changed = topics.flatMap((topic) => {
      const { configs } = topic;
      if (configs === null) return [];
      const overrides = new Map(Object.entries(configValues(configs, "topic")));
      // A broker that is offline or denies the request is assumed to match the one that described the topic.
      const brokerOf = (id: number): BrokerConfig => brokers.get(id) ?? brokerDefaultsIn(configs);
      return topicCleanupChange(topic, overrides, change, brokerOf) ?? [];
    });
    const byCause = await configDeletions({
      now,
      logs: (topics) => this.logs(topics),
      offsetsAt: async (topics, timestamp) => {
        const found = await this.offsets(topics, timestamp);
        return new Map(
          topics.map((topic) => [
            topic.name,
            topic.partitions.map((_, i) => valueAt(found, topic, i)),
          ]),
        );
      },
    }, changed);
    const unknown = topics.filter(({ configs }) => configs === null).map(unknownDeletion);
    if (unknown.length > 0 && byCause.size === 0) byCause.set("retention", []);
    return await Promise.all(
      Array.from(byCause, ([cause, deletions]) => this.total(cause, [...deletions, ...unknown])),
    );
  }

  private async total(cause: DataLoss["cause"], deletions: readonly Deletion[]): Promise<DataLoss> {
    this.groups ??= readGroupPositions(this.monitored);
    return runToCompletion(summarize(cause, deletions, await this.groups, () => true));
  }

  private async describe(names: readonly string[] | null): Promise<DescribedTopic[]> {
    const { cluster } = this.monitored;
    const { brokers, topics } = await cluster.withRetries(() => cluster.metadata(names));
    for (const { errorCode } of topics) requireNoError(errorCode);
    this.nodes = brokers.map(({ nodeId: id, host, port }) => ({ id, host, port }));
    const resources = topics.map(({ name }) => topicResource(name!));
    const results = await describeConfigs(cluster, resources, {
      keys: TOPIC_KEYS,
      includeSynonyms: true,
    });
    const configs = new Map(results.map((each) => [each.name, each.error ? null : each.configs]));
    return topics.map(({ name, partitions }) => ({
      name: name!,
      configs: configs.get(name!) ?? null,
      partitions: partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex)
        .map(({ leaderId: leader, replicaNodes: replicas }) => ({ leader, replicas })),
    }));
  }

  private async brokerDefaults(): Promise<Map<number, BrokerConfig>> {
    const byId = new Map<number, BrokerConfig>();
    await Promise.all(
      this.nodes.map((node) =>
        tryBroker(this.monitored, node, new Set(), async () => {
          byId.set(node.id, await readBrokerDefaults(this.monitored.cluster, node));
        })
      ),
    );
    return byId;
  }

  private offsets(topics: readonly TopicLayout[], timestamp: number): Promise<PartitionValues> {
    return leaderOffsets(this.monitored, this.nodes, ledPartitions(topics), timestamp);
  }

  private async logs(topics: readonly DescribedTopic[]): Promise<TopicLog[]> {
    const results = await Promise.all([
      this.offsets(topics, EARLIEST),
      this.offsets(topics, LATEST),
      this.offsets(topics.filter(mayBeTiered), EARLIEST_LOCAL),
      leaderSizes(this.monitored, this.nodes, ledPartitions(topics)),
    ]);
    return topics.map((topic) => ({
      topic,
      partitions: topic.partitions.map((_, i) => {
        const [start, end, firstLocal, bytes] = results.map((each) => valueAt(each, topic, i));
        if (start === null || end === null) return null;
        const localStart = mayBeTiered(topic) ? firstLocal : start;
        // No Kafka request reports the size of remote data.
        return { start, end, localStart, bytes: localStart === start ? bytes : null };
      }),
    }));
  }
}
