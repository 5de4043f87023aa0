/** Reads the state of the metadata quorum through the Kafka protocol. */
import { type ClusterClient, isRetriableError, requireNoError } from "../../../client/cluster.ts";
import { DescribeQuorum } from "../../../protocol/messages/55_describe_quorum.ts";

/** A healthy quorum elects a leader within this time. */
const LEADER_MS_MAX = 5_000;

/** A healthy voter fetches twice per second. After this many milliseconds it counts as stalled. */
const FETCH_AGE_MS_MAX = 3_000;

/** Describes the metadata quorum from its leader's point of view. */
async function describeQuorum(cluster: ClusterClient) {
  const { errorCode, errorMessage, topics, nodes } = await cluster.request(DescribeQuorum, {
    topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
  });
  requireNoError(errorCode, errorMessage);
  const [quorum] = topics[0].partitions;
  requireNoError(quorum.errorCode, quorum.errorMessage);
  return { ...quorum, nodes };
}

export type Quorum = Awaited<ReturnType<typeof describeQuorum>>;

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

/**
 * The replica of a node that fetched last. After a disk replacement, a node ID has several
 * directory IDs.
 */
export function latestReplica(
  replicas: readonly ReplicaState[],
  id: number,
): ReplicaState | undefined {
  return replicas
    .filter(({ replicaId }) => replicaId === id)
    .toSorted((a, b) => b.lastFetchTimestamp - a.lastFetchTimestamp)[0];
}

/**
 * Describes the metadata quorum, or returns null if it has no leader. This needs a timeout, because
 * brokers hold the request until there is a leader. Throws non-retriable errors.
 */
export async function readQuorum(cluster: ClusterClient): Promise<Quorum | null> {
  const timeout = Promise.withResolvers<null>();
  const timer = setTimeout(() => timeout.resolve(null), LEADER_MS_MAX);
  const request = describeQuorum(cluster);
  request.catch(() => {}); // The request may fail after the timeout, when it is no longer awaited.
  try {
    return await Promise.race([request, timeout.promise]);
  } catch (error) {
    if (isRetriableError(error)) return null;
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
