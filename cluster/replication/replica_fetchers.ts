/**
 * Manages one fetcher for each leader that this broker follows (`ReplicaFetcherManager` in Kafka).
 */
import type { Steps } from "../../lib/async/steps.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import type { SlowLeader } from "../../protocol/wait_report.ts";
import { NO_LEADER } from "../image/metadata_image.ts";
import type { Partition } from "../replicas/partition.ts";
import { FollowerChecks, type FollowerChecksOptions } from "./follower_checks.ts";
import { ReplicaFetcher, type ReplicaFetcherOptions } from "./replica_fetcher.ts";

/**
 * A reconnect restarts the fetch session, which costs both brokers time for every partition. So the read timeout
 * grows with a fetcher's partitions, or each restart would stall a busy leader again.
 */
const READ_GRACE_MS_PER_PARTITION = 1;

/** A dead connection must be replaced well within `replica.lag.time.max.ms`. */
const READ_GRACE_MS_MAX = 10_000;

export interface ReplicaFetchersOptions
  extends Omit<ReplicaFetcherOptions, "leaderId" | "send" | "checks">, FollowerChecksOptions {
  /** Connections to the other brokers. */
  readonly brokers: Pick<PeerConnections, "request">;
  /** Whether the replica must not fetch. Call `update` when the result changes. */
  readonly isSuspended: (partition: Partition) => boolean;
}

export class ReplicaFetchers {
  private readonly fetchers = new Map<number, ReplicaFetcher>();
  /** The fetcher of each followed partition. */
  private readonly sources = new Map<Partition, ReplicaFetcher>();
  private readonly checks: FollowerChecks;

  constructor(private readonly options: ReplicaFetchersOptions) {
    this.checks = new FollowerChecks(options);
  }

  /**
   * Assigns a partition to its current leader's fetcher, or to none if this broker is not a
   * follower.
   */
  update(partition: Partition): void {
    const { leaderId, isLeader } = partition;
    if (isLeader) this.checks.onVerified(partition);
    const follows = !isLeader && leaderId !== NO_LEADER && !partition.log.isOffline &&
      !this.options.isSuspended(partition);
    const source = follows ? this.fetcherOf(leaderId) : undefined;
    const current = this.sources.get(partition);
    if (current !== source) current?.remove(partition);
    if (source === undefined) this.sources.delete(partition);
    else {
      this.sources.set(partition, source);
      source.follow(partition);
    }
  }

  /** Stops fetching a partition that was removed from this broker. */
  remove(partition: Partition): void {
    this.sources.get(partition)?.remove(partition);
    this.sources.delete(partition);
  }

  /** Returns the largest known lag (`MaxLag` in Kafka), or null instead of 0 if any is unknown. */
  *maxLag(partitions: Iterable<Partition>): Steps<number | null> {
    let max = 0;
    let isComplete = true;
    for (const partition of partitions) {
      if (!partition.isLeader && partition.leaderId !== NO_LEADER) {
        const lag = this.sources.get(partition)?.lagOf(partition) ?? null;
        if (lag === null) isComplete = false;
        else max = Math.max(max, lag);
      }
      yield;
    }
    return max > 0 || isComplete ? max : null;
  }

  slowLeaders(): SlowLeader[] {
    const nowMs = this.options.clock.monotonic();
    const slow: SlowLeader[] = [];
    for (const [brokerId, { fetchDelay }] of this.fetchers) {
      if (fetchDelay.isSlow(nowMs)) slow.push({ brokerId, isSilent: fetchDelay.isSilent(nowMs) });
    }
    return slow;
  }

  offeredBy(leaderId: number): Iterable<Partition> {
    return this.fetchers.get(leaderId)?.offers.at(this.options.clock.monotonic()) ?? [];
  }

  private fetcherOf(leaderId: number): ReplicaFetcher {
    const existing = this.fetchers.get(leaderId);
    if (existing !== undefined) return existing;
    const graceMs = () =>
      Math.min(fetcher.partitionCount * READ_GRACE_MS_PER_PARTITION, READ_GRACE_MS_MAX);
    const fetcher: ReplicaFetcher = new ReplicaFetcher({
      ...this.options,
      leaderId,
      checks: this.checks,
      send: (api, body) => this.options.brokers.request(leaderId, api, body, true, graceMs()),
    });
    this.fetchers.set(leaderId, fetcher);
    return fetcher;
  }

  stop(): void {
    this.checks.stop();
    for (const fetcher of this.fetchers.values()) fetcher.stop();
  }
}
