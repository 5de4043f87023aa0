/** The leader role: advances the high watermark and serves fetches. */
import type { QuorumEffect, QuorumLog, ReplyToken } from "./effects.ts";
import { Followers } from "./followers.ts";
import { validateFetchOffset } from "./log_divergence.ts";
import { type FetchRequest, isSameReplica, type ReplicaKey } from "./messages.ts";

/** The maximum time a fetch is delayed, in milliseconds (`MAX_FETCH_WAIT_MS` in Kafka). */
export const FETCH_WAIT_MS_MAX = 500;

interface DelayedFetch {
  readonly request: FetchRequest;
  readonly token: ReplyToken;
}

interface Entry extends DelayedFetch {
  readonly untilMs: number;
}

/** The check-quorum timeout, as a multiple of the fetch timeout. */
const CHECK_QUORUM_FACTOR = 1.5;
/**
 * How often BeginQuorumEpoch is resent to voters that do not fetch, as a fraction of the fetch
 * timeout.
 */
const BEGIN_EPOCH_FRACTION = 0.5;

export interface LeadershipOptions {
  readonly self: ReplicaKey;
  readonly epoch: number;
  readonly log: QuorumLog;
  readonly fetchTimeoutMs: number;
  readonly nowMs: number;
}

export class QuorumLeadership {
  readonly kind = "leader";
  /** The epoch start offset. */
  readonly startOffset: number;
  private readonly followers: Followers;
  private readonly delayed = new DelayedFetches();
  private nextBeginEpochMs: number;

  constructor(private readonly options: LeadershipOptions) {
    this.startOffset = options.log.endOffset;
    this.followers = new Followers(options.self, options.nowMs);
    this.nextBeginEpochMs = options.nowMs;
  }

  get deadlineMs(): number {
    const { self, log } = this.options;
    const hasPeers = log.voters.some((voter) => !isSameReplica(voter, self));
    return Math.min(hasPeers ? this.nextBeginEpochMs : Infinity, this.delayed.deadlineMs);
  }

  /**
   * Returns why the voter set cannot change now, or null if it can. The previous change and a
   * record from this leader's epoch must both be committed (KIP-853).
   */
  voterChangeProblem(committed: number): string | null {
    if (committed <= this.startOffset) {
      return "Request timed out waiting for leader to establish HWM and fence previous voter changes";
    }
    const { votersEndOffset } = this.options.log;
    return committed < votersEndOffset
      ? "Request timed out waiting for voters to commit the latest voter change at " +
        `${votersEndOffset - 1} with HWM ${committed}`
      : null;
  }

  /** Sends EndQuorumEpoch to the other voters, listing the most up-to-date successors first. */
  sendEndEpoch(): QuorumEffect[] {
    const { epoch, self, log } = this.options;
    const successors = this.followers.successors(log.voters);
    const request = { kind: "endEpoch", epoch, leaderId: self.id, successors } as const;
    return successors.map((to) => ({ kind: "send", to, request }));
  }

  /**
   * Returns the high watermark, given the leader's fsynced offset. Records from earlier epochs are
   * committed only once a record from this epoch is (Raft, section 5.4.2), so it returns 0 until
   * then.
   */
  highWatermarkFor(flushed: number): number {
    const offset = this.followers.majorityOffset(this.options.log.voters, flushed);
    return offset > this.startOffset ? offset : 0;
  }

  /** Updates a replica's progress from its fetch. */
  recordFetch(request: FetchRequest, nowMs: number): void {
    const { log } = this.options;
    const isConsistent = validateFetchOffset(log, request).kind === "records";
    const endOffset = isConsistent ? request.fetchOffset : null;
    // Negative ids belong to tools, which are not replicas.
    if (request.replica.id >= 0) {
      this.followers.recordFetch(request.replica, endOffset, log.endOffset, nowMs);
    }
  }

  /** Returns the progress of the voters and observers. */
  describe(nowMs: number) {
    const { voters, endOffset } = this.options.log;
    return this.followers.describe(voters, endOffset, nowMs);
  }

  /** Records that a replica is alive while it fetches a snapshot. */
  markAlive(replica: ReplicaKey, nowMs: number): void {
    this.followers.recordFetch(replica, null, this.options.log.endOffset, nowMs);
  }

  /** Responds immediately if there is new data for the replica, and delays the fetch otherwise. */
  handleFetch(
    request: FetchRequest,
    token: ReplyToken,
    committed: number,
    nowMs: number,
  ): QuorumEffect[] {
    const highWatermark = this.reportedHighWatermark(committed);
    const isUpToDate = request.fetchOffset === this.options.log.endOffset &&
      request.highWatermark >= highWatermark;
    if (!isUpToDate || validateFetchOffset(this.options.log, request).kind !== "records") {
      return [this.reply(request, token, committed)];
    }
    // Kafka 3.9 sends no high watermark, and must still learn of the next one immediately.
    const replaced = this.delayed.add({ ...request, highWatermark }, token, nowMs);
    return replaced === null ? [] : [this.reply(replaced.request, replaced.token, committed)];
  }

  /** Completes the delayed fetches for which there is now new data. */
  completeDelayed(committed: number): QuorumEffect[] {
    const highWatermark = this.reportedHighWatermark(committed);
    const outdated = this.delayed.takeOutdated(this.options.log.endOffset, highWatermark);
    return outdated.map(({ request, token }) => this.reply(request, token, committed));
  }

  /** Removes all delayed fetches when leadership ends. */
  takeDelayed(): ReplyToken[] {
    return this.delayed.takeAll().map(({ token }) => token);
  }

  /**
   * Returns -1 until a record of this epoch is committed. A replica may have learned a higher value
   * from the previous leader, and Kafka exits if its high watermark decreases.
   */
  private reportedHighWatermark(committed: number): number {
    return committed > this.startOffset ? committed : -1;
  }

  private reply(request: FetchRequest, token: ReplyToken, committed: number): QuorumEffect {
    const { log, epoch, self } = this.options;
    const highWatermark = this.reportedHighWatermark(committed);
    const outcome = validateFetchOffset(log, request);
    const leader = { epoch, leaderId: self.id };
    return {
      kind: "reply",
      token,
      response: { kind: "fetch", highWatermark, outcome, ...leader },
    };
  }

  /** Completes expired fetches and sends BeginQuorumEpoch to voters that are not fetching. */
  poll(committed: number, nowMs: number): QuorumEffect[] {
    const effects = this.delayed.takeExpired(nowMs)
      .map(({ request, token }) => this.reply(request, token, committed));
    if (nowMs < this.nextBeginEpochMs) return effects;
    const { log, epoch, self, fetchTimeoutMs } = this.options;
    const sinceMs = this.nextBeginEpochMs;
    this.nextBeginEpochMs = nowMs + fetchTimeoutMs * BEGIN_EPOCH_FRACTION;
    for (const voter of log.voters) {
      const isFetching = isSameReplica(voter, self) ||
        this.followers.lastFetchMsOf(voter) > sinceMs;
      if (isFetching) continue;
      const request = { kind: "beginEpoch", epoch, leaderId: self.id } as const;
      effects.push({ kind: "send", to: voter.id, request });
    }
    return effects;
  }

  /** Check quorum: whether a majority has not fetched for so long that another leader may exist. */
  hasLostMajority(nowMs: number): boolean {
    return nowMs - this.majorityFetchMs(nowMs) > this.options.fetchTimeoutMs * CHECK_QUORUM_FACTOR;
  }

  /** Returns the latest time by which a majority had fetched. */
  majorityFetchMs(nowMs: number): number {
    return this.followers.majorityFetchMs(this.options.log.voters, nowMs);
  }
}

/** Fetch requests that the leader delays until it has new data or the maximum wait has elapsed. */
class DelayedFetches {
  /** At most one per replica, oldest first. */
  private readonly delayed = new Map<string, Entry>();

  /** When the oldest fetch expires. */
  get deadlineMs(): number {
    const [first] = this.delayed.values();
    return first?.untilMs ?? Infinity;
  }

  /** Delays a fetch. Returns the earlier fetch from the same replica that it supersedes, if any. */
  add(request: FetchRequest, token: ReplyToken, nowMs: number): DelayedFetch | null {
    const key = `${request.replica.id} ${request.replica.directoryId}`;
    const before = this.delayed.get(key) ?? null;
    this.delayed.delete(key);
    this.delayed.set(key, { request, token, untilMs: nowMs + FETCH_WAIT_MS_MAX });
    return before;
  }

  private take(isDue: (delayed: Entry) => boolean): DelayedFetch[] {
    const due = [...this.delayed].filter(([, delayed]) => isDue(delayed));
    for (const [key] of due) this.delayed.delete(key);
    return due.map(([, delayed]) => delayed);
  }

  /** Removes the fetches of replicas that are behind the log end offset or the high watermark. */
  takeOutdated(endOffset: number, highWatermark: number): DelayedFetch[] {
    return this.take(({ request }) =>
      request.fetchOffset < endOffset || request.highWatermark < highWatermark
    );
  }

  takeExpired(nowMs: number): DelayedFetch[] {
    return this.take(({ untilMs }) => untilMs <= nowMs);
  }

  takeAll(): DelayedFetch[] {
    return this.take(() => true);
  }
}
