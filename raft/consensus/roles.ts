/** The Raft roles of a replica. */
import type { ElectionState, QuorumLog } from "./effects.ts";
import type { ElectionTimer } from "./election_timer.ts";
import type { QuorumLeadership } from "./leadership.ts";
import type { ReplicaKey } from "./messages.ts";
import type { Candidacy } from "./voting.ts";

export type Role =
  /** No leader is known. A voter starts a pre-vote at the deadline. */
  | { readonly kind: "unattached"; readonly deadlineMs: number }
  | Candidacy
  /** The leader is presumed dead at the deadline. */
  | { readonly kind: "follower"; deadlineMs: number; hasFetched: boolean }
  | QuorumLeadership;

/** Whether this replica is the leader or has successfully fetched from it. */
export function hasLiveLeader(role: Role): boolean {
  return role.kind === "leader" || (role.kind === "follower" && role.hasFetched);
}

/** Whether this replica has lost contact with its leader. */
export function hasLostLeader(role: Role): boolean {
  return role.kind === "prospective" || (role.kind === "follower" && !role.hasFetched);
}

/**
 * Returns the election state at startup. A former leader does not resume its epoch, because its
 * in-memory state is lost. It is treated as having voted for itself.
 */
export function stateAtStart(
  stored: ElectionState | null,
  { lastEpoch }: QuorumLog,
  self: ReplicaKey,
): ElectionState {
  if (stored === null || stored.epoch < lastEpoch) {
    return { epoch: lastEpoch, leaderId: -1, voted: null };
  }
  return stored.leaderId === self.id ? { ...stored, leaderId: -1, voted: self } : stored;
}

/** Returns the role at startup. The only voter starts an election immediately. */
export function roleAtStart(
  { leaderId }: ElectionState,
  isOnlyVoter: boolean,
  elections: ElectionTimer,
  nowMs: number,
): Role {
  return leaderId >= 0
    ? { kind: "follower", deadlineMs: elections.fetchDeadline(nowMs), hasFetched: false }
    : { kind: "unattached", deadlineMs: isOnlyVoter ? nowMs : elections.early(nowMs) };
}
