/** Elections: who gets a vote, and what the votes of an election come to. */
import type { ElectionState, QuorumEffect, QuorumLog } from "./effects.ts";
import { isAmong, isSameReplica, type ReplicaKey, type VoteRequest } from "./messages.ts";

/** What decides about a vote. */
export interface Voter {
  readonly state: ElectionState;
  readonly log: QuorumLog;
  /** Whether it hears from a leader, or is one. */
  readonly hasLeader: boolean;
}

/** Whether a candidate of the voter's own epoch gets its vote, or would get it (KIP-996). */
export function wouldVote(
  { state, log, hasLeader }: Voter,
  { candidate, lastEpoch, endOffset, preVote }: VoteRequest,
): boolean {
  const isComplete = lastEpoch > log.lastEpoch ||
    (lastEpoch === log.lastEpoch && endOffset >= log.endOffset);
  if (preVote) return isComplete && !hasLeader;
  if (state.voted !== null) return isSameReplica(state.voted, candidate);
  return isComplete && state.leaderId < 0;
}

/**
 * Whether a member may stand for election. One that was taken out of the quorum still may as long as that is not
 * committed: it can be the only one that has the change (Raft, dissertation, 4.2.2).
 */
export function mayStand(self: ReplicaKey, log: QuorumLog, committed: number): boolean {
  return isAmong(log.voters, self) ||
    (committed < log.votersEndOffset && isAmong(log.formerVoters, self));
}

/** Standing for election, in earnest (`candidate`) or to see whether that would help. */
export class Candidacy {
  private readonly granted = new Set<number>();
  private readonly refused = new Set<number>();

  constructor(
    readonly kind: "prospective" | "candidate",
    private readonly self: ReplicaKey,
    public deadlineMs: number,
  ) {
    this.granted.add(self.id);
  }

  /** What asks all other voters. */
  ask(epoch: number, { voters, lastEpoch, endOffset }: QuorumLog): QuorumEffect[] {
    const preVote = this.kind === "prospective";
    const asked = voters.filter((voter) => !isSameReplica(voter, this.self));
    return asked.map((voter) => ({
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

  /** It is given up then, at the latest. */
  endBy(deadlineMs: number): void {
    this.deadlineMs = Math.min(this.deadlineMs, deadlineMs);
  }

  note(from: number, isGranted: boolean): void {
    (isGranted ? this.granted : this.refused).add(from);
  }

  grantedBy(voters: readonly ReplicaKey[]): ReplicaKey[] {
    return voters.filter(({ id }) => this.granted.has(id));
  }

  /**
   * Whether it is won; null while it is open. Who has nothing at all needs every vote: in a new quorum all have
   * nothing, and in an old one where a majority has lost its disks, somebody has more.
   */
  isWon({ voters, endOffset }: QuorumLog): boolean | null {
    const needed = endOffset === 0 ? voters.length : (voters.length >> 1) + 1;
    const among = (answers: ReadonlySet<number>) =>
      voters.filter(({ id }) => answers.has(id)).length;
    if (among(this.granted) >= needed) return true;
    return among(this.refused) > voters.length - needed ? false : null;
  }
}
