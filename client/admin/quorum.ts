/** Describes the metadata quorum, and adds and removes its voters. */
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import { UpdateFeatures } from "../../protocol/messages/57_update_features.ts";
import { AddRaftVoter } from "../../protocol/messages/80_add_raft_voter.ts";
import { RemoveRaftVoter } from "../../protocol/messages/81_remove_raft_voter.ts";
import { ifAvailable } from "../availability.ts";
import { type Address, type ClusterClient, requireNoError } from "../cluster.ts";
import { DescribeQuorum } from "../../protocol/messages/55_describe_quorum.ts";
import { CHANGE_TIMEOUT_MS, nullOn } from "./requests.ts";

/** A healthy quorum elects a leader within this time. */
const LEADER_MS_MAX = 5_000;

/** A healthy voter fetches twice per second. After this many milliseconds it counts as stalled. */
export const FETCH_AGE_MS_MAX = 3_000;

/** Returns the unchecked response, for diagnostics. */
export function sendDescribeQuorum(cluster: ClusterClient) {
  const topics = [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }];
  return cluster.request(DescribeQuorum, { topics });
}

/** Describes the metadata quorum from its leader's point of view. The `leader` reports its current time as its last fetch. */
export async function describeQuorum(cluster: ClusterClient) {
  const { errorCode, errorMessage, topics, nodes } = await sendDescribeQuorum(cluster);
  requireNoError(errorCode, errorMessage);
  const [quorum] = topics[0].partitions;
  requireNoError(quorum.errorCode, quorum.errorMessage);
  const { leaderId, leaderEpoch, currentVoters, observers } = quorum;
  const leader = [...currentVoters, ...observers].find(({ replicaId }) => replicaId === leaderId);
  return { leaderId, leaderEpoch, leader, currentVoters, observers, nodes };
}

export type Quorum = Awaited<ReturnType<typeof describeQuorum>>;

export type ReplicaState = Quorum["currentVoters"][number];

/** The voters that have not fetched from the leader recently. They do not help to form a majority. */
export function stalledVoters({ leader, currentVoters }: Quorum): ReplicaState[] {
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
export function readQuorum(cluster: ClusterClient): Promise<Quorum | null> {
  return awaitWithTimeout(cluster.clock, LEADER_MS_MAX, ifAvailable(describeQuorum(cluster)));
}

/** Like `readQuorum`, but also for a cluster in ZooKeeper mode, which has a controller and no quorum. */
export async function readController(
  cluster: ClusterClient,
): Promise<{ quorum: Quorum | null; controller: number | null }> {
  const kraft = await readQuorum(cluster).then(
    (quorum) => ({ quorum, controller: quorum?.leaderId ?? null }),
    nullOn("UNSUPPORTED_VERSION"),
  );
  if (kraft !== null) return kraft;
  const { controllerId } = await cluster.metadata([]);
  return { quorum: null, controller: controllerId < 0 ? null : controllerId };
}

/** Throws UNSUPPORTED_VERSION unless the broker's release can change the voters (KIP-853). */
export function requireVoterChanges(cluster: ClusterClient): Promise<void> {
  return cluster.requireApi(RemoveRaftVoter);
}

/** Upgrades `kraft.version` to 1 (KIP-853), which cannot be undone. */
export async function enableDynamicQuorum(cluster: ClusterClient): Promise<void> {
  const response = await cluster.request(UpdateFeatures, {
    timeoutMs: CHANGE_TIMEOUT_MS,
    featureUpdates: [{ feature: "kraft.version", maxVersionLevel: 1 }],
  });
  requireNoError(response.errorCode, response.errorMessage);
}

export async function addVoter(
  cluster: ClusterClient,
  observer: ReplicaState,
  listener: Address & { readonly name: string },
): Promise<void> {
  const response = await cluster.request(AddRaftVoter, {
    clusterId: null,
    timeoutMs: CHANGE_TIMEOUT_MS,
    voterId: observer.replicaId,
    voterDirectoryId: observer.replicaDirectoryId,
    listeners: [listener],
  });
  requireNoError(response.errorCode, response.errorMessage);
}

export async function removeVoter(cluster: ClusterClient, voter: ReplicaState): Promise<void> {
  const response = await cluster.request(RemoveRaftVoter, {
    clusterId: null,
    voterId: voter.replicaId,
    voterDirectoryId: voter.replicaDirectoryId,
  });
  requireNoError(response.errorCode, response.errorMessage);
}
