/** The metadata quorum, as its leader sees it. */
import { ifAvailable } from "../../../../client/availability.ts";
import { type ClusterClient, requireNoError } from "../../../../client/cluster.ts";
import { ZERO_UUID } from "../../../../protocol/codec/uuid.ts";
import { DescribeQuorum } from "../../../../protocol/messages/55_describe_quorum.ts";
import type { Quorum, QuorumMember } from "../../api/brokers.ts";
import type { Nodes } from "../nodes.ts";

const METADATA_TOPIC = "__cluster_metadata";

/** Without a quorum, the request waits for a leader. A page waits at most this long. */
const QUORUM_MS_MAX = 2_000;

/** A healthy member fetches twice per second. */
const FETCH_AGE_MS_MAX = 3_000;

async function describeQuorum(cluster: ClusterClient): Promise<Quorum> {
  const { errorCode, topics } = await cluster.request(DescribeQuorum, {
    topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }],
  });
  requireNoError(errorCode);
  const [{ partitions: [quorum] }] = topics;
  requireNoError(quorum.errorCode, quorum.errorMessage);
  const { leaderId, leaderEpoch, currentVoters, observers } = quorum;
  // The leader reports its current time as its own last fetch.
  const leader = [...currentVoters, ...observers].find(({ replicaId }) => replicaId === leaderId);
  const membersOf = (replicas: typeof observers, role: QuorumMember["role"]) =>
    replicas.map((replica): QuorumMember => {
      const behind = (field: "logEndOffset" | "lastFetchTimestamp") =>
        leader === undefined || replica[field] < 0
          ? null
          : Math.max(0, leader[field] - replica[field]);
      const lastFetchAgeMs = behind("lastFetchTimestamp");
      return {
        id: replica.replicaId,
        directoryId: replica.replicaDirectoryId === ZERO_UUID ? null : replica.replicaDirectoryId,
        role: replica === leader ? "leader" : role,
        logEndOffset: replica.logEndOffset < 0 ? null : replica.logEndOffset,
        lag: behind("logEndOffset"),
        lastFetchAgeMs,
        isFetching: lastFetchAgeMs !== null && lastFetchAgeMs <= FETCH_AGE_MS_MAX,
      };
    }).sort((a, b) => a.id - b.id);
  const members = [...membersOf(currentVoters, "voter"), ...membersOf(observers, "observer")];
  return { leaderId, epoch: leaderEpoch, members };
}

/** Resolves to null if no active controller responds in time. It does no authorization check. */
export function readQuorum(nodes: Nodes): Promise<Quorum | null> {
  return nodes.readWithin(QUORUM_MS_MAX, (client) => ifAvailable(describeQuorum(client)));
}
