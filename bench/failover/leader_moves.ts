/** Counts the leader moves since a fault, and decides when the cluster has settled. */
import { sum } from "../../lib/collections/sum.ts";
import type { ClusterView } from "../faults/cluster_state.ts";

/** How long the cluster must be healthy, and keep its leaders, to count as settled. */
export interface QuietTimes {
  readonly afterMoveMs: number;
  readonly withoutMoveMs: number;
}

/** Each move raises the partition's leader epoch, so the count includes the moves between two views. */
export class LeaderMoves {
  private readonly epochs: Map<string, number>;
  private quiet: { readonly sinceMs: number; readonly nodeIds: Set<number> } | null = null;

  /** `initial` has the leader epoch of each partition before the fault. */
  constructor(
    private readonly initial: ReadonlyMap<string, number>,
    private readonly nodeCount: number,
    private readonly quietTimes: QuietTimes,
  ) {
    this.epochs = new Map(initial);
  }

  /** Returns a count that starts with the latest epochs, so that no move falls between the two. */
  next(): LeaderMoves {
    return new LeaderMoves(this.epochs, this.nodeCount, this.quietTimes);
  }

  private get byPartition(): number[] {
    return Array.from(this.epochs, ([key, epoch]) => epoch - (this.initial.get(key) ?? 0));
  }

  get total(): number {
    return sum(this.byPartition);
  }

  get mostOfOnePartition(): number {
    return this.byPartition.reduce((most, moves) => Math.max(most, moves), 0);
  }

  /** Adds a node's view. Returns null if the cluster has settled, and otherwise the reason. */
  observe(nodeId: number, { leaderEpochs, problem }: ClusterView, nowMs: number): string | null {
    let isStale = false;
    for (const [key, epoch] of leaderEpochs) {
      const known = this.epochs.get(key) ?? 0;
      if (epoch < known) isStale = true;
      if (epoch > known) this.quiet = null;
      this.epochs.set(key, Math.max(epoch, known));
    }
    if (problem !== null || isStale) {
      this.quiet = null;
      return problem ?? `the metadata of node ${nodeId} is stale`;
    }
    this.quiet ??= { sinceMs: nowMs, nodeIds: new Set() };
    this.quiet.nodeIds.add(nodeId);
    const { afterMoveMs, withoutMoveMs } = this.quietTimes;
    const quietMs = nowMs - this.quiet.sinceMs;
    const isSettled = this.quiet.nodeIds.size === this.nodeCount &&
      quietMs >= (this.total > 0 ? afterMoveMs : withoutMoveMs);
    return isSettled ? null : `it has been stable for only ${Math.round(quietMs / 1000)} s`;
  }

  /** Whether the last view was healthy, so that the cluster only needs to stay that way. */
  get isQuiet(): boolean {
    return this.quiet !== null;
  }
}
