/** Describes all client-visible state of a broker's log directories, one item per line. */
import { listGroups } from "../../../client/admin/all_groups.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { committedOffsets } from "../../../client/admin/group_offsets.ts";
import { describeGroup } from "../../../client/admin/groups.ts";
import { EARLIEST, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { ApiVersions } from "../../../protocol/messages/18_api_versions.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { DescribeLogDirs } from "../../../protocol/messages/35_describe_log_dirs.ts";
import { ListConfigResources } from "../../../protocol/messages/74_list_config_resources.ts";
import { readPartition, type ReadRecord } from "../../support/records.ts";

/** Topics that compaction or retention may shrink at any time. */
const SHRINKING_TOPICS: ReadonlySet<string> = new Set(["compacted", "retained"]);

const TOPIC_RESOURCE = 2;
const BROKER_RESOURCE = 4;

/** The dynamic config sources: topic, per-broker and cluster-wide. */
const DYNAMIC_SOURCES = [1, 2, 3];

/** Matches the internal topics other than `__consumer_offsets`, which both brokers write. */
const isIgnoredTopic = (topic: string) => topic.startsWith("__") && topic !== "__consumer_offsets";

export async function describeState(client: ClusterClient): Promise<string> {
  const lines = [
    ...await clusterLines(client),
    ...await topicLines(client),
    ...await configLines(client),
    ...await groupLines(client),
    ...await placementLines(client),
  ];
  return lines.join("\n");
}

/** Returns the finalized feature levels by name. */
export async function featureLevels(client: ClusterClient): Promise<Map<string, number>> {
  const { finalizedFeatures } = await client.request(ApiVersions, {
    clientSoftwareName: "compat",
    clientSoftwareVersion: "1",
  });
  return new Map(finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
}

async function clusterLines(client: ClusterClient): Promise<string[]> {
  const { clusterId } = await client.metadata([]);
  const levels = Array.from(await featureLevels(client), ([name, level]) => `${name}=${level}`);
  return [`cluster ${clusterId}`, `features ${levels.sort().join(" ")}`];
}

async function topicLines(client: ClusterClient): Promise<string[]> {
  const lines: string[] = [];
  const { topics } = await client.metadata(null);
  for (const { name, topicId, isInternal, partitions } of sorted(topics, (t) => t.name!)) {
    lines.push(`topic ${name} ${topicId} internal=${isInternal}`);
    for (const partition of sorted(partitions, (p) => p.partitionIndex)) {
      const { partitionIndex, leaderId, replicaNodes, isrNodes } = partition;
      const at = `${name}-${partitionIndex}`;
      lines.push(`${at} leader=${leaderId} replicas=${replicaNodes} isr=${isrNodes}`);
      // Coordinators write to internal topics in the background.
      if (isInternal) continue;
      lines.push(...await recordLines(client, name!, partitionIndex));
    }
  }
  return lines;
}

async function recordLines(
  client: ClusterClient,
  topic: string,
  partition: number,
): Promise<string[]> {
  const start = await listOffset(client, topic, partition, EARLIEST);
  const end = await listOffset(client, topic, partition, LATEST);
  const at = `${topic}-${partition}`;
  const records = await readPartition(client, topic, partition, start);
  if (!SHRINKING_TOPICS.has(topic)) {
    return [`${at} from ${start} to ${end}`, ...records.map((each) => recordLine(at, each))];
  }
  const last = new Map(records.map((record) => [record.key, record]));
  const stable = topic === "compacted" ? [...last.values()] : records.slice(-1);
  return [`${at} to ${end}`, ...stable.map((each) => recordLine(at, each)).sort()];
}

const recordLine = (at: string, { offset, timestamp, key, value }: ReadRecord) =>
  `${at}@${offset} ${timestamp} ${key} ${value}`;

async function configLines(client: ClusterClient): Promise<string[]> {
  const { configResources } = await client.request(ListConfigResources, {
    resourceTypes: [TOPIC_RESOURCE, BROKER_RESOURCE],
  });
  const { results } = await client.request(DescribeConfigs, {
    resources: configResources
      .filter(({ resourceType }) => [TOPIC_RESOURCE, BROKER_RESOURCE].includes(resourceType))
      .map(({ resourceType, resourceName }) => ({
        resourceType,
        resourceName,
        configurationKeys: null,
      })),
  });
  return results.flatMap(({ errorCode, errorMessage, resourceName, configs }) => {
    requireNoError(errorCode, errorMessage);
    return configs.filter(({ configSource }) => DYNAMIC_SOURCES.includes(configSource))
      .map(({ name, value }) => `config of ${JSON.stringify(resourceName)}: ${name}=${value}`);
  }).sort();
}

async function groupLines(client: ClusterClient): Promise<string[]> {
  const lines: string[] = [];
  const groups = await listGroups(client, { states: [], types: ["classic", "consumer"] });
  for (const { groupId, type, protocolType } of sorted(groups, (g) => g.groupId)) {
    const { state, members } = await describeGroup(client, groupId);
    lines.push(`group ${groupId} ${type} ${protocolType} ${state} ${members.length} members`);
    for (
      const [name, { offset, metadata }] of sorted(await committedOffsets(client, groupId), String)
    ) {
      lines.push(`group ${groupId} ${name} ${offset} ${metadata}`);
    }
  }
  return lines;
}

/** Lists the log directory of each partition. */
async function placementLines(client: ClusterClient): Promise<string[]> {
  const { results } = await client.request(DescribeLogDirs, { topics: null });
  return results.flatMap(({ errorCode, logDir, topics }) => {
    requireNoError(errorCode);
    return topics.filter(({ name }) => !isIgnoredTopic(name)).flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, isFutureKey }) =>
        `${name}-${partitionIndex} is stored in ${logDir}${isFutureKey ? " (future)" : ""}`
      )
    );
  }).sort();
}

function sorted<T>(all: Iterable<T>, by: (each: T) => string | number): T[] {
  return [...all].sort((a, b) => by(a) < by(b) ? -1 : 1);
}
