/** Computes election deadlines. The fractions below are of the election timeout, unless noted. */
import type { Random } from "../../lib/random.ts";
import type { Candidacy } from "./voting.ts";

/** The maximum delay before an election after startup or after the leader disconnects. */
const EARLY_FRACTION = 0.2;
/** The maximum backoff after a lost election. It is random because the vote may have been split. */
const BACKOFF_FRACTION = 0.5;
/** How long a pre-vote (KIP-996) waits for responses. This is the longest that Kafka waits. */
const PRE_VOTE_FACTOR = 2;
/** How long a contested pre-vote or election waits for the remaining votes. */
const SPLIT_VOTE_FRACTION = 0.3;
/**
 * The time for all voters to learn that the leader resigned, so that they no longer reject the
 * vote.
 */
const RESIGNATION_FRACTION = 0.05;

/** Jitter, as a fraction of the fetch timeout, so that followers do not time out simultaneously. */
const JITTER_FRACTION = 0.1;

export interface ElectionTimerOptions {
  readonly electionTimeoutMs: number;
  readonly fetchTimeoutMs: number;
  readonly random: Random;
}

export class ElectionTimer {
  private readonly timeoutMs: number;
  private readonly fetchTimeoutMs: number;
  private readonly random: Random;

  constructor({ electionTimeoutMs, fetchTimeoutMs, random }: ElectionTimerOptions) {
    this.timeoutMs = electionTimeoutMs;
    this.fetchTimeoutMs = fetchTimeoutMs;
    this.random = random;
  }

  /** The fetch deadline for a leader that has just responded or been discovered. */
  fetchDeadline(nowMs: number): number {
    return nowMs + this.fetchTimeoutMs * (1 - JITTER_FRACTION * this.random.fraction());
  }

  /** The election deadline while no leader is known, randomized to avoid split votes. */
  next(nowMs: number): number {
    return nowMs + this.timeoutMs * (1 + this.random.fraction());
  }

  /**
   * An early deadline, for when the leader disconnects or this voter (and perhaps all voters) just
   * started.
   */
  early(nowMs: number): number {
    return nowMs + this.timeoutMs * EARLY_FRACTION * this.random.fraction();
  }

  /** When a pre-vote (`prospective`) or an election (`candidate`) times out. */
  candidacy(kind: "prospective" | "candidate", nowMs: number): number {
    return kind === "candidate" ? this.next(nowMs) : nowMs + this.timeoutMs * PRE_VOTE_FACTOR;
  }

  /**
   * A shorter deadline after a rejected pre-vote, or for a candidate with a rival, because the
   * deciding vote may be the dead leader's.
   */
  splitVote(nowMs: number): number {
    return nowMs + this.timeoutMs * SPLIT_VOTE_FRACTION;
  }

  /**
   * When to retry after a lost pre-vote or election. Rivals retry in order of rank, because a
   * random backoff that is shorter than the network's latency would split the vote again.
   */
  backoff({ kind, rank }: Candidacy, nowMs: number): number {
    if (kind === "prospective" || rank === "first") return this.early(nowMs);
    if (rank === "outranked") return this.next(nowMs);
    return nowMs + this.timeoutMs * BACKOFF_FRACTION * this.random.fraction();
  }

  /**
   * The deadline after EndQuorumEpoch, staggered by this voter's position among the preferred
   * successors.
   */
  afterResignation(successors: readonly number[], id: number, nowMs: number): number {
    return nowMs + this.timeoutMs * (Math.max(0, successors.indexOf(id)) + RESIGNATION_FRACTION);
  }

  /** The deadline for the leader that resigned, late enough that the other voters go first. */
  afterOwnResignation(nowMs: number): number {
    return this.next(nowMs) + this.timeoutMs;
  }
}
