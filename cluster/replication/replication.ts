/**
 * Coordinates replication for all partitions on this broker: ISR proposals, replica fetchers,
 * follower failure detection and log comparison.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { every, type Timer } from "../../lib/async/clock.ts";
import { PeerGoneError } from "../../peers/peer_gone.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { isOnlineDirectory } from "../directory_ids.ts";
import { mayBeInSync, type MetadataImage, type PartitionImage } from "../image/metadata_image.ts";
import type { Partition, PartitionHost } from "../replicas/partition.ts";
import { Silence, silenceMsMax } from "../failure_detector.ts";
import { InSyncProposals, type InSyncProposalsOptions } from "./isr_proposals.ts";
import type { InSyncProposal } from "./isr.ts";
import { LogComparison } from "./log_comparison.ts";
import { PartitionScans } from "./partition_scans.ts";
import { ReplicaFetchers, type ReplicaFetchersOptions } from "./replica_fetchers.ts";
import { ReplicationThrottle } from "./replication_throttle.ts";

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
export function brokerSilenceMsMax(config: BrokerConfig): number {
  return Math.max(
    silenceMsMax(config.number("broker.session.timeout.ms")),
    FETCH_WAITS_PER_TIMEOUT * config.number("replica.fetch.wait.max.ms"),
  );
}

type ComponentOptions = InSyncProposalsOptions & Omit<ReplicaFetchersOptions, "throttle">;

export interface ReplicationOptions extends ComponentOptions {
  /** Whether the broker's session with the controller is certainly still valid. */
  readonly isInSession: () => boolean;
}

export class Replication implements PartitionHost {
  readonly nodeId: number;
  private readonly proposals: InSyncProposals;
  private readonly scans: PartitionScans;
  private readonly fetchers: ReplicaFetchers;
  readonly comparison: LogComparison;
  /** Detects unresponsive followers. */
  private readonly silence: Silence;
  /** Throttles replication traffic that this broker sends as a leader. */
  readonly leaderThrottle: ReplicationThrottle;
  isStopped = false;
  private timers: readonly Timer[] = [];
  private wasOutOfSession = false;
  isLongAway = false;
  private lookedMs = -Infinity;
  private isAway = false;

  /** @param partitions Returns all partitions with an open local log. */
  constructor(
    private readonly options: ReplicationOptions,
    private readonly image: () => MetadataImage,
    partitions: () => Iterable<Partition>,
  ) {
    this.nodeId = options.nodeId;
    this.scans = new PartitionScans(options.pacer, partitions);
    this.proposals = new InSyncProposals(options);
    this.leaderThrottle = new ReplicationThrottle("leader", options, image);
    const throttle = new ReplicationThrottle("follower", options, image);
    this.fetchers = new ReplicaFetchers({ ...options, throttle });
    this.comparison = new LogComparison({
      ...options,
      image,
      propose: (each) => this.propose(each),
    });
    this.silence = new Silence({
      clock: options.clock,
      sessionMs: () => this.sessionMs,
      ask: (id) => options.brokers.ask(id, ApiVersions, {}),
      onSilent: (id) => this.brokerSilent(id),
    });
  }

  private get sessionMs(): number {
    return this.options.config.number("broker.session.timeout.ms");
  }

  silenceMsMax(): number {
    return brokerSilenceMsMax(this.options.config);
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

  mayBeInSync(brokerId: number, brokerEpoch: number): boolean {
    return mayBeInSync(this.image(), brokerId, brokerEpoch);
  }

  isDirectoryOnline(brokerId: number, directoryId: string): boolean {
    return isOnlineDirectory(this.image().brokers.get(brokerId), directoryId);
  }

  isReplaced(brokerId: number, brokerEpoch: number): boolean {
    return brokerEpoch !== -1 && (this.image().brokers.get(brokerId)?.epoch ?? -1) > brokerEpoch;
  }

  propose(proposal: InSyncProposal): void {
    this.proposals.add(proposal);
  }

  /** Starts the periodic ISR shrink and session checks. */
  start(): void {
    const { clock } = this.options;
    this.timers = [
      every(clock, this.lagMsMax() / 2, () => {
        this.scans.run("shrink ISRs", (partition) => partition.shrinkInSync());
      }),
      every(clock, SESSION_CHECK_MS, () => this.checkSession()),
    ];
  }

  /**
   * Whether the session may have expired, so that this broker's partitions may have failed over.
   */
  get isOutOfSession(): boolean {
    const nowMs = this.nowMs();
    if (nowMs - this.lookedMs >= SESSION_CACHE_MS) {
      this.lookedMs = nowMs;
      this.isAway = !this.options.isInSession();
    }
    return this.isAway;
  }

  private checkSession(): void {
    const { isOutOfSession, wasOutOfSession } = this;
    this.wasOutOfSession = isOutOfSession;
    // Require two consecutive checks, so that responses delayed by a local pause have been read.
    this.isLongAway = isOutOfSession && wasOutOfSession;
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
    this.comparison.hurry();
  }

  /** Applies partition state from the controller. */
  applyImage(partition: Partition, image: PartitionImage): void {
    partition.applyImage(image);
    this.fetchers.update(partition);
    this.comparison.update(partition);
  }

  /** Stops replicating a partition that was removed from this broker. */
  forget(partition: Partition): void {
    partition.markRemoved();
    this.fetchers.forget(partition);
    this.comparison.forget(partition);
  }

  /** Records a follower's fetch as a sign of liveness. */
  followerAsks(brokerId: number): void {
    if (!this.isStopped && this.image().brokers.has(brokerId)) this.silence.heard(brokerId);
  }

  private brokerSilent(brokerId: number): boolean {
    this.options.logger.info("follower is unresponsive", { broker: brokerId });
    this.scans.run(`follower ${brokerId} unresponsive`, (partition) => {
      // The follower may return soon, so keep it if removing it would take the ISR below the
      // minimum.
      const isNeeded = partition.inSyncCount <= partition.minInSync;
      if (!isNeeded || !partition.image?.isr.includes(brokerId)) partition.followerLost(brokerId);
    });
    return true;
  }

  /**
   * Probes a follower that has disconnected. If its process is dead, partitions stop waiting for
   * it.
   */
  followerLeft(brokerId: number): void {
    if (this.isStopped) return;
    this.options.brokers.ask(brokerId, ApiVersions, {}).catch((error) => {
      if (error instanceof PeerGoneError && !this.isStopped) this.brokerLost(brokerId);
    });
  }

  private brokerLost(brokerId: number): void {
    this.options.logger.info("follower process is dead", { broker: brokerId });
    this.silence.forget(brokerId); // Otherwise all partitions would be scanned again.
    this.scans.run(`follower ${brokerId} lost`, (partition) => partition.followerLost(brokerId));
  }

  stop(): void {
    this.isStopped = true;
    for (const timer of this.timers) timer.cancel();
    this.scans.stop();
    this.silence.stop();
    this.fetchers.stop();
    this.comparison.stop();
    this.proposals.stop();
  }
}
