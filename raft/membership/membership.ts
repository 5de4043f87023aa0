/**
 * Manages quorum membership: how this node becomes a voter and, on the leader, how the voter set
 * changes.
 */
import { includesReplica, type KnownLeader } from "../consensus/messages.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { SAME_ID_LEADER } from "../transport/member_addresses.ts";
import type { LeaderAndEpoch } from "../raft_listener.ts";
import type { ReplicatedLog } from "../log/replicated_log.ts";
import { DuplicateCheck, duplicateNodeId } from "./duplicate_check.ts";
import type { JoinMarker } from "./join_marker.ts";
import { AutoJoin } from "./auto_join.ts";
import { VoterChanges, type VoterChangesOptions } from "./voter_changes.ts";
import { keyOf } from "./voter_set.ts";

/** The minimum interval between queries of a leader that has this node's id, in milliseconds. */
const LEADER_CHECK_MS = 500;

export interface MembershipOptions extends VoterChangesOptions {
  /** The voters to use if the log contains no voter set. */
  readonly staticVoterIds: readonly number[];
  readonly joinMarker: JoinMarker;
  readonly logger: LogOutput;
}

export class QuorumMembership {
  readonly changes: VoterChanges;
  private readonly initialVoters: InitialVoters;
  private readonly autoJoin: AutoJoin | null;
  /** The end offset of the last voter change that was handled. */
  private votersEnd = -1;
  private readonly duplicates: DuplicateCheck;
  /** When `checkLeaderId` may query again, on the monotonic clock. */
  private nextLeaderCheckMs = 0;

  constructor(private readonly options: MembershipOptions) {
    const { self, log, driver, peers, clock, logger, staticVoterIds, joinMarker } = options;
    this.changes = new VoterChanges(options);
    this.initialVoters = new InitialVoters(log, this.changes, staticVoterIds);
    const { history } = log;
    const leader = () => driver.quorum.leader;
    const duplicates = this.duplicates = new DuplicateCheck({ self: self.replica, peers, clock });
    const onDuplicate = (error: Error) => driver.fail(error);
    const state = { self, history, staticVoterIds, joinMarker };
    this.autoJoin = peers.canVote
      ? new AutoJoin({ ...state, peers, leader, duplicates, onDuplicate, clock, logger })
      : null;
  }

  /** Records a leader change. Returns whether it can be delivered to listeners now. */
  onLeaderChange({ leaderId, epoch }: KnownLeader): boolean {
    if (this.options.log.raftLog.health.lostEnd === null) this.autoJoin?.check();
    const isLeader = leaderId === this.options.self.replica.id;
    if (isLeader) this.changes.onElected();
    return this.initialVoters.onLeaderChange({ leaderId, epoch }, isLeader);
  }

  /** Called after every step of the Raft core. */
  advance(): void {
    const { log, driver } = this.options;
    // A log that lost records has an outdated voter set.
    if (log.raftLog.health.lostEnd !== null) return;
    const leader = this.initialVoters.advance(driver.quorum.highWatermark);
    if (leader !== null) log.delivery.deliverLeaderChange(leader);
    if (driver.quorum.leader.leaderId < 0) void this.checkLeaderId();
    if (this.options.joinMarker.isSet) this.clearMarkerIfJoined();
    if (this.votersEnd === log.history.endOffset) return;
    this.votersEnd = log.history.endOffset;
    this.autoJoin?.check();
  }

  private clearMarkerIfJoined(): void {
    const { self: { replica }, log: { history }, driver, joinMarker } = this.options;
    const hasJoined = history.directoriesOf(replica.id).includes(replica.directoryId) &&
      driver.quorum.highWatermark >= history.endOffset;
    if (hasJoined) joinMarker.clear().catch((error) => driver.fail(error));
  }

  /**
   * A node never follows a leader with its own id, so `AutoJoin` cannot detect a duplicate of the
   * leader.
   */
  private async checkLeaderId(): Promise<void> {
    const { self, log, driver, addresses, clock, logger } = this.options;
    if (addresses.of(SAME_ID_LEADER) === undefined) return;
    const isVoter = includesReplica(log.history.latest.voters?.map(keyOf) ?? [], self.replica);
    if (isVoter || clock.monotonic() < this.nextLeaderCheckMs) return;
    this.nextLeaderCheckMs = Infinity;
    try {
      const other = await this.duplicates.poll(SAME_ID_LEADER);
      if (other.state === "running") driver.fail(duplicateNodeId(other.replica));
    } catch (error) {
      // This is expected if the leader's disk was replaced and no successor is elected yet.
      logger.debug("no leader with this node's id responded", { error: String(error) });
    } finally {
      this.nextLeaderCheckMs = clock.monotonic() + LEADER_CHECK_MS;
    }
  }

  /** See `AutoJoin.settle`. */
  async settle(): Promise<void> {
    await this.autoJoin?.settle();
  }

  stop(): void {
    this.autoJoin?.stop();
  }
}

/**
 * Bootstraps a new quorum whose voters come from the configuration. The first leader waits for all of
 * them, then writes them with their directory ids to the log before any other record (kraft.version 1).
 * From then on a replaced disk is not a voter, so a majority that has lost its disks cannot start over
 * with an empty log.
 */
class InitialVoters {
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
