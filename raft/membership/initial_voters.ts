/**
 * Bootstraps a new quorum whose voters come from the configuration. The first leader waits for all
 * of them, then writes them with their directory ids to the log before any other record
 * (kraft.version 1). From then on a replaced disk is not a voter, so a majority that has lost its
 * disks cannot start over with an empty log.
 */
import type { LeaderAndEpoch } from "../raft_listener.ts";
import type { ReplicatedLog } from "../log/replicated_log.ts";
import type { VoterChanges } from "./voter_changes.ts";

export class InitialVoters {
  /** The leader change that is withheld from listeners until the voter set is committed. */
  private leader: LeaderAndEpoch | null = null;

  constructor(
    private readonly log: ReplicatedLog,
    private readonly changes: VoterChanges,
    private readonly staticVoterIds: readonly number[],
  ) {}

  /** Records a leader change. Returns whether it can be delivered to listeners now. */
  onLeaderChange(leader: LeaderAndEpoch, isLeader: boolean): boolean {
    const isNew = !this.log.hasRecords && this.staticVoterIds.length > 1;
    this.leader = isLeader && isNew ? leader : null;
    return this.leader === null;
  }

  /** Advances the bootstrap. Returns the withheld leader change once the voter set is committed. */
  advance(highWatermark: number): LeaderAndEpoch | null {
    const { leader, log: { history } } = this;
    if (leader === null) return null;
    if (history.latest.kraftVersion === 0) {
      const voters = this.changes.staticVoterEntries();
      if (voters !== null) this.changes.append(voters);
      return null;
    }
    if (highWatermark < history.endOffset) return null;
    this.leader = null;
    return leader;
  }
}
