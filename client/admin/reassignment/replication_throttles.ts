/** Finds and removes Kafka's replication throttles (KIP-73), which kafka-reassign-partitions can leave behind. */
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { chunks } from "../../../lib/collections/chunks.ts";
import { ifAvailable } from "../../availability.ts";
import type { ClusterClient, Node } from "../../cluster.ts";
import { BROKER_MS_MAX } from "./disks.ts";
import { readNodes } from "./layout.ts";
import {
  alterConfigs,
  brokerResource,
  type ConfigEdit,
  configValues,
  describeConfigs,
  readConfigs,
  RESOURCES_PER_REQUEST,
  topicResource,
  writeConfigs,
} from "../configs.ts";
import { requireAll, viaBroker } from "../requests.ts";

const RATES = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const LISTS = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

export interface BrokerThrottle {
  /** Null for the cluster-wide default. */
  readonly broker: number | null;
  readonly leaderBytesPerSecond: number | null;
  readonly followerBytesPerSecond: number | null;
}

export interface TopicThrottle {
  readonly topic: string;
  readonly leaderReplicas: string | null;
  readonly followerReplicas: string | null;
}

export interface ReplicationThrottles {
  readonly brokers: BrokerThrottle[];
  readonly topics: TopicThrottle[];
  readonly missingBrokers: number[];
}

/** Reads the rates of a broker, or the cluster-wide ones if `node` is null. */
async function readRates(cluster: ClusterClient, node: Node | null): Promise<BrokerThrottle[]> {
  const configs = await readConfigs(viaBroker(cluster, node), brokerResource(node?.id), {
    keys: RATES,
  });
  const values = configValues(configs, node === null ? "cluster" : "broker");
  const [leader, follower] = RATES.map((key) => values[key] ? Number(values[key]) : null);
  if (leader === null && follower === null) return [];
  return [{
    broker: node?.id ?? null,
    leaderBytesPerSecond: leader,
    followerBytesPerSecond: follower,
  }];
}

async function readLists(
  cluster: ClusterClient,
  names: readonly string[],
): Promise<TopicThrottle[]> {
  const described = await describeConfigs(cluster, names.map(topicResource), { keys: LISTS });
  const visible = described.filter(({ error }) =>
    error?.errorName !== "UNKNOWN_TOPIC_OR_PARTITION" &&
    error?.errorName !== "TOPIC_AUTHORIZATION_FAILED"
  );
  return requireAll(visible).map(({ name: topic, configs }) => {
    const values = configValues(configs, "topic");
    const [leaderReplicas, followerReplicas] = LISTS.map((key) => values[key] || null);
    return { topic, leaderReplicas, followerReplicas };
  }).filter((each) => each.leaderReplicas !== null || each.followerReplicas !== null);
}

/** Checks the brokers and the given topics. Topics whose configs the caller may not describe are omitted. */
export async function readReplicationThrottles(
  cluster: ClusterClient,
  topics: readonly string[],
): Promise<ReplicationThrottles> {
  const { nodes } = await readNodes(cluster);
  const defaults = await readRates(cluster, null);
  const lists = await readLists(cluster, topics.toSorted());
  const rates = await Promise.all(
    nodes.map((node) =>
      node.isUp
        ? awaitWithTimeout(cluster.clock, BROKER_MS_MAX, ifAvailable(readRates(cluster, node)))
        : null
    ),
  );
  return {
    brokers: [...defaults, ...rates.flatMap((each) => each ?? [])],
    topics: lists,
    missingBrokers: nodes.filter((_, i) => rates[i] === null).map(({ id }) => id),
  };
}

export async function removeReplicationThrottles(
  cluster: ClusterClient,
  { brokers, topics }: ReplicationThrottles,
): Promise<void> {
  const deletions = (keys: readonly string[]) => keys.map((key): ConfigEdit => [key, null]);
  const nodes = await cluster.nodes();
  for (const { broker } of brokers) {
    const node = nodes.find(({ id }) => id === broker) ?? null;
    await writeConfigs(viaBroker(cluster, node), brokerResource(broker), deletions(RATES));
  }
  for (const chunk of chunks(topics, RESOURCES_PER_REQUEST)) {
    const changes = chunk.map(({ topic }) => [topicResource(topic), deletions(LISTS)] as const);
    requireAll(await alterConfigs(cluster, changes));
  }
}
