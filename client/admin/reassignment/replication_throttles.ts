/** Finds and removes Kafka's replication throttles (KIP-73), which kafka-reassign-partitions can leave behind. */
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { chunks } from "../../../lib/collections/chunks.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { ifAvailable } from "../../availability.ts";
import { type ClusterClient, type Node, requireNoError } from "../../cluster.ts";
import { BROKER_MS_MAX } from "./disks.ts";
import { readNodes } from "./layout.ts";

const RATES = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const LISTS = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

const ResourceType = { TOPIC: 2, BROKER: 4 } as const;
const Source = { TOPIC: 1, BROKER: 2, CLUSTER: 3 } as const;
const DELETE_OPERATION = 1;

const TOPICS_PER_REQUEST = 500;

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

type Entries = readonly {
  readonly name: string;
  readonly value: string | null;
  readonly configSource: number;
}[];

/** Returns the values that are set on the resource itself, in the order of `keys`. */
function ownValues(entries: Entries, keys: readonly string[], source: number): (string | null)[] {
  return keys.map((key) =>
    entries.find((each) => each.name === key && each.configSource === source)?.value || null
  );
}

/** Reads the rates of a broker, or the cluster-wide ones if `node` is null. */
async function readRates(cluster: ClusterClient, node: Node | null): Promise<BrokerThrottle[]> {
  const body = {
    resources: [{
      resourceType: ResourceType.BROKER,
      resourceName: `${node?.id ?? ""}`,
      configurationKeys: RATES,
    }],
  };
  const { results: [{ errorCode, errorMessage, configs }] } = node === null
    ? await cluster.request(DescribeConfigs, body)
    : await cluster.sendToNode(node, DescribeConfigs, body);
  requireNoError(errorCode, errorMessage);
  const [leader, follower] = ownValues(
    configs,
    RATES,
    node === null ? Source.CLUSTER : Source.BROKER,
  )
    .map((text) => text === null ? null : Number(text));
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
  const found: TopicThrottle[] = [];
  for (const chunk of chunks(names, TOPICS_PER_REQUEST)) {
    const { results } = await cluster.request(DescribeConfigs, {
      resources: chunk.map((resourceName) => ({
        resourceType: ResourceType.TOPIC,
        resourceName,
        configurationKeys: LISTS,
      })),
    });
    for (const { resourceName: topic, errorCode, errorMessage, configs } of results) {
      const isSkipped = errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ||
        errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
      if (isSkipped) continue;
      requireNoError(errorCode, errorMessage);
      const [leaderReplicas, followerReplicas] = ownValues(configs, LISTS, Source.TOPIC);
      if (leaderReplicas !== null || followerReplicas !== null) {
        found.push({ topic, leaderReplicas, followerReplicas });
      }
    }
  }
  return found;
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
  const deletion = (resourceType: number, resourceName: string, keys: readonly string[]) => ({
    resourceType,
    resourceName,
    configs: keys.map((name) => ({ name, value: null, configOperation: DELETE_OPERATION })),
  });
  const alter = async (resources: ReturnType<typeof deletion>[], node?: Node) => {
    const { responses } = node === undefined
      ? await cluster.request(IncrementalAlterConfigs, { resources })
      : await cluster.sendToNode(node, IncrementalAlterConfigs, { resources });
    for (const { errorCode, errorMessage } of responses) requireNoError(errorCode, errorMessage);
  };
  const nodes = await cluster.nodes();
  for (const { broker } of brokers) {
    await alter(
      [deletion(ResourceType.BROKER, `${broker ?? ""}`, RATES)],
      nodes.find(({ id }) => id === broker),
    );
  }
  for (const chunk of chunks(topics, TOPICS_PER_REQUEST)) {
    await alter(chunk.map(({ topic }) => deletion(ResourceType.TOPIC, topic, LISTS)));
  }
}
