/**
 * The beginning of a quorum whose voters the configuration names. Its first leader has the log name them, with
 * their disks, before anything else is written (kraft.version 1), and waits for all of them to do so. From then
 * on a replaced disk is no voter, and where a majority has lost its disks, what is left cannot begin anew as if
 * there had been nothing.
 */
import type { LeaderAndEpoch } from "../raft_listener.ts";
import type { ReplicatedLog } from "../log/replicated_log.ts";
import type { VoterChanges } from "./voter_changes.ts";

export class FirstVoters {
  /** Who leads, not told yet, while the log does not name the voters. */
  private leader: LeaderAndEpoch | null = null;

  constructor(
    private readonly log: ReplicatedLog,
    private readonly changes: VoterChanges,
    private readonly fixedVoterIds: readonly number[],
  ) {}

  /** Takes in that this node leads, or another one. Returns whether that can be told. */
  follow(leader: LeaderAndEpoch, leads: boolean): boolean {
    const isNew = !this.log.hasRecords && this.fixedVoterIds.length > 1;
    this.leader = leads && isNew ? leader : null;
    return this.leader === null;
  }

  /** Goes on with the beginning, as far as possible. Returns who leads once it is done. */
  advance(highWatermark: number): LeaderAndEpoch | null {
    const { leader, log: { history } } = this;
    if (leader === null) return null;
    if (history.latest.kraftVersion === 0) {
      const voters = this.changes.fixedVoters();
      if (voters !== null) this.changes.append(voters);
      return null;
    }
    if (highWatermark < history.endOffset) return null;
    this.leader = null;
    return leader;
  }
}
