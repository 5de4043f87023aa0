/** A cluster as its commands see it, by Kafka's own requests. */
import { type ClusterClient, mayPass, requireNoError } from "../../../client/cluster.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";
import { DescribeCluster } from "../../../protocol/messages/60_describe_cluster.ts";
import type { PlacedPartition, PlacementNode } from "./placement.ts";

/** A quorum that can has a new leader by then, in milliseconds. */
const LEADER_MS_MAX = 5_000;

/** A healthy voter fetches twice per second. After this many milliseconds it counts as stalled. */
const FETCH_AGE_MS_MAX = 3_000;

export interface ClusterNode extends PlacementNode {
  readonly host: string;
  readonly port: number;
  /** Whether the controller gets its heartbeats. */
  readonly isUp: boolean;
}

export interface ClusterPartition extends PlacedPartition {
  /** Null where nobody leads it. */
  readonly leader: number | null;
  readonly inSync: readonly number[];
}

/** All brokers that are registered, those that are down too. */
export async function readNodes(
  cluster: ClusterClient,
): Promise<{ clusterId: string; nodes: ClusterNode[] }> {
  const answer = await cluster.ask(DescribeCluster, { includeFencedBrokers: true });
  requireNoError(answer.errorCode, answer.errorMessage);
  const nodes = answer.brokers
    .map(({ brokerId: id, host, port, rack, isFenced }) => ({
      id,
      host,
      port,
      rack,
      isUp: !isFenced,
    }))
    .sort((a, b) => a.id - b.id);
  return { clusterId: answer.clusterId, nodes };
}

/** All partitions of all topics, in order. */
export async function readPartitions(cluster: ClusterClient): Promise<ClusterPartition[]> {
  const { topics } = await cluster.metadata(null);
  const byName = topics.toSorted((a, b) => a.name! < b.name! ? -1 : 1);
  return byName.flatMap(({ name, partitions }) =>
    partitions
      .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
      .map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
        topic: name!,
        partition: partitionIndex,
        leader: leaderId < 0 ? null : leaderId,
        replicas: replicaNodes,
        inSync: isrNodes,
      }))
  );
}

/** The metadata quorum as its leader knows it. */
async function askQuorum(cluster: ClusterClient) {
  const { errorCode, errorMessage, topics, nodes } = await cluster.ask(DescribeQuorum, {
    topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
  });
  requireNoError(errorCode, errorMessage);
  const [quorum] = topics[0].partitions;
  requireNoError(quorum.errorCode, quorum.errorMessage);
  return { ...quorum, nodes };
}

export type Quorum = Awaited<ReturnType<typeof askQuorum>>;

export type ReplicaState = Quorum["currentVoters"][number];

/** The voters that have not fetched from the leader recently. They do not help to form a majority. */
export function stalledVoters({ leaderId, currentVoters, observers }: Quorum): ReplicaState[] {
  // The leader reports its current time as its own last fetch.
  const leader = [...currentVoters, ...observers].find(({ replicaId }) => replicaId === leaderId);
  const leaderTimeMs = leader?.lastFetchTimestamp ?? -1;
  return currentVoters.filter(({ lastFetchTimestamp }) =>
    leaderTimeMs - lastFetchTimestamp > FETCH_AGE_MS_MAX
  );
}

/** The replica of a node that fetched last. After a disk replacement, a node id has several directory ids. */
export function latestReplica(
  replicas: readonly ReplicaState[],
  id: number,
): ReplicaState | undefined {
  return replicas
    .filter(({ replicaId }) => replicaId === id)
    .toSorted((a, b) => b.lastFetchTimestamp - a.lastFetchTimestamp)[0];
}

/**
 * The metadata quorum, or null where it has no leader: nodes wait for one before they answer. Throws what
 * else is wrong.
 */
export async function readQuorum(cluster: ClusterClient): Promise<Quorum | null> {
  const limit = Promise.withResolvers<null>();
  const timer = setTimeout(() => limit.resolve(null), LEADER_MS_MAX);
  const asked = askQuorum(cluster);
  asked.catch(() => {}); // It may fail when nobody waits any more.
  try {
    return await Promise.race([asked, limit.promise]);
  } catch (error) {
    if (mayPass(error)) return null;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

export const nameOf = ({ topic, partition }: PlacedPartition) => `${topic}-${partition}`;
