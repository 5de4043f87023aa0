/** The metadata quorum, as its leader sees it. */
import { describeQuorum, FETCH_AGE_MS_MAX } from "../../../../client/admin/quorum.ts";
import { ifAvailable } from "../../../../client/availability.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import { ZERO_UUID } from "../../../../protocol/codec/uuid.ts";
import type { Quorum, QuorumMember } from "../../api/brokers.ts";
import type { Nodes } from "../nodes.ts";

/** Without a quorum, the request waits for a leader. A page waits at most this long. */
const QUORUM_MS_MAX = 2_000;

async function quorumMembers(cluster: ClusterClient): Promise<Quorum> {
  const { leaderId, leaderEpoch, leader, currentVoters, observers } = await describeQuorum(cluster);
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
  return nodes.readWithin(QUORUM_MS_MAX, (client) => ifAvailable(quorumMembers(client)));
}
