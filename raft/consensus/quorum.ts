/**
 * The Raft state machine of one replica (KIP-595, with pre-vote from KIP-996): elections, commits
 * and truncation. It is pure: time, randomness and the log are parameters, and each event returns
 * its effects.
 *
 * Replication is pull-based: the leader learns each follower's progress from its fetches. Votes and
 * records count only once they are fsynced. A replica that cannot become a voter does not wait for
 * its disk, because no majority depends on it (ADR 13).
 */
import { invariant } from "../../lib/invariant.ts";
import { validateFetchOffset } from "./log_divergence.ts";
import type { ElectionState, QuorumEffect, QuorumEvent, QuorumLog } from "./effects.ts";
import { ElectionTimer } from "./election_timer.ts";
import { type FetcherOptions, MetadataFetcher } from "./fetcher.ts";
import { QuorumLeadership } from "./leadership.ts";
import {
  type FetchRequest,
  includesReplica,
  isSameReplica,
  type KnownLeader,
  type PeerRequest,
  type PeerResponse,
  type ReplicaKey,
  type VoteRequest,
} from "./messages.ts";
import { hasLiveLeader, hasLostLeader, type Role, roleAtStart, stateAtStart } from "./roles.ts";
import { isAdmissible, rejectionOf } from "./non_voters.ts";
import { Candidacy, canStartElection, wouldVote } from "./voting.ts";

/** A replica with more unsynced bytes than this waits for its disk. One fetch can exceed the limit. */
export const UNSYNCED_BYTES_MAX = 16 * 1024 * 1024;

export interface QuorumOptions extends FetcherOptions {
  /** False if this process can never be added as a voter, because it lacks the controller role. */
  readonly canVote: boolean;
  /**
   * `controller.quorum.election.timeout.ms`. The actual timeout is random, between one and two
   * times this.
   */
  readonly electionTimeoutMs: number;
  /** The content of `quorum-state`, or null for a new log. */
  readonly stored: ElectionState | null;
}

export class Quorum {
  private state: ElectionState;
  private role: Role;
  private committed = 0;
  /** The local log is fsynced up to this offset. */
  private flushed: number;
  /** The high watermark in the leader's last fetch response. */
  private leaderHighWatermark = 0;
  readonly fetching: MetadataFetcher;
  private readonly elections: ElectionTimer;
  private effects: QuorumEffect[] = [];
  /** Whether this replica has been the leader or has fetched from one since it started. */
  hasHadLeader = false;

  constructor(private readonly options: QuorumOptions) {
    const { stored, log, nowMs, self } = options;
    this.state = stateAtStart(stored, log, self);
    this.flushed = log.endOffset;
    this.committed = log.snapshotEnd.endOffset;
    this.fetching = new MetadataFetcher(options);
    this.elections = new ElectionTimer(options);
    if (this.isOnlyVoter) this.state = { ...this.state, leaderId: -1 };
    this.role = roleAtStart(this.state, this.isOnlyVoter, this.elections, nowMs);
  }

  get epoch(): number {
    return this.state.epoch;
  }

  /** The current epoch and its leader, or -1 if the leader is unknown. */
  get leader(): KnownLeader {
    return { epoch: this.state.epoch, leaderId: this.state.leaderId };
  }

  get isLeader(): boolean {
    return this.role.kind === "leader";
  }

  /** All records below this offset are committed. */
  get highWatermark(): number {
    return this.committed;
  }

  /** When the next `tick` is due, on the clock that is passed to `step`. */
  get deadlineMs(): number {
    return Math.min(this.role.deadlineMs, this.shouldFetch ? this.fetching.deadlineMs : Infinity);
  }

  /** Returns the latest time at which this replica is known to have had all committed records. */
  caughtUpMs(nowMs: number): number {
    const { role, fetching } = this;
    return role.kind === "leader" ? role.majorityFetchMs(nowMs) : fetching.caughtUpMs;
  }

  /**
   * Returns the progress of the voters and observers, or null if this replica is not the leader.
   */
  describe(nowMs: number) {
    return this.role.kind === "leader" ? this.role.describe(nowMs) : null;
  }

  /** Why the voter set cannot change now, or null if it can. */
  get voterChangeProblem(): string | null {
    return this.role.kind === "leader"
      ? this.role.voterChangeProblem(this.committed)
      : "This node is not the leader of the metadata quorum";
  }

  /** Handles an event at `nowMs`. Returns the effects to apply, in order. */
  step(event: QuorumEvent, nowMs: number): QuorumEffect[] {
    this.effects = [];
    switch (event.kind) {
      case "request":
        this.handleRequest(event.request, event.token, nowMs);
        break;
      case "response":
        this.handleResponse(event.from, event.request, event.response, nowMs);
        break;
      case "disconnected":
        this.handleDisconnect(event.from, nowMs);
        break;
      case "flushed":
        this.fetching.onStored();
        invariant(
          event.endOffset <= this.log.endOffset,
          "fsynced offset <= log end offset",
          event.endOffset,
          this.log.endOffset,
        );
        this.flushed = event.endOffset;
        if (this.role.kind === "leader") this.advanceHighWatermark(nowMs);
        else this.commitFetched();
        break;
      case "fetchAppended":
        if (this.waitsForDisk) break;
        this.fetching.onStored();
        this.commitFetched();
        break;
      case "appended":
        this.advanceHighWatermark(nowMs);
        break;
      case "snapshotChunkSent":
        if (this.role.kind === "leader") this.role.markAlive(event.replica, nowMs);
        break;
      case "installing":
        this.resetFetchTimer(nowMs);
        break;
      case "installed":
        this.fetching.onStored();
        this.flushed = this.log.endOffset;
        if (event.succeeded) this.commit(this.log.snapshotEnd.endOffset);
        break;
      case "resign":
        this.resign(nowMs);
        break;
    }
    this.pollTimers(nowMs);
    this.hasHadLeader ||= hasLiveLeader(this.role);
    return this.effects;
  }

  private get log(): QuorumLog {
    return this.options.log;
  }

  private get self(): ReplicaKey {
    return this.options.self;
  }

  private get isVoter(): boolean {
    return includesReplica(this.log.voters, this.self);
  }

  get isOnlyVoter(): boolean {
    return this.log.voters.length === 1 && this.isVoter && this.log.lostEnd === null;
  }

  /** Whether this replica serves its log to replicas that lost records, because no leader does. */
  get servesRepairs(): boolean {
    return !hasLiveLeader(this.role);
  }

  /** Whether this replica must fsync its records and its election state before it acts on them. */
  private get waitsForDisk(): boolean {
    const { lostEnd, unsyncedBytes } = this.log;
    // A voter that was restarted without the controller role still counts toward a majority.
    if (this.options.canVote || this.isVoter) return true;
    // The first records must be fsynced, because startup treats an empty log next to partitions as
    // a loss. Records that repair a loss must be fsynced too (ADR 38).
    if (this.flushed === 0 || lostEnd !== null) return true;
    return unsyncedBytes > UNSYNCED_BYTES_MAX;
  }

  /** The end of the records that this replica may report to the leader and apply. */
  private get usableEndOffset(): number {
    return this.waitsForDisk ? this.flushed : this.log.endOffset;
  }

  /** Whether this replica should fetch. A fetch reports its entire log. */
  private get shouldFetch(): boolean {
    const { kind } = this.role;
    const isFetchingRole = kind === "follower" || kind === "unattached";
    return isFetchingRole && this.usableEndOffset >= this.log.endOffset;
  }

  private persist(state: ElectionState): void {
    const { epoch, voted } = this.state;
    invariant(state.epoch >= epoch, "the epoch never decreases", state.epoch, epoch);
    const keepsVote = voted === null || state.epoch > epoch || state.voted?.id === voted.id;
    invariant(keepsVote, "a replica votes once per epoch", epoch);
    this.state = state;
    const mustWait = this.waitsForDisk || state.voted !== null;
    this.effects.push({ kind: mustWait ? "persist" : "persistInBackground", state });
  }

  /** Notifies the listeners of a leader change. */
  private announce(leaderId: number): void {
    this.effects.push({ kind: "leader", leaderId, epoch: this.epoch });
  }

  private leaveRole(nowMs: number): void {
    if (this.role.kind === "leader") {
      const noLeader = { epoch: this.epoch, leaderId: -1 };
      for (const token of this.role.takeDelayed()) this.rejectFetch(token, noLeader);
    }
    this.fetching.restart(nowMs);
  }

  private becomeUnattached(
    epoch: number,
    nowMs: number,
    deadlineMs = this.elections.next(nowMs),
  ): void {
    const hadLeader = this.state.leaderId >= 0;
    this.leaveRole(nowMs);
    const voted = epoch === this.epoch ? this.state.voted : null;
    if (epoch !== this.epoch || hadLeader) this.persist({ epoch, leaderId: -1, voted });
    this.role = { kind: "unattached", deadlineMs };
    if (hadLeader) this.announce(-1);
  }

  private becomeFollower({ epoch, leaderId }: KnownLeader, nowMs: number): void {
    const hasChanged = epoch !== this.epoch || leaderId !== this.state.leaderId;
    this.leaveRole(nowMs);
    const voted = epoch === this.epoch ? this.state.voted : null;
    if (hasChanged) this.persist({ epoch, leaderId, voted });
    const deadlineMs = this.elections.fetchDeadline(nowMs);
    this.role = { kind: "follower", deadlineMs, hasFetched: false };
    if (hasChanged) this.announce(leaderId);
  }

  /** Requests votes from all voters, or pre-votes if `kind` is `prospective`. */
  private startElection(kind: "prospective" | "candidate", nowMs: number): void {
    this.leaveRole(nowMs);
    if (kind === "candidate") {
      if (this.state.leaderId >= 0) this.announce(-1);
      this.persist({ epoch: this.epoch + 1, leaderId: -1, voted: this.self });
    }
    const candidacy = new Candidacy(kind, this.self, this.elections.candidacy(kind, nowMs));
    this.role = candidacy;
    this.effects.push(...candidacy.requestVotes(this.epoch, this.log));
    this.countVotes(candidacy, nowMs);
  }

  private countVotes(candidacy: Candidacy, nowMs: number): void {
    const isWon = candidacy.isWon(this.log);
    if (isWon === null) return;
    if (!isWon) this.loseElection(candidacy, nowMs);
    else if (candidacy.kind === "prospective") this.startElection("candidate", nowMs);
    else this.becomeLeader(candidacy.grantingVoters(this.log.voters), nowMs);
  }

  /**
   * After a lost pre-vote, the known leader may still be alive, so this replica resumes fetching
   * from it.
   */
  private loseElection(candidacy: Candidacy, nowMs: number): void {
    const hasKnownLeader = candidacy.kind === "prospective" && this.state.leaderId >= 0;
    if (hasKnownLeader) this.becomeFollower(this.state, nowMs);
    else this.becomeUnattached(this.epoch, nowMs, this.elections.backoff(candidacy, nowMs));
  }

  private becomeLeader(grantingVoters: readonly ReplicaKey[], nowMs: number): void {
    const { self, log, epoch } = this;
    invariant(log.lostEnd === null, "a leader has not lost records");
    invariant(log.lastEpoch < epoch, "a leader starts a new epoch", log.lastEpoch, epoch);
    this.persist({ epoch, leaderId: self.id, voted: self });
    const { fetchTimeoutMs } = this.options;
    this.role = new QuorumLeadership({ self, epoch, log, fetchTimeoutMs, nowMs });
    this.effects.push({ kind: "appendLeaderChange", epoch, grantingVoters });
  }

  private resign(nowMs: number): void {
    const { role } = this;
    if (role.kind !== "leader") return;
    this.effects.push(...role.sendEndEpoch());
    this.becomeUnattached(this.epoch, nowMs, this.elections.afterOwnResignation(nowMs));
  }

  /** Adopts a peer's epoch and leader. A higher epoch ends the current role. */
  private adoptLeaderAndEpoch({ epoch, leaderId }: KnownLeader, nowMs: number): void {
    if (epoch < this.epoch) return;
    const isNewLeader = leaderId >= 0 && leaderId !== this.self.id;
    if (epoch > this.epoch) {
      if (isNewLeader) this.becomeFollower({ epoch, leaderId }, nowMs);
      else this.becomeUnattached(epoch, nowMs);
    } else if (isNewLeader && this.state.leaderId < 0) {
      this.becomeFollower({ epoch, leaderId }, nowMs);
    }
  }

  private handleRequest(request: PeerRequest, token: number, nowMs: number): void {
    const { leader, log: { voters } } = this;
    const hasLeader = hasLiveLeader(this.role);
    // The lost records may have added the sender to the voter set.
    const mayBeVoter = this.log.lostEnd !== null && !hasLeader && request.kind !== "fetch";
    if (!mayBeVoter && !isAdmissible(request, { leader, voters, hasLeader })) {
      return this.reply(token, rejectionOf(request, leader));
    }
    if (request.kind === "vote") return this.handleVote(request, token, nowMs);
    if (request.kind === "fetch") {
      this.adoptLeaderAndEpoch({ epoch: request.epoch, leaderId: -1 }, nowMs);
      return this.handleFetch(request, token, nowMs);
    }
    const { kind, epoch, leaderId } = request;
    this.adoptLeaderAndEpoch({ epoch, leaderId: kind === "beginEpoch" ? leaderId : -1 }, nowMs);
    if (kind === "endEpoch" && epoch === this.epoch && this.role.kind !== "leader") {
      const { successors } = request;
      const electionMs = this.elections.afterResignation(successors, this.self.id, nowMs);
      this.becomeUnattached(epoch, nowMs, electionMs);
      // Back off, because peers that have not seen the resignation would still report the old
      // leader.
      this.fetching.retryLater(nowMs);
    }
    this.reply(token, { kind, ...this.leader });
  }

  private reply(token: number, response: PeerResponse): void {
    this.effects.push({ kind: "reply", token, response });
  }

  private handleVote(request: VoteRequest, token: number, nowMs: number): void {
    const { epoch, candidate, voter, preVote } = request;
    // A node whose disk was replaced must not vote as the old replica.
    const isRecipient = isSameReplica(voter, this.self);
    if (isRecipient) this.adoptLeaderAndEpoch({ epoch, leaderId: -1 }, nowMs);
    const { state, log } = this;
    const isGranted = isRecipient && epoch === this.epoch &&
      wouldVote({ state, log, hasLeader: hasLiveLeader(this.role) }, request);
    if (isGranted && !preVote && this.state.voted === null) {
      this.persist({ ...this.state, voted: candidate });
      this.role = { kind: "unattached", deadlineMs: this.elections.next(nowMs) };
    }
    this.reply(token, { kind: "vote", isGranted, ...this.leader });
    const isCompetingCandidate = !preVote && epoch === this.epoch;
    if (isCompetingCandidate && this.role.kind === "candidate") {
      this.role.recordRival(request, log);
      this.role.shortenDeadline(this.elections.splitVote(nowMs));
    }
    // Both lost the leader and this log is more up-to-date, so this replica can win now with the
    // sender's vote.
    const mayWin = isRecipient && preVote && !isGranted && epoch === this.epoch && this.isVoter &&
      log.lostEnd === null;
    if (mayWin && hasLostLeader(this.role)) this.startElection("prospective", nowMs);
  }

  /** Rejects a fetch because this replica is not the leader in the request's epoch. */
  private rejectFetch(token: number, leader = this.leader): void {
    this.reply(token, { kind: "fetch", highWatermark: -1, outcome: null, ...leader });
  }

  private handleFetch(request: FetchRequest, token: number, nowMs: number): void {
    const { role } = this;
    if (request.isRepair && this.servesRepairs) {
      const outcome = validateFetchOffset(this.log, request);
      return this.reply(token, { kind: "fetch", highWatermark: -1, outcome, ...this.leader });
    }
    if (role.kind !== "leader" || request.epoch !== this.epoch) return this.rejectFetch(token);
    role.recordFetch(request, nowMs);
    this.advanceHighWatermark(nowMs);
    if (this.role !== role) this.rejectFetch(token);
    else this.effects.push(...role.handleFetch(request, token, this.committed, nowMs));
  }

  /** On the leader, advances the high watermark and completes delayed fetches. */
  private advanceHighWatermark(nowMs: number): void {
    const { role, committed } = this;
    if (role.kind !== "leader") return;
    this.commit(role.highWatermarkFor(this.flushed));
    if (committed <= role.startOffset && this.committed > role.startOffset) {
      this.announce(this.self.id);
    }
    // A leader that was removed from the voter set resigns once the removal is committed.
    const isDone = !this.isVoter && this.committed >= this.log.votersEndOffset;
    if (isDone && this.committed > role.startOffset) this.resign(nowMs);
    else this.effects.push(...role.completeDelayed(this.committed));
  }

  private commitFetched(): void {
    this.commit(Math.min(this.leaderHighWatermark, this.usableEndOffset));
  }

  private commit(highWatermark: number): void {
    if (highWatermark <= this.committed) return;
    const { endOffset } = this.log;
    invariant(
      highWatermark <= endOffset,
      "high watermark <= log end offset",
      highWatermark,
      endOffset,
    );
    this.committed = highWatermark;
    this.fetching.recordHighWatermark(highWatermark);
    this.effects.push({ kind: "commit", highWatermark });
  }

  private handleResponse(
    from: number,
    request: PeerRequest,
    response: PeerResponse | null,
    nowMs: number,
  ): void {
    const isFetch = this.fetching.end(request);
    if (response !== null) this.adoptLeaderAndEpoch(response, nowMs);
    else if (isFetch) this.fetching.retryLater(nowMs);
    // Ignore responses to requests from an earlier epoch.
    if (request.epoch !== this.epoch) return;
    const { role } = this;
    if (request.kind === "vote") {
      if (role.kind !== (request.preVote ? "prospective" : "candidate")) return;
      // A failed request counts as a rejected vote.
      const isGranted = response?.kind === "vote" && response.isGranted;
      role.recordVote(from, isGranted);
      // A rejection shortens the deadline, but a failed request does not. Only a response shows
      // that the other voters have had time to respond, however slow the network is.
      if (request.preVote && response !== null && !isGranted) {
        role.shortenDeadline(this.elections.splitVote(nowMs));
      }
      this.countVotes(role, nowMs);
    } else if (response?.kind === "fetch" && isFetch) {
      this.handleFetchResponse(from, response, nowMs);
    }
  }

  private handleFetchResponse(
    from: number,
    { outcome, highWatermark, leaderId }: PeerResponse & { kind: "fetch" },
    nowMs: number,
  ): void {
    if (outcome !== null && leaderId !== from && highWatermark < 0 && this.log.lostEnd !== null) {
      // No leader has compared these records with its log, so none of them counts as committed.
      this.leaderHighWatermark = 0;
      this.effects.push(...this.fetching.storeRepair(from, outcome, nowMs));
      return;
    }
    const isFromLeader = this.role.kind === "follower" && from === this.state.leaderId;
    if (!isFromLeader || outcome === null) return this.fetching.retryLater(nowMs);
    this.resetFetchTimer(nowMs);
    this.fetching.recordResponse(from, highWatermark, this.committed, nowMs);
    if (outcome.kind === "records") this.leaderHighWatermark = highWatermark;
    // An fsync in progress would report records that a truncation or a snapshot has removed.
    else if (this.flushed < this.log.endOffset) return this.fetching.retryLater(nowMs);
    this.effects.push(this.fetching.store(from, outcome, this.committed, nowMs));
  }

  private resetFetchTimer(nowMs: number): void {
    if (this.role.kind !== "follower") return;
    this.role.deadlineMs = this.elections.fetchDeadline(nowMs);
    this.role.hasFetched = true;
  }

  private handleDisconnect(from: number, nowMs: number): void {
    const { role, state } = this;
    if (role.kind !== "follower" || from !== state.leaderId) return;
    role.deadlineMs = Math.min(role.deadlineMs, this.elections.early(nowMs));
    role.hasFetched = false;
  }

  private pollTimers(nowMs: number): void {
    const { role } = this;
    if (role.kind === "leader") {
      if (role.hasLostMajority(nowMs)) this.resign(nowMs);
      else this.effects.push(...role.poll(this.committed, nowMs));
    } else if (nowMs >= role.deadlineMs) {
      if (role instanceof Candidacy) this.loseElection(role, nowMs);
      else if (canStartElection(this.self, this.log, this.committed)) {
        this.startElection("prospective", nowMs);
      } else this.becomeUnattached(this.epoch, nowMs);
    }
    if (this.shouldFetch && nowMs >= this.fetching.deadlineMs) {
      const isRepair = this.log.lostEnd !== null && !hasLiveLeader(this.role);
      this.effects.push(...this.fetching.sendFetch(this.state, this.committed, nowMs, isRepair));
    }
  }
}
