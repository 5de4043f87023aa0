/**
 * Coordinates replication for all partitions on this broker: ISR proposals, replica fetchers,
 * slow brokers and log comparison.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { every, type Timer } from "../../lib/async/clock.ts";
import { aboutEvery } from "../../lib/async/periodic.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { isOnlineDirectory } from "../directory_ids.ts";
import { brokersOnOtherMachines } from "../image/machines.ts";
import {
  isEligibleForIsr,
  type MetadataImage,
  type PartitionImage,
} from "../image/metadata_image.ts";
import type { Partition, PartitionHost } from "../replicas/partition.ts";
import { baseFailureTimeoutMs } from "../failure_detector.ts";
import { canSpare } from "../slow_broker/rules.ts";
import { type BrokerLinks, WaitReporter } from "../slow_broker/wait_reporter.ts";
import { FollowerContacts } from "./follower_contacts.ts";
import { IsrProposals, type IsrProposalsOptions } from "./isr_proposals.ts";
import type { IsrProposal } from "./isr.ts";
import { IsrLog } from "./isr_log.ts";
import { LogComparison } from "./log_comparison.ts";
import { PartitionScans } from "./partition_scans.ts";
import { ReplicaFetchers, type ReplicaFetchersOptions } from "./replica_fetchers.ts";
import { hasThrottledReplicas, ReplicationThrottle } from "./replication_throttle.ts";

/** Interval between checks of the broker's session with the controller. */
const SESSION_CHECK_MS = 500;

/** How long the session state is cached, because it is checked for every partition in a request. */
const SESSION_CACHE_MS = 10;

/**
 * A follower's liveness is measured from its second-to-last fetch, so the timeout must cover this
 * many fetch waits.
 */
const FETCH_WAITS_PER_TIMEOUT = 3;

/**
 * A slow broker that loses its leaderships stops catching up for this long. Its clients need the same
 * link in order to be redirected.
 */
const CATCH_UP_PAUSE_MS = 4_000;

const NO_LINKS: BrokerLinks = {
  unreachableBrokers: () => [],
  roundTripMs: () => 0,
  coreShare: () => 1,
};

/** Returns the failure detection timeout between leaders and followers. */
export function brokerFailureTimeoutMs(config: BrokerConfig): number {
  return Math.max(
    baseFailureTimeoutMs(config.number("broker.session.timeout.ms")),
    FETCH_WAITS_PER_TIMEOUT * config.number("replica.fetch.wait.max.ms"),
  );
}

type ComponentOptions =
  & IsrProposalsOptions
  & Omit<ReplicaFetchersOptions, "throttle" | "isSuspended">;

export interface ReplicationOptions extends ComponentOptions {
  /** Whether the broker's session with the controller is certainly still valid. */
  readonly isInSession: () => boolean;
  readonly links?: BrokerLinks;
  /** Called when this broker learns that it has lost leaderships because it is slow. */
  readonly onLostLeadership?: () => void;
  /** Called when this broker learns that the controller bypasses another, which is unresponsive. */
  readonly onBypassed?: (brokerId: number) => void;
}

export class Replication implements PartitionHost {
  readonly nodeId: number;
  private readonly proposals: IsrProposals;
  private readonly scans: PartitionScans;
  readonly fetchers: ReplicaFetchers;
  readonly waits: WaitReporter;
  readonly isrLog: IsrLog;
  readonly comparison: LogComparison;
  private readonly contacts = new FollowerContacts();
  private catchUpPause: Timer | null = null;
  /** Throttles replication traffic that this broker sends as a leader. */
  readonly leaderThrottle: ReplicationThrottle;
  isStopped = false;
  private timers: readonly Timer[] = [];
  private wasOutOfSession = false;
  isSessionLossConfirmed = false;
  private sessionCheckedMs = -Infinity;
  private cachedOutOfSession = false;
  /** The brokers on other machines, cached for one set of registrations. */
  private otherMachines: { of: MetadataImage["brokers"]; ids: ReadonlySet<number> } | null = null;

  /** @param partitionsByLog All partitions with an open local log. */
  constructor(
    private readonly options: ReplicationOptions,
    private readonly image: () => MetadataImage,
    partitionsByLog: ReadonlyMap<PartitionLog, Partition>,
  ) {
    const partitions = () => partitionsByLog.values();
    this.nodeId = options.nodeId;
    this.scans = new PartitionScans(options.scheduler, partitions);
    this.proposals = new IsrProposals(options);
    this.leaderThrottle = new ReplicationThrottle("leader", options, image);
    const throttle = new ReplicationThrottle("follower", options, image);
    this.isrLog = new IsrLog(options.logger, options.clock);
    const isSuspended = (partition: Partition) =>
      options.followerDisks?.isSuspended(partition) || this.isCatchUpPaused(partition);
    // A broker with a slow inbound link sees no delay as a leader, but must learn that it is the slow one.
    const onSlowFetch = () => this.waits.requestReport();
    this.fetchers = new ReplicaFetchers({ ...options, throttle, isSuspended, onSlowFetch });
    options.followerDisks?.onSuspensionChanged((partition) => this.fetchers.update(partition));
    this.comparison = new LogComparison({
      ...options,
      image,
      propose: (each) => this.propose(each),
    });
    this.waits = new WaitReporter({
      ...options,
      links: options.links ?? NO_LINKS,
      leaders: this.fetchers,
      partitions,
      partitionCount: () => partitionsByLog.size,
      isFetching: (id) => this.isFetching(id),
      lastProgressMs: (id) => this.contacts.lastProgressMs(id),
      onDemotionChanged: () => this.reevaluateMissingFollowers(),
      removeEverywhere: () => this.removeDemotedFollower(),
      onLostLeadership: () => {
        this.pauseCatchUp();
        options.onLostLeadership?.();
      },
    });
  }

  get demotedId(): number | null {
    return this.waits.demotedId;
  }

  sampleWaits(partition: Partition): void {
    this.waits.sample(partition);
  }

  onFollowerProgress(brokerId: number): void {
    this.contacts.onProgress(brokerId);
  }

  hasThrottledReplicas(topic: string): boolean {
    return hasThrottledReplicas(this.image(), topic);
  }

  rackOf(brokerId: number): string | null {
    return this.image().brokers.get(brokerId)?.rack ?? null;
  }

  isOnOtherMachine(brokerId: number): boolean {
    const { brokers } = this.image();
    if (this.otherMachines?.of !== brokers) {
      this.otherMachines = { of: brokers, ids: brokersOnOtherMachines(brokers, this.nodeId) };
    }
    return this.otherMachines.ids.has(brokerId);
  }

  syncInBackground(log: PartitionLog): void {
    this.options.logs.syncInBackground(log);
  }

  failureTimeoutMs(brokerId = -1): number {
    const slowLinkMs = FETCH_WAITS_PER_TIMEOUT * this.contacts.intervalMs(brokerId);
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
        this.scans.run("shrink ISRs", (partition) => {
          // This broker may be unreachable, and can then hand the partition over before the next check.
          if (partition.leadership?.awaitsFirstFetch) this.waits.requestReport();
          partition.maybeShrinkIsr();
        });
      }),
      aboutEvery(clock, SESSION_CHECK_MS, () => {
        this.checkSession();
        this.waits.checkLinks();
      }),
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

  /** Whether the loss of the session is confirmed, and no broker fetches from this one. */
  get isIsolated(): boolean {
    return this.isSessionLossConfirmed &&
      !this.image().brokers.keys().some((id) => this.isFetching(id));
  }

  private isFetching(brokerId: number): boolean {
    return this.contacts.hasFetchedSince(brokerId, this.nowMs() - this.failureTimeoutMs(brokerId));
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
    this.reevaluateFollowers();
    this.comparison.resetBackoff();
  }

  /** Checks every led partition, because a follower's fetches skip idle ones, whose ISRs it would never rejoin. */
  private reevaluateFollowers(): void {
    this.scans.run("followers changed", (partition) => {
      if (partition.isLeader) partition.followersChanged();
    });
  }

  /** A demotion matters only to followers outside an ISR. It must not wake the fetches of all partitions. */
  private reevaluateMissingFollowers(): void {
    this.scans.run("demotion changed", (partition) => {
      if (partition.isLeader && partition.isrSize < partition.replicaCount) {
        partition.followersChanged();
      }
    });
  }

  private removeDemotedFollower(): void {
    this.scans.run("remove the demoted follower", (partition) => {
      const follower = this.demotedId === null ? undefined : partition.follower(this.demotedId);
      if (follower !== undefined) partition.removeEarly(follower);
    });
  }

  private pauseCatchUp(): void {
    const updateFetchers = () =>
      this.scans.run("catch-up pause", (partition) => this.fetchers.update(partition));
    this.catchUpPause?.cancel();
    this.catchUpPause = this.options.clock.schedule(CATCH_UP_PAUSE_MS, () => {
      this.catchUpPause = null;
      updateFetchers();
    });
    updateFetchers();
  }

  private isCatchUpPaused({ image, minIsr }: Partition): boolean {
    if (this.catchUpPause === null || image === null) return false;
    const { nodeId } = this;
    return !image.isr.includes(nodeId) && canSpare(image, nodeId, minIsr, (id) => this.rackOf(id));
  }

  /** Applies partition state from the controller. */
  applyImage(partition: Partition, image: PartitionImage): void {
    const { nodeId } = this;
    const hasLeftIsr = partition.image?.isr.includes(nodeId) && !image.isr.includes(nodeId);
    // A healthy broker may have been removed because it is slow, so request the controller's decision.
    if (hasLeftIsr && this.isEligibleForIsr(nodeId, -1)) this.waits.requestReport();
    partition.applyImage(image);
    this.fetchers.update(partition);
    this.comparison.update(partition);
  }

  /** Stops replicating a partition that was removed from this broker. */
  remove(partition: Partition): void {
    partition.markRemoved();
    this.fetchers.remove(partition);
    this.waits.remove(partition);
    this.comparison.remove(partition);
  }

  /** Records a follower's fetch as a sign of liveness. */
  onFollowerFetch(brokerId: number): void {
    if (!this.image().brokers.has(brokerId)) return;
    const sessionMs = this.options.config.number("broker.session.timeout.ms");
    this.contacts.onFetch(brokerId, this.nowMs(), sessionMs);
  }

  onFollowerDisconnected(brokerId: number): void {
    this.contacts.onDisconnected(brokerId);
  }

  stop(): void {
    this.isStopped = true;
    for (const timer of this.timers) timer.cancel();
    this.scans.stop();
    this.catchUpPause?.cancel();
    this.fetchers.stop();
    this.waits.stop();
    this.isrLog.flush();
    this.comparison.stop();
    this.proposals.stop();
  }
}
