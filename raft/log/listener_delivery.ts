/**
 * Delivers snapshots, committed batches and leader changes to the Raft listeners, one at a time and
 * in order. Appends wait here until their records are committed and delivered.
 */
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import { invariant } from "../../lib/invariant.ts";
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

export class ListenerDelivery {
  /** The last leader change that was delivered to the listeners. */
  deliveredLeader: LeaderAndEpoch = { leaderId: -1, epoch: 0 };
  private readonly listeners: RaftListener[] = [];
  /** The data batches above the high watermark. */
  private uncommitted: CommittedBatch[] = [];
  private waiters: Waiter[] = [];
  /** All records below this offset have been delivered. */
  private deliveredEndOffset = 0;
  /** Set once a listener has thrown: it has missed records, so later ones must not be delivered. */
  private hasListenerFailed = false;
  private failure: { readonly error: unknown } | null = null;
  private readonly queue = new SerialQueue();

  /** @param onFailure Called if a listener throws. */
  constructor(
    private readonly onFailure: (error: unknown) => void,
    private readonly onDelivered: (endOffset: number) => void = () => {},
  ) {}

  addListener(listener: RaftListener): void {
    this.listeners.push(listener);
  }

  /** Never runs `work` synchronously: a listener may append, and the caller must finish first. */
  private enqueue(work: () => Promise<void> | void): void {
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
    this.enqueue(() => {
      this.failure = { error };
      for (const { reject } of this.takeWaiters(() => true)) reject(error);
    });
  }

  /**
   * Rejects the callers of `waitForOffset` when the node is abandoned, so that they do not hang.
   */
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

  /** Resolves once all queued deliveries are complete. */
  async settled(): Promise<void> {
    await this.queue.run(() => Promise.resolve());
  }

  /** Runs `inspect` between two deliveries, with the end offset of the delivered records. */
  between<T>(inspect: (endOffset: number) => T): Promise<T> {
    return this.queue.run(() =>
      this.hasListenerFailed
        ? Promise.reject(new Error("a metadata listener has failed"))
        : Promise.resolve(inspect(this.deliveredEndOffset))
    );
  }

  onAppended(batch: CommittedBatch): void {
    this.uncommitted.push(batch);
  }

  onTruncated(endOffset: number): void {
    this.uncommitted = this.uncommitted.filter(({ lastOffset }) => lastOffset < endOffset);
  }

  /**
   * Resolves once the record at `offset` is committed and delivered. Rejects if the outcome is
   * unknown.
   */
  committed(offset: number): Promise<void> {
    return this.waitFor(offset, true);
  }

  /** Resolves once all records below `endOffset` are committed and delivered, under any leader. */
  waitForOffset(endOffset: number): Promise<void> {
    if (this.deliveredEndOffset >= endOffset) return Promise.resolve();
    return this.waitFor(endOffset - 1, false);
  }

  /** Delivers a snapshot, which replaces all records below its end offset. */
  deliverSnapshot({ id, values }: RestoredSnapshot): void {
    this.enqueue(() => {
      if (this.hasListenerFailed) return;
      for (const listener of this.listeners) listener.handleSnapshot?.(id, values);
      this.markDelivered(id.endOffset);
    });
  }

  /** Delivers the batches below the new high watermark, `endOffset`. */
  deliverCommitted(endOffset: number): void {
    const count = this.uncommitted.findLastIndex(({ lastOffset }) => lastOffset < endOffset) + 1;
    const batches = this.uncommitted.splice(0, count);
    this.enqueue(async () => {
      if (this.hasListenerFailed) return;
      for (const batch of batches) {
        for (const listener of this.listeners) {
          const work = listener.handleCommit?.(batch);
          if (work !== undefined) await work;
        }
      }
      this.markDelivered(endOffset);
    });
  }

  private markDelivered(endOffset: number): void {
    const { deliveredEndOffset: previous } = this;
    invariant(endOffset >= previous, "records are delivered in order", endOffset, previous);
    this.deliveredEndOffset = endOffset;
    this.onDelivered(endOffset);
    for (const { resolve } of this.takeWaiters(({ offset }) => offset < endOffset)) resolve();
  }

  private takeWaiters(isDone: (waiter: Waiter) => boolean): Waiter[] {
    const done = this.waiters.filter(isDone);
    this.waiters = this.waiters.filter((waiter) => !isDone(waiter));
    return done;
  }

  /**
   * Delivers a leader change. Pending appends are rejected with `reason`, because the next leader
   * may either commit or truncate them.
   */
  deliverLeaderChange(
    leader: LeaderAndEpoch,
    reason: unknown = new KafkaError("NOT_CONTROLLER"),
  ): void {
    this.enqueue(() => {
      // A node whose listeners have missed records must not become the active controller.
      if (this.hasListenerFailed && leader.leaderId >= 0) return;
      const waiters = this.takeWaiters(({ needsSameLeader }) => needsSameLeader);
      this.deliveredLeader = leader;
      try {
        for (const listener of this.listeners) listener.handleLeaderChange?.(leader);
      } finally {
        for (const { reject } of waiters) reject(reason);
      }
    });
  }
}
