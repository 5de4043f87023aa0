/**
 * Coordinates replication for all partitions on this broker: ISR proposals, replica fetchers,
 * follower failure detection and log comparison.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { every, type Timer } from "../../lib/async/clock.ts";
import { aboutEvery } from "../../lib/async/periodic.ts";
import { PeerUnreachableError } from "../../peers/peer_unreachable_error.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { isOnlineDirectory } from "../directory_ids.ts";
import {
  isEligibleForIsr,
  type MetadataImage,
  type PartitionImage,
} from "../image/metadata_image.ts";
import type { Partition, PartitionHost } from "../replicas/partition.ts";
import { baseFailureTimeoutMs, FailureDetector } from "../failure_detector.ts";
import { IsrProposals, type IsrProposalsOptions } from "./isr_proposals.ts";
import type { IsrProposal } from "./isr.ts";
import { IsrLog } from "./isr_log.ts";
import { LogComparison } from "./log_comparison.ts";
import { PartitionScans } from "./partition_scans.ts";
import { ReplicaFetchers, type ReplicaFetchersOptions } from "./replica_fetchers.ts";
import { ReplicationThrottle } from "./replication_throttle.ts";
import { UnreachableLeaders } from "./unreachable_leaders.ts";

/** Interval between checks of the broker's session with the controller. */
const SESSION_CHECK_MS = 500;

/** How long the session state is cached, because it is checked for every partition in a request. */
const SESSION_CACHE_MS = 10;

/**
 * A follower's liveness is measured from its second-to-last fetch, so the timeout must cover this
 * many fetch waits.
 */
const FETCH_WAITS_PER_TIMEOUT = 3;

/** Returns the failure detection timeout between leaders and followers. */
export function brokerFailureTimeoutMs(config: BrokerConfig): number {
  return Math.max(
    baseFailureTimeoutMs(config.number("broker.session.timeout.ms")),
    FETCH_WAITS_PER_TIMEOUT * config.number("replica.fetch.wait.max.ms"),
  );
}

type ComponentOptions = IsrProposalsOptions & Omit<ReplicaFetchersOptions, "throttle">;

export interface ReplicationOptions extends ComponentOptions {
  /** Whether the broker's session with the controller is certainly still valid. */
  readonly isInSession: () => boolean;
}

export class Replication implements PartitionHost {
  readonly nodeId: number;
  private readonly proposals: IsrProposals;
  private readonly scans: PartitionScans;
  readonly fetchers: ReplicaFetchers;
  private readonly leaders: UnreachableLeaders;
  readonly isrLog: IsrLog;
  readonly comparison: LogComparison;
  /** Detects unresponsive followers. */
  private readonly failureDetector: FailureDetector;
  /** Throttles replication traffic that this broker sends as a leader. */
  readonly leaderThrottle: ReplicationThrottle;
  isStopped = false;
  private timers: readonly Timer[] = [];
  private wasOutOfSession = false;
  isSessionLossConfirmed = false;
  private sessionCheckedMs = -Infinity;
  private cachedOutOfSession = false;

  /** @param partitions Returns all partitions with an open local log. */
  constructor(
    private readonly options: ReplicationOptions,
    private readonly image: () => MetadataImage,
    partitions: () => Iterable<Partition>,
  ) {
    this.nodeId = options.nodeId;
    this.scans = new PartitionScans(options.scheduler, partitions);
    this.proposals = new IsrProposals(options);
    this.leaderThrottle = new ReplicationThrottle("leader", options, image);
    const throttle = new ReplicationThrottle("follower", options, image);
    this.isrLog = new IsrLog(options.logger, options.clock);
    this.leaders = new UnreachableLeaders(options, image);
    this.fetchers = new ReplicaFetchers({ ...options, throttle, brokers: this.leaders });
    this.comparison = new LogComparison({
      ...options,
      image,
      propose: (each) => this.propose(each),
    });
    this.failureDetector = new FailureDetector({
      clock: options.clock,
      sessionMs: () => this.sessionMs,
      epochOf: (id) => image().brokers.get(id)?.epoch,
      probe: (id) => options.brokers.request(id, ApiVersions, {}),
      onUnresponsive: (id) => this.onFollowerUnresponsive(id),
    });
  }

  private get sessionMs(): number {
    return this.options.config.number("broker.session.timeout.ms");
  }

  failureTimeoutMs(brokerId = -1): number {
    const slowLinkMs = FETCH_WAITS_PER_TIMEOUT * this.failureDetector.intervalMs(brokerId);
    return Math.max(brokerFailureTimeoutMs(this.options.config), slowLinkMs);
  }

  nowMs(): number {
    return this.options.clock.monotonic();
  }

  lagMsMax(): number {
    return this.options.config.number("replica.lag.time.max.ms");
  }

  brokerEpoch(): number {
    return this.options.brokerEpoch();
  }

  isEligibleForIsr(brokerId: number, brokerEpoch: number): boolean {
    return isEligibleForIsr(this.image(), brokerId, brokerEpoch);
  }

  isDirectoryOnline(brokerId: number, directoryId: string): boolean {
    return isOnlineDirectory(this.image().brokers.get(brokerId), directoryId);
  }

  isStaleBrokerEpoch(brokerId: number, brokerEpoch: number): boolean {
    return brokerEpoch !== -1 && (this.image().brokers.get(brokerId)?.epoch ?? -1) > brokerEpoch;
  }

  propose(proposal: IsrProposal): void {
    this.proposals.add(proposal);
  }

  /** Starts the periodic ISR shrink and session checks. */
  start(): void {
    const { clock } = this.options;
    this.timers = [
      every(clock, this.lagMsMax() / 2, () => {
        this.scans.run("shrink ISRs", (partition) => partition.maybeShrinkIsr());
      }),
      aboutEvery(clock, SESSION_CHECK_MS, () => this.checkSession()),
    ];
  }

  /**
   * Whether the session may have expired, so that this broker's partitions may have failed over.
   */
  get isOutOfSession(): boolean {
    const nowMs = this.nowMs();
    if (nowMs - this.sessionCheckedMs >= SESSION_CACHE_MS) {
      this.sessionCheckedMs = nowMs;
      this.cachedOutOfSession = !this.options.isInSession();
    }
    return this.cachedOutOfSession;
  }

  private checkSession(): void {
    const { isOutOfSession, wasOutOfSession } = this;
    this.wasOutOfSession = isOutOfSession;
    // Require two consecutive checks, so that responses delayed by a local pause have been read.
    this.isSessionLossConfirmed = isOutOfSession && wasOutOfSession;
    if (!isOutOfSession && !wasOutOfSession) return;
    // Wake delayed operations so that they fail or continue.
    this.scans.run("session changed", (partition) => {
      if (partition.isLeader) partition.notify();
    });
  }

  /**
   * Handles broker registration changes, so that leaders stop waiting for followers that cannot
   * join the ISR.
   */
  brokersChanged(): void {
    this.scans.run("brokers changed", (partition) => {
      if (partition.isLeader) partition.followersChanged();
    });
    this.comparison.resetBackoff();
  }

  /** Applies partition state from the controller. */
  applyImage(partition: Partition, image: PartitionImage): void {
    partition.applyImage(image);
    this.fetchers.update(partition);
    this.comparison.update(partition);
  }

  /** Stops replicating a partition that was removed from this broker. */
  remove(partition: Partition): void {
    partition.markRemoved();
    this.fetchers.remove(partition);
    this.comparison.remove(partition);
  }

  /** Records a follower's fetch as a sign of liveness. */
  onFollowerFetch(brokerId: number): void {
    if (!this.isStopped && this.image().brokers.has(brokerId)) {
      this.failureDetector.onMessage(brokerId);
    }
  }

  private onFollowerUnresponsive(brokerId: number): boolean {
    this.options.logger.info("follower is unresponsive", { broker: brokerId });
    this.scans.run(`follower ${brokerId} lost`, (partition) => partition.followerLost(brokerId));
    return true;
  }

  /**
   * Probes a follower that has disconnected. If its process is dead, partitions stop waiting for
   * it.
   */
  onFollowerDisconnected(brokerId: number): void {
    if (this.isStopped) return;
    const deadlineMs = this.nowMs() + this.failureTimeoutMs();
    const probe = () => this.options.brokers.request(brokerId, ApiVersions, {});
    // The first probe may use a connection that was reset together with the follower's.
    probe().catch(probe).catch((error) => {
      // The machine of a dead process refuses within a round trip. A timeout proves nothing.
      const isRefused = error instanceof PeerUnreachableError && this.nowMs() < deadlineMs;
      if (!isRefused || this.isStopped) return;
      if (this.failureDetector.onRefused(brokerId)) this.onFollowerDead(brokerId);
    });
  }

  private onFollowerDead(brokerId: number): void {
    this.options.logger.info("follower process is dead", { broker: brokerId });
    this.failureDetector.remove(brokerId); // Otherwise all partitions would be scanned again.
    this.scans.run(`follower ${brokerId} lost`, (partition) => partition.followerLost(brokerId));
  }

  stop(): void {
    this.isStopped = true;
    for (const timer of this.timers) timer.cancel();
    this.scans.stop();
    this.failureDetector.stop();
    this.fetchers.stop();
    this.leaders.stop();
    this.isrLog.flush();
    this.comparison.stop();
    this.proposals.stop();
  }
}
