/** Bundle parts collected through the Kafka protocol: topics, groups, producers and the quorum. */
import { listAvailableGroups } from "../../client/admin/all_groups.ts";
import { sendDescribeCluster } from "../../client/admin/brokers.ts";
import { describeConfigs, topicResource } from "../../client/admin/configs.ts";
import { sendDescribeLogDirs } from "../../client/admin/log_dirs.ts";
import { sendDescribeQuorum } from "../../client/admin/quorum.ts";
import { describeProducersOn, listTransactionsOn } from "../../client/admin/transactions.ts";
import type { ClusterClient, Node } from "../../client/cluster.ts";
import { describeAnyGroup } from "../../client/admin/any_group.ts";
import { committedOffsets } from "../../client/admin/group_offsets.ts";
import { shareOffsets } from "../../client/admin/share_groups.ts";
import { chunks } from "../../lib/collections/chunks.ts";
import type { Part } from "./bundle.ts";

const BYTES_MAX = 20 * 1024 * 1024;

const TOPICS_PER_REQUEST = 100;

function line(value: unknown): string {
  return `${
    JSON.stringify(value, (_, each) => {
      if (typeof each === "bigint") return String(each);
      return each instanceof Map ? Object.fromEntries(each) : each;
    })
  }\n`;
}

async function* topicConfigs(cluster: ClusterClient): AsyncGenerator<string> {
  const { topics } = await cluster.metadata(null);
  for (const chunk of chunks(topics, TOPICS_PER_REQUEST)) {
    const resources = chunk.map(({ name }) => topicResource(name!));
    for (const { name: topic, configs } of await describeConfigs(cluster, resources)) {
      // Topic configs contain no secrets, and the broker returns no value for an unknown key.
      const overrides = configs.filter(({ source }) => source === "topic");
      if (overrides.length > 0) {
        yield line({ topic, configs: overrides.map(({ name, value }) => [name, value]) });
      }
    }
  }
}

async function* activeProducers(cluster: ClusterClient): AsyncGenerator<string> {
  for (const { name, partitions } of (await cluster.metadata(null)).topics) {
    const indexes = partitions.map(({ partitionIndex }) => partitionIndex);
    for (const [, led] of await cluster.leaders(name!, indexes)) {
      for (const partition of await describeProducersOn(cluster, "leader", name!, led)) {
        if (partition.activeProducers.length > 0) yield line({ topic: name, ...partition });
      }
    }
  }
}

async function* groupDescriptions(cluster: ClusterClient): AsyncGenerator<string> {
  const { groups, unavailableCoordinators } = await listAvailableGroups(cluster, {
    types: [],
    states: [],
  });
  if (unavailableCoordinators.length > 0) yield line({ unavailableCoordinators });
  for (const { groupId } of groups) {
    const group = await describeAnyGroup(cluster, groupId);
    if (group.type === "Share") {
      yield line({ ...group, shareOffsets: await shareOffsets(cluster, groupId) });
      continue;
    }
    // Offset metadata is omitted, because clients can store arbitrary data in it.
    const committed = await committedOffsets(cluster, groupId);
    const offsets = Array.from(
      committed.values(),
      ({ topic, partition, offset }) => [topic, partition, offset],
    );
    yield line({ ...group, offsets });
  }
}

/** Returns the parts. `cluster` is not queried until they are collected. */
export function kafkaParts(cluster: ClusterClient): Part[] {
  const part = (name: string, collect: Part["collect"]): Part => ({
    name: `kafka/${name}.jsonl`,
    bytesMax: BYTES_MAX,
    collect,
  });
  const queryAllNodes = async function* (query: (node: Node) => Promise<unknown>) {
    for (const node of await cluster.nodes()) {
      yield line({ node: node.id, ...await query(node) as object });
    }
  };
  return [
    part("cluster", async function* () {
      yield line(await sendDescribeCluster(cluster));
      yield line(await sendDescribeQuorum(cluster));
    }),
    part("topics", async function* () {
      for (const { name: topic, ...rest } of (await cluster.metadata(null)).topics) {
        yield line({ topic, ...rest });
      }
    }),
    part("topic_configs", () => topicConfigs(cluster)),
    part("log_dirs", () => queryAllNodes((node) => sendDescribeLogDirs(cluster, node))),
    part("transactions", () => queryAllNodes((node) => listTransactionsOn(cluster, node))),
    part("producers", () => activeProducers(cluster)),
    part("groups", () => groupDescriptions(cluster)),
  ];
}
