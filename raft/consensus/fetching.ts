/**
 * The fetches of a replica, one at a time, and what follows from their answers. Each says what the replica
 * has on its device, which the leader counts.
 */
import type { HeardLeader } from "../raft_listener.ts";
import type { Random } from "../../lib/random.ts";
import type { ElectionState, QuorumEffect, QuorumLog } from "./effects.ts";
import { cutBefore } from "./log_divergence.ts";
import {
  type FetchOutcome,
  type FetchRequest,
  isSameReplica,
  type PeerRequest,
  type ReplicaKey,
} from "./messages.ts";

/** How long until a fetch that failed is tried again, as a part of the fetch time-out. */
const RETRY_SHARE = 0.05;

export interface FetchingOptions {
  readonly self: ReplicaKey;
  readonly log: QuorumLog;
  readonly random: Random;
  /** `controller.quorum.fetch.timeout.ms`: a leader that does not answer for so long counts as gone. */
  readonly fetchTimeoutMs: number;
  /** Stand for nodes that may know who leads, beside the voters that the log names. */
  readonly bootstrapIds?: readonly number[];
  readonly nowMs: number;
}

export class Fetching {
  private underWay: FetchRequest | null = null;
  /** Whether the log is being changed by what was fetched. */
  private isStoring = false;
  /** When the next fetch may be sent. */
  private nextMs: number;
  private sentMs = 0;
  /** The last leader that has answered, and since when it lives for certain: when it was asked. */
  heardLeader: HeardLeader | null = null;
  /** The same, with all that it had committed by then: since when this member knows what was decided. */
  private informed = { sentMs: -Infinity, committed: 0 };
  informedMs = -Infinity;

  constructor(private readonly options: FetchingOptions) {
    this.nextMs = options.nowMs;
  }

  get deadlineMs(): number {
    return this.underWay === null && !this.isStoring ? this.nextMs : Infinity;
  }

  /** Asks the leader for what comes next; where none is known, another voter, who may know one. */
  ask({ epoch, leaderId }: ElectionState, highWatermark: number, nowMs: number): QuorumEffect[] {
    const { self, log } = this.options;
    const to = leaderId >= 0 ? leaderId : this.anybodyElse();
    if (to === undefined) {
      this.retryLater(nowMs);
      return [];
    }
    const request: FetchRequest = {
      kind: "fetch",
      epoch,
      replica: self,
      lastEpoch: log.lastEpoch,
      fetchOffset: log.endOffset,
      highWatermark,
    };
    this.underWay = request;
    this.sentMs = nowMs;
    return [{ kind: "send", to, request }];
  }

  private anybodyElse(): number | undefined {
    const { self, log, random, bootstrapIds = [] } = this.options;
    const others = log.voters.filter((voter) => !isSameReplica(voter, self)).map(({ id }) => id);
    const all = [...others, ...bootstrapIds];
    return all[Math.floor(random.fraction() * all.length)];
  }

  /** The leader has answered, and has committed everything before `highWatermark`. */
  noteAnswer(leaderId: number, highWatermark: number, committed: number): void {
    const { sentMs } = this;
    this.heardLeader = { leaderId, heardMs: sentMs };
    // While more comes in all the time, one answer after the other counts.
    if (this.informed.sentMs <= this.informedMs) {
      this.informed = { sentMs, committed: highWatermark };
    }
    this.noteCommitted(committed);
  }

  /** Everything before `highWatermark` is known to be committed. */
  noteCommitted(highWatermark: number): void {
    if (highWatermark >= this.informed.committed) this.informedMs = this.informed.sentMs;
  }

  /** Whether a request is the one under way, which is over then. */
  end(request: PeerRequest): boolean {
    if (request !== this.underWay) return false;
    this.underWay = null;
    return true;
  }

  /** There is somebody else to ask, or nobody: what is under way is of no concern any more. */
  restart(nowMs: number): void {
    this.underWay = null;
    this.nextMs = nowMs;
  }

  /**
   * What is to be done with what the leader has sent; the next fetch waits until it is stored. Throws where
   * the leader lacks something that is committed.
   */
  store(from: number, outcome: FetchOutcome, committed: number, nowMs: number): QuorumEffect {
    this.isStoring = true;
    this.nextMs = nowMs;
    if (outcome.kind === "records") return { kind: "appendFetched" };
    const endOffset = outcome.kind === "snapshot"
      ? outcome.end.endOffset
      : cutBefore(this.options.log, outcome.end);
    if (endOffset < committed) {
      throw new Error(
        `the leader ${from} lacks committed records: its metadata log diverges from this node's at or ` +
          `before offset ${endOffset}, but this node has committed up to offset ${committed}; ` +
          'see "Diverged metadata log" in docs/disaster-recovery.md',
      );
    }
    return outcome.kind === "snapshot"
      ? { kind: "fetchSnapshot", from, end: outcome.end }
      : { kind: "truncate", endOffset };
  }

  noteStored(): void {
    this.isStoring = false;
  }

  retryLater(nowMs: number): void {
    this.nextMs = nowMs + this.options.fetchTimeoutMs * RETRY_SHARE;
  }
}
