/**
 * Tells the listeners of the metadata log one thing after the other: a snapshot, what is committed, who
 * leads. Whoever appended records waits here until they are committed and told.
 */
import { OneAtATime } from "../../lib/async/serial_queue.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { RestoredSnapshot } from "./log_start.ts";
import type { CommittedBatch, LeaderAndEpoch, RaftListener } from "../raft_listener.ts";

interface Waiter {
  readonly offset: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  /** Whether a leader change rejects it, because the new leader may truncate the record. */
  readonly needsSameLeader: boolean;
}

export class Delivery {
  /** Who leads as far as the listeners know. */
  told: LeaderAndEpoch = { leaderId: -1, epoch: 0 };
  private readonly listeners: RaftListener[] = [];
  /** What the log has after the committed part, control batches left out. */
  private uncommitted: CommittedBatch[] = [];
  private waiters: Waiter[] = [];
  /** Everything before it has been told. */
  private toldEnd = 0;
  /** Set once a listener has thrown: it has missed records, so later ones must not be delivered. */
  private hasListenerFailed = false;
  private failure: { readonly error: unknown } | null = null;
  private readonly queue = new OneAtATime();

  /** @param onFailure Told of what a listener throws. */
  constructor(private readonly onFailure: (error: unknown) => void) {}

  addListener(listener: RaftListener): void {
    this.listeners.push(listener);
  }

  /** Never in the caller's turn: a listener may append, and the caller is to end first. */
  private later(work: () => Promise<void> | void): void {
    void this.queue.run(async () => {
      try {
        await work();
      } catch (error) {
        this.hasListenerFailed = true;
        this.onFailure(error);
      }
    });
  }

  /** No more records will be committed, so every current and future waiter is rejected. */
  fail(error: unknown): void {
    this.later(() => {
      this.failure = { error };
      for (const { reject } of this.takeWaiters(() => true)) reject(error);
    });
  }

  /** The node is gone, so whatever waits in `reached` must not wait forever. */
  abandon(): void {
    const { error } = this.failure ??= { error: new Error("the metadata log is closed") };
    for (const { reject } of this.takeWaiters((each) => !each.needsSameLeader)) reject(error);
  }

  private waitFor(offset: number, needsSameLeader: boolean): Promise<void> {
    if (this.failure !== null) return Promise.reject(this.failure.error);
    return new Promise((resolve, reject) => {
      this.waiters.push({ offset, resolve, reject, needsSameLeader });
    });
  }

  /** Fulfils once all is told that there was to tell by now. */
  async settled(): Promise<void> {
    await this.queue.run(() => Promise.resolve());
  }

  /** The log has a batch more. */
  noteAppended(batch: CommittedBatch): void {
    this.uncommitted.push(batch);
  }

  /** The log has been cut. */
  noteTruncated(endOffset: number): void {
    this.uncommitted = this.uncommitted.filter(({ lastOffset }) => lastOffset < endOffset);
  }

  /** Fulfils once the record at `offset` is committed and told; rejects where that is not known. */
  committed(offset: number): Promise<void> {
    return this.waitFor(offset, true);
  }

  /** Fulfils once everything before `endOffset` is committed and told, whoever leads. */
  reached(endOffset: number): Promise<void> {
    if (this.toldEnd >= endOffset) return Promise.resolve();
    return this.waitFor(endOffset - 1, false);
  }

  /** A snapshot stands for all that was before it, and the log begins at its end. */
  tellSnapshot({ id, values }: RestoredSnapshot): void {
    this.later(() => {
      if (this.hasListenerFailed) return;
      for (const listener of this.listeners) listener.handleSnapshot?.(id, values);
      this.noteTold(id.endOffset);
    });
  }

  /** Everything before `endOffset` is committed. */
  tellCommitted(endOffset: number): void {
    const count = this.uncommitted.findLastIndex(({ lastOffset }) => lastOffset < endOffset) + 1;
    const batches = this.uncommitted.splice(0, count);
    this.later(async () => {
      if (this.hasListenerFailed) return;
      for (const batch of batches) {
        for (const listener of this.listeners) {
          const work = listener.handleCommit?.(batch);
          if (work !== undefined) await work;
        }
      }
      this.noteTold(endOffset);
    });
  }

  private noteTold(endOffset: number): void {
    this.toldEnd = endOffset;
    for (const { resolve } of this.takeWaiters(({ offset }) => offset < endOffset)) resolve();
  }

  private takeWaiters(isDone: (waiter: Waiter) => boolean): Waiter[] {
    const done = this.waiters.filter(isDone);
    this.waiters = this.waiters.filter((waiter) => !isDone(waiter));
    return done;
  }

  /**
   * Who appended as an earlier leader learns that with `reason`: another leader may have committed the
   * records, or cut them.
   */
  tellLeader(leader: LeaderAndEpoch, reason: unknown = new KafkaError("NOT_CONTROLLER")): void {
    this.later(() => {
      // A node whose listeners have missed records must not become the active controller.
      if (this.hasListenerFailed && leader.leaderId >= 0) return;
      const waiters = this.takeWaiters(({ needsSameLeader }) => needsSameLeader);
      this.told = leader;
      try {
        for (const listener of this.listeners) listener.handleLeaderChange?.(leader);
      } finally {
        for (const { reject } of waiters) reject(reason);
      }
    });
  }
}
