/** The rules for granting and counting votes. */
import type { ElectionState, QuorumEffect, QuorumLog } from "./effects.ts";
import {
  compareEnds,
  includesReplica,
  isSameReplica,
  laterEnd,
  type ReplicaKey,
  type VoteRequest,
} from "./messages.ts";

/** The state on which a vote depends. */
export interface VoterState {
  readonly state: ElectionState;
  readonly log: QuorumLog;
  /** Whether this replica is the leader or has a live one. */
  readonly hasLeader: boolean;
}

/** Whether to grant a vote or pre-vote (KIP-996) to a candidate in the voter's current epoch. */
export function wouldVote(
  { state, log, hasLeader }: VoterState,
  { candidate, lastEpoch, endOffset, preVote }: VoteRequest,
): boolean {
  // A voter that lost records still vouches for them, because they may have been committed.
  const end = { epoch: log.lastEpoch, endOffset: log.endOffset };
  const isUpToDate =
    compareEnds({ epoch: lastEpoch, endOffset }, laterEnd(end, log.lostEnd ?? end)) >= 0;
  if (preVote) return isUpToDate && !hasLeader;
  if (state.voted !== null) return isSameReplica(state.voted, candidate);
  return isUpToDate && state.leaderId < 0;
}

/**
 * Whether a replica may start an election. A removed voter may until its removal is committed,
 * because it could be the only one that has the change (Raft dissertation, section 4.2.2).
 */
export function canStartElection(self: ReplicaKey, log: QuorumLog, committed: number): boolean {
  if (log.lostEnd !== null) return false;
  return includesReplica(log.voters, self) ||
    (committed < log.votersEndOffset && includesReplica(log.formerVoters, self));
}

/** An election (`candidate`) or pre-vote (`prospective`) in progress. */
export class Candidacy {
  private readonly granted = new Set<number>();
  private readonly rejected = new Set<number>();
  /** How this candidate compares with the other known candidates of its epoch. */
  rank: "unopposed" | "first" | "outranked" = "unopposed";

  constructor(
    readonly kind: "prospective" | "candidate",
    private readonly self: ReplicaKey,
    public deadlineMs: number,
  ) {
    this.granted.add(self.id);
  }

  /** Sends a Vote request to every other voter. */
  requestVotes(epoch: number, { voters, lastEpoch, endOffset }: QuorumLog): QuorumEffect[] {
    const preVote = this.kind === "prospective";
    const recipients = voters.filter((voter) => !isSameReplica(voter, this.self));
    return recipients.map((voter) => ({
      kind: "send",
      to: voter.id,
      request: {
        kind: "vote",
        epoch,
        candidate: this.self,
        voter,
        preVote,
        lastEpoch,
        endOffset,
      },
    }));
  }

  /** Moves the deadline up to `deadlineMs`, if that is earlier. */
  shortenDeadline(deadlineMs: number): void {
    this.deadlineMs = Math.min(this.deadlineMs, deadlineMs);
  }

  /** The more up-to-date log ranks higher, and then the lower node ID. */
  recordRival({ candidate, lastEpoch, endOffset }: VoteRequest, log: QuorumLog): void {
    if (this.rank === "outranked") return;
    const end = { epoch: log.lastEpoch, endOffset: log.endOffset };
    const order = compareEnds(end, { epoch: lastEpoch, endOffset }) || candidate.id - this.self.id;
    this.rank = order > 0 ? "first" : "outranked";
  }

  recordVote(from: number, isGranted: boolean): void {
    (isGranted ? this.granted : this.rejected).add(from);
  }

  grantingVoters(voters: readonly ReplicaKey[]): ReplicaKey[] {
    return voters.filter(({ id }) => this.granted.has(id));
  }

  /**
   * Whether the election is won, or null if it is undecided. A candidate with an empty log needs
   * every vote: in a new quorum all logs are empty, but if a majority has lost its disks, a
   * surviving voter rejects it.
   */
  isWon({ voters, endOffset }: QuorumLog): boolean | null {
    const needed = endOffset === 0 ? voters.length : (voters.length >> 1) + 1;
    const countVotes = (ids: ReadonlySet<number>) => voters.filter(({ id }) => ids.has(id)).length;
    if (countVotes(this.granted) >= needed) return true;
    return countVotes(this.rejected) > voters.length - needed ? false : null;
  }
}
