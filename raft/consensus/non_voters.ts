/**
 * Who has a say in a quorum: whoever does not vote in it cannot depose a leader by a high epoch, nor lead. With
 * dynamic voters the asker's log may be newer, and name it as a voter. As long as a member hears from a leader
 * that is of no concern, since the quorum works; without one, an election must not fail for that (KIP-853).
 */
import {
  isAmong,
  type KnownLeader,
  type PeerRequest,
  type PeerResponse,
  type ReplicaKey,
} from "./messages.ts";

export interface Listening {
  readonly leader: KnownLeader;
  readonly voters: readonly ReplicaKey[];
  readonly hasLeader: boolean;
}

function isVoter(request: PeerRequest, voters: readonly ReplicaKey[]): boolean {
  switch (request.kind) {
    case "vote":
      return isAmong(voters, request.candidate);
    case "fetch":
      return isAmong(voters, request.replica);
    case "beginEpoch":
    case "endEpoch":
      return voters.some(({ id }) => id === request.leaderId);
  }
}

/** Whether a request may change what a member takes for the epoch and for the leader. */
export function hasSay(
  request: PeerRequest,
  { leader, voters, hasLeader }: Listening,
): boolean {
  if (isVoter(request, voters)) return true;
  if (request.kind === "fetch") return request.epoch <= leader.epoch;
  // A leader that was taken out of the quorum leads until it says that it does not.
  if (request.kind === "endEpoch" && request.leaderId === leader.leaderId) return true;
  const areVotersFixed = voters.every(({ directoryId }) => directoryId === "");
  return !areVotersFixed && !hasLeader;
}

/** The answer to a request that changes nothing. */
export function refusalOf({ kind }: PeerRequest, known: KnownLeader): PeerResponse {
  if (kind === "vote") return { kind, isGranted: false, ...known };
  if (kind === "fetch") return { kind, highWatermark: -1, outcome: null, ...known };
  return { kind, ...known };
}
