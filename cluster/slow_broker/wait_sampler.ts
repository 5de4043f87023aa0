/**
 * Samples the waits of the partitions that this broker leads, and removes a demoted follower from
 * the ISRs in which it delays writes (ADR 69). Only partitions with unreplicated records are visited.
 */
import type { Steps } from "../../lib/async/steps.ts";
import type { Wait } from "../../protocol/wait_report.ts";
import type { Partition } from "../replicas/partition.ts";
import type { Follower } from "../replication/follower.ts";
import type { Leadership } from "../replication/leadership.ts";
import { RecentPartitions } from "./recent_partitions.ts";
import { DELAYED_MS, isNegligible } from "./rules.ts";
import { TICK_MS } from "./wait_timer.ts";

/** A wait stays in the reports for this long, because a faulty link is not slow all the time. */
const WINDOW_TICKS = 5_000 / TICK_MS;

/** A busy link completes a fetch more often than this. */
const STALL_MS = 500;

/** The time that a follower gets to learn of a new leader and to connect to it. */
const FIRST_FETCH_GRACE_MS = 2_000;

/** Bounds the size of a report. The next one lists the remaining partitions. */
const DELAYED_PARTITIONS_MAX = 1_000;

export interface WaitSamplerOptions {
  readonly nodeId: number;
  /** Returns the part of every wait for a follower that its distance, the configs and a CPU limit explain. */
  readonly distanceMs: (brokerId: number) => number;
  /** Whether the broker has recently fetched anything from this one. */
  readonly isFetching: (brokerId: number) => boolean;
  /** Returns the time since the broker last acknowledged records of any partition. */
  readonly progressAgeMs: (brokerId: number) => number;
  /** Whether the broker may be removed from an ISR early. */
  readonly isDemoted: (brokerId: number) => boolean;
  /** Whether the controller cannot name a slow broker, so that leaders remove silent followers themselves. */
  readonly decidesAlone: () => boolean;
  /** Called for each ISR from which a follower is being removed. */
  readonly onRemoved: (brokerId: number) => void;
}

/** The recent waits for one broker. */
class RecentWaits {
  /** The longest wait in each of the last ticks, as a ring. */
  readonly byTick = new Int32Array(WINDOW_TICKS);
  currentMs = 0;
  hasStalled = false;
}

export class WaitSampler {
  private partitions: Partition[] = [];
  /** Has an entry only while a wait for that broker is in the window. */
  private readonly byBroker = new Map<number, RecentWaits>();
  /** The position of the current tick in each ring. */
  private slot = 0;
  /** The partitions that had a delayed write in the last tick. */
  delayedPartitions: readonly Partition[] = [];
  /** The partitions that were recently sampled, which include all that were recently written. */
  readonly written = new RecentPartitions();

  constructor(private readonly options: WaitSamplerOptions) {}

  /** Starts sampling a partition, until its records are replicated. */
  add(partition: Partition, nowMs: number): void {
    this.partitions.push(partition);
    this.written.add(partition, nowMs);
  }

  get hasPartitions(): boolean {
    return this.partitions.length > 0;
  }

  get hasWaits(): boolean {
    return this.byBroker.size > 0;
  }

  /** The longest wait since the last call of `takeWaits`. */
  get currentMs(): number {
    return Math.max(0, ...this.byBroker.values().map(({ currentMs }) => currentMs));
  }

  takeWaits(): Wait[] {
    return Array.from(this.byBroker, ([brokerId, recent]) => {
      const { currentMs, hasStalled, byTick } = recent;
      recent.currentMs = 0;
      recent.hasStalled = false;
      return { brokerId, currentMs, hasStalled, longestMs: Math.max(...byTick) };
    });
  }

  *tick(nowMs: number): Steps<void> {
    this.advanceWindow();
    const due = this.partitions;
    const delayed: Partition[] = [];
    this.partitions = [];
    for (const partition of due) {
      if (partition.tickWaits()) {
        this.add(partition, nowMs);
        const isDelayed = this.sample(partition, partition.leadership!);
        if (isDelayed && delayed.length < DELAYED_PARTITIONS_MAX) delayed.push(partition);
      }
      yield;
    }
    this.delayedPartitions = delayed;
  }

  private advanceWindow(): void {
    this.slot = (this.slot + 1) % WINDOW_TICKS;
    for (const [brokerId, { byTick }] of this.byBroker) {
      byTick[this.slot] = 0;
      if (byTick.every((waitMs) => waitMs === 0)) this.byBroker.delete(brokerId);
    }
  }

  /** Returns whether a write to the partition is delayed. */
  private sample(partition: Partition, leadership: Leadership): boolean {
    const { nodeId, distanceMs, progressAgeMs, isDemoted, isFetching, decidesAlone } = this.options;
    const { waits, followers, isrState } = leadership;
    this.record(nodeId, waits.flush.waitMs, waits.flush.waitMs);
    let isDelayed = waits.flush.waitMs >= DELAYED_MS;
    for (const follower of followers) {
      const { id } = follower;
      const waitMs = this.waitMs(follower);
      if (waitMs < DELAYED_MS) continue;
      const blamedMs = follower.hasFetched ? waitMs : this.firstFetchWaitMs(id, waitMs);
      // A follower that is catching up on many partitions reaches each of them rarely, but its link is busy.
      const stallMs = Math.min(follower.stallMs, progressAgeMs(id));
      this.record(id, blamedMs, stallMs - distanceMs(id));
      if (!isrState.committed.includes(id)) continue;
      isDelayed = true;
      const isSilent = decidesAlone() && blamedMs >= DELAYED_MS && !isFetching(id);
      const isSlow = isDemoted(id) || isSilent;
      if (!isSlow || !this.isOnlyObstacle(leadership, follower)) continue;
      if (partition.removeEarly(follower)) this.options.onRemoved(id);
    }
    return isDelayed;
  }

  private waitMs({ id, waitMs }: Follower): number {
    return waitMs === 0 ? 0 : waitMs - this.options.distanceMs(id);
  }

  /**
   * Returns the part of a wait that counts against a follower that has not fetched the partition yet. None
   * counts while it fetches other partitions, because opening thousands of them takes long.
   */
  private firstFetchWaitMs(brokerId: number, waitMs: number): number {
    return this.options.isFetching(brokerId) ? 0 : waitMs - FIRST_FETCH_GRACE_MS;
  }

  /** Whether the follower delays a write that would be acknowledged promptly without it. */
  private isOnlyObstacle(leadership: Leadership, follower: Follower): boolean {
    const { waits, followers, isrState } = leadership;
    const waitMs = this.waitMs(follower);
    const others = followers.filter((each) =>
      each !== follower && isrState.committed.includes(each.id)
    );
    return isNegligible(waits.flush.waitMs, waitMs) &&
      others.every((each) => isNegligible(this.waitMs(each), waitMs));
  }

  private record(brokerId: number, waitMs: number, stallMs: number): void {
    if (waitMs < DELAYED_MS) return;
    let recent = this.byBroker.get(brokerId);
    if (recent === undefined) {
      recent = new RecentWaits();
      this.byBroker.set(brokerId, recent);
    }
    recent.byTick[this.slot] = Math.max(recent.byTick[this.slot], waitMs);
    recent.currentMs = Math.max(recent.currentMs, waitMs);
    recent.hasStalled ||= stallMs >= STALL_MS;
  }
}
