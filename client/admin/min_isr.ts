/** Reads and changes `min.insync.replicas` across a cluster, using only Kafka's admin requests. */
import { minIsrFor } from "../../config/cluster_defaults.ts";
import { SHARE_GROUP_STATE_TOPIC, TRANSACTION_STATE_TOPIC } from "../../config/internal_topics.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { ClusterClient, Node } from "../cluster.ts";
import {
  alterConfigs,
  brokerResource,
  describeConfigs,
  readConfigs,
  topicResource,
} from "./configs.ts";
import { requireAll, viaBroker } from "./requests.ts";

const MIN_ISR = "min.insync.replicas";
const FACTOR = "default.replication.factor";

/** Internal topics that are created with a topic-level minimum, and the broker config it is copied from. */
const PINNED_TOPICS: ReadonlyMap<string, string> = new Map([
  [TRANSACTION_STATE_TOPIC, "transaction.state.log.min.isr"],
  [SHARE_GROUP_STATE_TOPIC, "share.coordinator.state.topic.min.isr"],
]);

export interface MinIsrChange {
  /** Null for the cluster-wide default. */
  readonly topic: string | null;
  readonly from: number;
  readonly to: number;
}

/** The effective minimum of each topic. Topics that do not exist are omitted. */
export async function readMinIsr(
  cluster: ClusterClient,
  topics: readonly string[],
): Promise<Map<string, number>> {
  const described = await describeConfigs(cluster, topics.map(topicResource), { keys: [MIN_ISR] });
  const found = described.filter(({ error }) => error?.errorName !== "UNKNOWN_TOPIC_OR_PARTITION");
  return new Map(requireAll(found).map(({ name, configs }) => [name, Number(configs[0].value)]));
}

/** Throws a retriable error if all brokers are fenced, since an empty list would look like nothing to change. */
async function liveBrokers(cluster: ClusterClient): Promise<Node[]> {
  const nodes = await cluster.nodes();
  if (nodes.length > 0) return nodes;
  throw new KafkaError("LEADER_NOT_AVAILABLE", "All brokers are fenced; try again later");
}

interface BrokerMinIsr {
  readonly effective: number;
  /** The value in the broker's configuration file, or null if it has none. */
  readonly configured: number | null;
  readonly replicationFactor: number;
  /** The minimum that this broker would give each of `PINNED_TOPICS` if it created the topic now. */
  readonly pinned: ReadonlyMap<string, number>;
}

async function readBroker(cluster: ClusterClient, node: Node): Promise<BrokerMinIsr> {
  const configs = await readConfigs(viaBroker(cluster, node), brokerResource(node.id), {
    keys: [MIN_ISR, FACTOR, ...PINNED_TOPICS.values()],
    includeSynonyms: true,
  });
  const find = (key: string) => configs.find(({ name }) => name === key);
  const inFile = find(MIN_ISR)?.synonyms.find(({ source }) => source === "static");
  return {
    effective: Number(find(MIN_ISR)?.value ?? 1),
    configured: inFile === undefined ? null : Number(inFile.value),
    replicationFactor: Number(find(FACTOR)?.value ?? 1),
    pinned: new Map(
      Array.from(PINNED_TOPICS, ([topic, key]) => [topic, Number(find(key)?.value ?? 1)]),
    ),
  };
}

/**
 * The changes that raise the stored minimums to those a new cluster would get from the brokers' configuration
 * files. A cluster that started as a single node has stored 1. Nothing is ever lowered.
 *
 * @param replicasMin The fewest replicas that a topic has, which the default must leave room for.
 */
export async function planConfiguredMinIsr(
  cluster: ClusterClient,
  replicasMin: number,
): Promise<MinIsrChange[]> {
  const nodes = await liveBrokers(cluster);
  const brokers = await Promise.all(nodes.map((node) => readBroker(cluster, node)));
  const highest = (valueOf: (broker: BrokerMinIsr) => number) =>
    Math.max(1, ...brokers.map(valueOf));
  const pinned = await readMinIsr(cluster, [...PINNED_TOPICS.keys()]);
  const changes: MinIsrChange[] = [
    {
      topic: null,
      from: highest((each) => each.effective),
      to: highest(({ configured, replicationFactor }) =>
        configured ?? minIsrFor(Math.min(replicationFactor, replicasMin))
      ),
    },
    ...Array.from(pinned, ([topic, from]) => {
      return { topic, from, to: highest((each) => each.pinned.get(topic)!) };
    }),
  ];
  return changes.filter(({ from, to }) => to > from);
}

/**
 * The changes that set the cluster-wide default and the internal topics to `to`. Unchanged values are included,
 * because the responding broker's metadata may be stale.
 */
export async function planMinIsr(cluster: ClusterClient, to: number): Promise<MinIsrChange[]> {
  const [node] = await liveBrokers(cluster);
  const { effective } = await readBroker(cluster, node);
  const pinned = await readMinIsr(cluster, [...PINNED_TOPICS.keys()]);
  return [
    { topic: null, from: effective, to },
    ...Array.from(pinned, ([topic, from]) => ({ topic, from, to })),
  ];
}

/** Applies the changes in one request. */
export async function applyMinIsr(
  cluster: ClusterClient,
  changes: readonly MinIsrChange[],
): Promise<void> {
  if (changes.length === 0) return;
  const edits = changes.map(({ topic, to }) =>
    [topic === null ? brokerResource() : topicResource(topic), [[MIN_ISR, String(to)]]] as const
  );
  requireAll(await alterConfigs(cluster, edits));
}
