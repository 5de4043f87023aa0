/**
 * The partitions of a fetch session, divided into active and idle ones (ADR 14).
 *
 * A partition becomes idle when a read finds that the client is up to date with it. Fetches skip it until the
 * partition changes or a request names it, so a fetch costs in proportion to the partitions that changed.
 */
import type { Partition, PartitionWatcher } from "../../cluster/replicas/partition.ts";
import { FetchTimes, type Follower } from "../../cluster/replication/follower.ts";
import type { FetchPartition } from "./fetch_partition.ts";

/** The request that a session is serving. */
export interface ActivationListener {
  partitionActivated(partition: FetchPartition): void;
  /** The session was closed or has a newer request, so this request gets no further notifications. */
  superseded(): void;
}

/** Watches an idle partition until its first change. */
class IdleWatcher implements PartitionWatcher {
  constructor(
    private readonly session: SessionPartitions,
    private readonly partition: FetchPartition,
    readonly source: Partition,
    readonly follower: Follower | undefined,
  ) {}

  partitionChanged(): void {
    this.session.activate(this.partition);
  }
}

export class SessionPartitions {
  private readonly byKey = new Map<string, FetchPartition>();
  private readonly active = new Set<FetchPartition>();
  private readonly idle = new Map<FetchPartition, IdleWatcher>();
  private readonly times = new FetchTimes();
  private listener: ActivationListener | null = null;
  private nextRank = 0;

  get size(): number {
    return this.byKey.size;
  }

  get hasIdle(): boolean {
    return this.idle.size > 0;
  }

  get(key: string): FetchPartition | undefined {
    return this.byKey.get(key);
  }

  add(partition: FetchPartition): void {
    this.delete(partition.key);
    this.byKey.set(partition.key, partition);
    this.active.add(partition);
    this.moveToEnd(partition);
  }

  delete(key: string): void {
    const partition = this.byKey.get(key);
    if (partition === undefined) return;
    this.unwatch(partition);
    this.active.delete(partition);
    this.byKey.delete(key);
  }

  /** Gives all other partitions precedence, so that the byte limit of a response starves none of them. */
  moveToEnd(partition: FetchPartition): void {
    partition.rank = this.nextRank++;
  }

  /** The partitions to read, in session order. */
  activeInOrder(): FetchPartition[] {
    return [...this.active].sort((a, b) => a.rank - b.rank);
  }

  isIdle(partition: FetchPartition): boolean {
    return this.idle.has(partition);
  }

  /** Skips the partition until `source` changes. Meanwhile, every request counts as a fetch by `follower`. */
  deactivate(partition: FetchPartition, source: Partition, follower: Follower | undefined): void {
    if (!this.active.delete(partition)) return;
    const watcher = new IdleWatcher(this, partition, source, follower);
    this.idle.set(partition, watcher);
    source.watch(watcher);
    follower?.attachSession(this.times);
  }

  activate(partition: FetchPartition): void {
    if (!this.unwatch(partition)) return;
    this.active.add(partition);
    this.listener?.partitionActivated(partition);
  }

  activateAll(): void {
    for (const partition of this.idle.keys()) this.activate(partition);
  }

  /** Records a request. Partitions that it names must have been activated, because their offsets have changed. */
  recordFetch(nowMs: number): void {
    this.times.record(nowMs);
  }

  /** Replaces the listener; the previous one is superseded. */
  listen(listener: ActivationListener | null): void {
    const previous = this.listener;
    this.listener = listener;
    previous?.superseded();
  }

  /** Stops watching all partitions. */
  close(): void {
    this.listen(null);
    this.activateAll();
  }

  private unwatch(partition: FetchPartition): boolean {
    const watcher = this.idle.get(partition);
    if (watcher === undefined) return false;
    watcher.source.unwatch(watcher);
    watcher.follower?.detachSession(this.times);
    return this.idle.delete(partition);
  }
}

/** One request's view of its session's idle partitions. */
export class IdlePartitions implements ActivationListener {
  /** Partitions that became active after the request arrived. */
  readonly activated = new Set<FetchPartition>();
  isSuperseded = false;
  /** The waiting fetch, while there is one. */
  waiter: ActivationListener | null = null;

  constructor(private readonly session: SessionPartitions) {
    session.listen(this);
  }

  get isEmpty(): boolean {
    return !this.session.hasIdle;
  }

  has(partition: FetchPartition): boolean {
    return this.session.isIdle(partition);
  }

  add(partition: FetchPartition, source: Partition, follower: Follower | undefined): void {
    if (!this.isSuperseded) this.session.deactivate(partition, source, follower);
  }

  moveToEnd(partition: FetchPartition): void {
    this.session.moveToEnd(partition);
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
