/**
 * Filters requests from non-voters, which must not depose a leader with a higher epoch or become
 * the leader. With dynamic voters, the sender may have a newer log in which it is a voter. Ignoring
 * it is harmless while there is a live leader, but without one it could block the election
 * (KIP-853).
 */
import {
  includesReplica,
  type KnownLeader,
  type PeerRequest,
  type PeerResponse,
  type ReplicaKey,
} from "./messages.ts";

export interface QuorumView {
  readonly leader: KnownLeader;
  readonly voters: readonly ReplicaKey[];
  readonly hasLeader: boolean;
}

function isVoter(request: PeerRequest, voters: readonly ReplicaKey[]): boolean {
  switch (request.kind) {
    case "vote":
      return includesReplica(voters, request.candidate);
    case "fetch":
      return includesReplica(voters, request.replica);
    case "beginEpoch":
    case "endEpoch":
      return voters.some(({ id }) => id === request.leaderId);
  }
}

/** Whether a request is allowed to change this replica's epoch or leader. */
export function isAdmissible(
  request: PeerRequest,
  { leader, voters, hasLeader }: QuorumView,
): boolean {
  if (isVoter(request, voters)) return true;
  if (request.kind === "fetch") return request.epoch <= leader.epoch;
  // A leader that was removed from the voter set remains the leader until it resigns.
  if (request.kind === "endEpoch" && request.leaderId === leader.leaderId) return true;
  const areVotersStatic = voters.every(({ directoryId }) => directoryId === "");
  return !areVotersStatic && !hasLeader;
}

/** Returns the response to a rejected request. */
export function rejectionOf({ kind }: PeerRequest, leader: KnownLeader): PeerResponse {
  if (kind === "vote") return { kind, isGranted: false, ...leader };
  if (kind === "fetch") return { kind, highWatermark: -1, outcome: null, ...leader };
  return { kind, ...leader };
}
