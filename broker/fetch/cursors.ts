/**
 * A client's positions in its partitions, divided into active and idle ones (ADR 14).
 *
 * A cursor becomes idle when a read finds that the client is up to date. Fetches skip it until the partition
 * notifies or a request moves it, so a fetch costs in proportion to the partitions that changed.
 */
import { deliverPendingNotifications } from "../../cluster/replicas/partition_watchers.ts";
import type { FetchPartition } from "./fetch_partition.ts";
import type { FetchParams, PartitionRead } from "./read_partitions.ts";

/** The request that the cursors are serving. */
export interface ActivationListener {
  partitionActivated(partition: FetchPartition): void;
  /** The session was closed or has a newer request, so this request gets no further notifications. */
  superseded(): void;
}

export abstract class Cursors {
  protected listener: ActivationListener | null = null;
  private conditions: readonly unknown[] = [];
  private nextRank = 0;

  abstract get hasIdle(): boolean;

  /** Called with a read that is pointless to repeat until its partition changes. */
  abstract onCaughtUp(read: PartitionRead, params: FetchParams): void;

  protected abstract all(): Iterable<FetchPartition>;

  protected deactivate({ partition, source }: PartitionRead): void {
    partition.idleIn = this;
    partition.watch(source);
  }

  activate(partition: FetchPartition): void {
    if (!partition.isIdle) return;
    partition.idleIn = null;
    this.onActivated(partition);
  }

  protected abstract onActivated(partition: FetchPartition): void;

  activateAll(): void {
    for (const partition of this.all()) this.activate(partition);
  }

  /**
   * Starts a request. `conditions` are the values that apply to the reads of all partitions, such as the client's
   * permissions. If one differs from the previous request's, all cursors become active.
   */
  startRequest(conditions: readonly unknown[]): void {
    this.listen(null);
    deliverPendingNotifications();
    if (conditions.some((each, i) => each !== this.conditions[i])) this.activateAll();
    this.conditions = conditions;
  }

  /** Gives all other partitions precedence, so that the byte limit of a response starves none of them. */
  moveToEnd(partition: FetchPartition): void {
    partition.rank = this.nextRank++;
  }

  /** Replaces the listener; the previous one is superseded. */
  listen(listener: ActivationListener | null): void {
    const previous = this.listener;
    this.listener = listener;
    previous?.superseded();
  }

  protected unwatchAll(): void {
    this.activateAll();
    for (const partition of this.all()) partition.watch(null);
  }
}

/** `Array.sort` allocates about a kilobyte, and a few partitions are usually in order already. */
export function sortByRank(partitions: FetchPartition[]): FetchPartition[] {
  const isSorted = partitions.every(({ rank }, i) => i === 0 || partitions[i - 1].rank < rank);
  return isSorted ? partitions : partitions.sort((a, b) => a.rank - b.rank);
}

/** One request's view of the idle cursors. */
export class IdlePartitions implements ActivationListener {
  /** Partitions that became active after the request arrived. */
  readonly activated = new Set<FetchPartition>();
  isSuperseded = false;
  /** The waiting fetch, while there is one. */
  waiter: ActivationListener | null = null;

  constructor(readonly cursors: Cursors) {
    cursors.listen(this);
  }

  add(read: PartitionRead, params: FetchParams): void {
    if (!this.isSuperseded) this.cursors.onCaughtUp(read, params);
  }

  partitionActivated(partition: FetchPartition): void {
    this.activated.add(partition);
    this.waiter?.partitionActivated(partition);
  }

  superseded(): void {
    this.isSuperseded = true;
    this.waiter?.superseded();
  }
}
