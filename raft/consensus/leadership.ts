/** The leader's part: what a majority has is committed, and replicas are told what is new. */
import type { QuorumEffect, QuorumLog, ReplyToken } from "./effects.ts";
import { Followers } from "./followers.ts";
import { HeldFetches } from "./delayed_fetches.ts";
import { outcomeFor } from "./log_divergence.ts";
import { type FetchRequest, isSameReplica, type ReplicaKey } from "./messages.ts";

/** How long a leader does without a majority, as a part of the fetch time-out. */
const MAJORITY_SHARE = 1.5;
/** How often voters that do not fetch are told who leads, likewise. */
const BEGIN_SHARE = 0.5;

export interface LeadershipOptions {
  readonly self: ReplicaKey;
  readonly epoch: number;
  readonly log: QuorumLog;
  readonly fetchTimeoutMs: number;
  readonly nowMs: number;
}

export class Leadership {
  readonly kind = "leader";
  /** Where its epoch begins in the log. */
  readonly startOffset: number;
  private readonly followers: Followers;
  private readonly held = new HeldFetches();
  private tendMs: number;

  constructor(private readonly options: LeadershipOptions) {
    this.startOffset = options.log.endOffset;
    this.followers = new Followers(options.self, options.nowMs);
    this.tendMs = options.nowMs;
  }

  get deadlineMs(): number {
    const { self, log } = this.options;
    const hasPeers = log.voters.some((voter) => !isSameReplica(voter, self));
    return Math.min(hasPeers ? this.tendMs : Infinity, this.held.deadlineMs);
  }

  /**
   * Why the voters cannot be changed at present; null where they can, one at a time: the last change must be
   * committed, and a record of this leader's own epoch (KIP-853).
   */
  voterChangeProblem(committed: number): string | null {
    if (committed <= this.startOffset) return "the leader has committed nothing in its epoch yet";
    return committed < this.options.log.votersEndOffset ? "another change is under way" : null;
  }

  /** Tells the other voters that it leads no more, and who should stand: the most complete log first. */
  farewell(): QuorumEffect[] {
    const { epoch, self, log } = this.options;
    const successors = this.followers.successors(log.voters);
    const request = { kind: "endEpoch", epoch, leaderId: self.id, successors } as const;
    return successors.map((to) => ({ kind: "send", to, request }));
  }

  /**
   * Up to where all is committed, with `flushed` of the own log on the device. What earlier leaders appended
   * is only safe once a record of this epoch is (Raft, 5.4.2): before that, nothing is.
   */
  committedWith(flushed: number): number {
    const offset = this.followers.majorityOffset(this.options.log.voters, flushed);
    return offset > this.startOffset ? offset : 0;
  }

  /** Takes in how far a replica is. */
  note(request: FetchRequest, nowMs: number): void {
    const { log } = this.options;
    const agrees = outcomeFor(log, request).kind === "records";
    const endOffset = agrees ? request.fetchOffset : null;
    // Negative ids are those of tools, which read and follow nobody.
    if (request.replica.id >= 0) {
      this.followers.note(request.replica, endOffset, log.endOffset, nowMs);
    }
  }

  /** How far the voters are, and those who only follow. */
  describe(nowMs: number) {
    const { voters, endOffset } = this.options.log;
    return this.followers.describe(voters, endOffset, nowMs);
  }

  /** A replica is there, but its log is not: it takes a snapshot. */
  noteAlive(replica: ReplicaKey, nowMs: number): void {
    this.followers.note(replica, null, this.options.log.endOffset, nowMs);
  }

  /** Answers a fetch at once where there is something new for it, else later. */
  answer(
    request: FetchRequest,
    token: ReplyToken,
    committed: number,
    nowMs: number,
  ): QuorumEffect[] {
    const isUpToDate = request.fetchOffset === this.options.log.endOffset &&
      request.highWatermark >= committed;
    if (!isUpToDate || outcomeFor(this.options.log, request).kind !== "records") {
      return [this.reply(request, token, committed)];
    }
    const replaced = this.held.hold(request, token, nowMs);
    return replaced === null ? [] : [this.reply(replaced.request, replaced.token, committed)];
  }

  /** Answers those for whom there is something new now. */
  answerOutdated(committed: number): QuorumEffect[] {
    const outdated = this.held.takeOutdated(this.options.log.endOffset, committed);
    return outdated.map(({ request, token }) => this.reply(request, token, committed));
  }

  /** Whoever still waits for an answer, at the end. */
  takeHeld(): ReplyToken[] {
    return this.held.takeAll().map(({ token }) => token);
  }

  private reply(request: FetchRequest, token: ReplyToken, highWatermark: number): QuorumEffect {
    const { log, epoch, self } = this.options;
    const outcome = outcomeFor(log, request);
    const known = { epoch, leaderId: self.id };
    return {
      kind: "reply",
      token,
      response: { kind: "fetch", highWatermark, outcome, ...known },
    };
  }

  /** Answers who has waited for long enough, and tells voters that do not fetch who leads. */
  tend(committed: number, nowMs: number): QuorumEffect[] {
    const effects = this.held.takeLate(nowMs)
      .map(({ request, token }) => this.reply(request, token, committed));
    if (nowMs < this.tendMs) return effects;
    const { log, epoch, self, fetchTimeoutMs } = this.options;
    const sinceMs = this.tendMs;
    this.tendMs = nowMs + fetchTimeoutMs * BEGIN_SHARE;
    for (const voter of log.voters) {
      const hears = isSameReplica(voter, self) || this.followers.lastFetchMsOf(voter) > sinceMs;
      if (hears) continue;
      const request = { kind: "beginEpoch", epoch, leaderId: self.id } as const;
      effects.push({ kind: "send", to: voter.id, request });
    }
    return effects;
  }

  /** Whether no majority has been heard of for so long that there may be another leader. */
  isAbandoned(nowMs: number): boolean {
    return nowMs - this.majorityHeardMs(nowMs) > this.options.fetchTimeoutMs * MAJORITY_SHARE;
  }

  /** When a majority was last heard of. */
  majorityHeardMs(nowMs: number): number {
    return this.followers.majorityHeardMs(this.options.log.voters, nowMs);
  }
}
