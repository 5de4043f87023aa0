/** Queries the state that decides when and where the next fault starts. */
import {
  ClusterClient,
  isRetriableError,
  requireNoError,
  type TopicMetadata,
} from "../../client/cluster.ts";
import { DescribeQuorum } from "../../protocol/messages/55_describe_quorum.ts";
import type { FaultyCluster } from "./faulty_cluster.ts";
import type { FaultyNode } from "./faulty_node.ts";
import { NODE_IDS } from "./topics.ts";

const METADATA_TIMEOUT_MS = 2000;
const METADATA_LOG = { topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] };

async function describeQuorumLeader(client: ClusterClient): Promise<number> {
  const { errorCode, topics } = await client.request(DescribeQuorum, { topics: [METADATA_LOG] });
  requireNoError(errorCode);
  const [partition] = topics[0].partitions;
  requireNoError(partition.errorCode);
  return partition.leaderId;
}

/** Returns the ID of the active controller, or null if the quorum has none despite retries. */
export async function activeControllerOf(cluster: FaultyCluster): Promise<number | null> {
  using client = cluster.createClient();
  try {
    return await client.withRetries(() => describeQuorumLeader(client));
  } catch (error) {
    if (!isRetriableError(error)) throw error;
    return null;
  }
}

/** The state of some topics, as one node reports it. */
export interface ClusterView {
  /** Null if all brokers are unfenced, and the topics have full ISRs and their preferred leaders. */
  readonly problem: string | null;
  /** By `TOPIC-PARTITION`. It is empty if the request failed. */
  readonly leaderEpochs: ReadonlyMap<string, number>;
}

function inspect(brokerCount: number, topics: readonly TopicMetadata[]): ClusterView {
  let problem = brokerCount < NODE_IDS.length ? `only ${brokerCount} brokers are unfenced` : null;
  const leaderEpochs = new Map<string, number>();
  for (const { name, errorCode, partitions } of topics) {
    requireNoError(errorCode);
    for (const { partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes } of partitions) {
      const key = `${name}-${partitionIndex}`;
      leaderEpochs.set(key, leaderEpoch);
      if (isrNodes.length < replicaNodes.length) problem ??= `the ISR of ${key} is ${isrNodes}`;
      if (leaderId !== replicaNodes[0]) problem ??= `the leader of ${key} is ${leaderId}`;
    }
  }
  return { problem, leaderEpochs };
}

export async function viewOf(
  node: FaultyNode,
  names: readonly string[],
  requestTimeoutMs: number = METADATA_TIMEOUT_MS,
): Promise<ClusterView> {
  using client = new ClusterClient({ bootstrapServers: node.address, requestTimeoutMs });
  try {
    const { brokers, topics } = await client.metadata(names);
    return inspect(brokers.length, topics);
  } catch (error) {
    if (!isRetriableError(error)) throw error;
    const problem = `the Metadata request to node ${node.id} failed: ${error.message}`;
    return { problem, leaderEpochs: new Map() };
  }
}

/** Returns the first problem that a node reports, or null if none does. */
export async function findProblem(
  { nodes }: FaultyCluster,
  topics: readonly string[],
): Promise<string | null> {
  const views = await Promise.all(nodes.map((node) => viewOf(node, topics)));
  return views.find(({ problem }) => problem !== null)?.problem ?? null;
}
