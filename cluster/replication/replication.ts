/**
 * The replication of a node's partitions: what it asks the controller for as the leader of some, and what all
 * of them ask of their node.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { every, type Timer } from "../../lib/async/clock.ts";
import { PeerGoneError } from "../../peers/peer_gone.ts";
import { ApiVersions } from "../../protocol/messages/18_api_versions.ts";
import { mayBeInSync, type MetadataImage, type PartitionImage } from "../image/metadata_image.ts";
import type { Partition, PartitionHost } from "../replicas/partition.ts";
import { Silence, silenceMsMax } from "../failure_detector.ts";
import { InSyncProposals, type InSyncProposalsOptions } from "./isr_proposals.ts";
import type { InSyncProposal } from "./isr.ts";
import { LogComparison } from "./log_comparison.ts";
import { PartitionScans } from "./partition_scans.ts";
import { ReplicaFetchers, type ReplicaFetchersOptions } from "./replica_fetchers.ts";
import { ReplicationThrottle } from "./replication_throttle.ts";

/** How often it is looked whether the controller still takes this node for alive, in milliseconds. */
const SESSION_CHECK_MS = 500;

/** Each partition of a request asks for the session: it is looked at no more often, in milliseconds. */
const LOOK_MS = 10;

/** A follower counts as heard by the fetch before its last one; so many waits are no silence. */
const FETCHES_HEARD = 3;

/** For how long brokers that fetch from each other may be silent, in milliseconds. */
export function brokerSilenceMsMax(config: BrokerConfig): number {
  return Math.max(
    silenceMsMax(config.number("broker.session.timeout.ms")),
    FETCHES_HEARD * config.number("replica.fetch.wait.max.ms"),
  );
}

type OptionsOfParts = InSyncProposalsOptions & Omit<ReplicaFetchersOptions, "throttle">;

export interface ReplicationOptions extends OptionsOfParts {
  /** Whether the controller must still take this node for alive. */
  readonly isInSession: () => boolean;
}

export class Replication implements PartitionHost {
  readonly nodeId: number;
  private readonly proposals: InSyncProposals;
  private readonly scans: PartitionScans;
  private readonly fetchers: ReplicaFetchers;
  readonly comparison: LogComparison;
  /** Followers of what this node leads. */
  private readonly silence: Silence;
  /** What this node sends as a leader. */
  readonly leaderThrottle: ReplicationThrottle;
  isStopped = false;
  private timers: readonly Timer[] = [];
  private wasOutOfSession = false;
  isLongAway = false;
  private lookedMs = -Infinity;
  private isAway = false;

  /** @param partitions All that this node has a usable replica of. */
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

  isReplaced(brokerId: number, brokerEpoch: number): boolean {
    return brokerEpoch !== -1 && (this.image().brokers.get(brokerId)?.epoch ?? -1) > brokerEpoch;
  }

  propose(proposal: InSyncProposal): void {
    this.proposals.add(proposal);
  }

  /** Begins to look after followers that lag, and after the controller's view of this node. */
  start(): void {
    const { clock } = this.options;
    this.timers = [
      every(clock, this.lagMsMax() / 2, () => {
        this.scans.run("shrink ISRs", (partition) => partition.shrinkInSync());
      }),
      every(clock, SESSION_CHECK_MS, () => this.checkSession()),
    ];
  }

  /** Whether others may lead by now what this node leads. */
  get isOutOfSession(): boolean {
    const nowMs = this.nowMs();
    if (nowMs - this.lookedMs >= LOOK_MS) {
      this.lookedMs = nowMs;
      this.isAway = !this.options.isInSession();
    }
    return this.isAway;
  }

  private checkSession(): void {
    const { isOutOfSession, wasOutOfSession } = this;
    this.wasOutOfSession = isOutOfSession;
    // What was sent while this node was held up has been read by the second look.
    this.isLongAway = isOutOfSession && wasOutOfSession;
    if (!isOutOfSession && !wasOutOfSession) return;
    // Those that wait for other replicas are told, or go on.
    this.scans.run("session changed", (partition) => {
      if (partition.isLeader) partition.notify();
    });
  }

  /** Some brokers are fenced now, or not any more: nothing waits for those that cannot come into sync. */
  brokersChanged(): void {
    this.scans.run("brokers changed", (partition) => {
      if (partition.isLeader) partition.followersChanged();
    });
    this.comparison.hurry();
  }

  /** Follows a decision of the controller. */
  applyImage(partition: Partition, image: PartitionImage): void {
    partition.applyImage(image);
    this.fetchers.update(partition);
    this.comparison.update(partition);
  }

  /** The partition is not this node's any more. */
  forget(partition: Partition): void {
    partition.markRemoved();
    this.fetchers.forget(partition);
    this.comparison.forget(partition);
  }

  /** A follower asks for what it lacks. */
  followerAsks(brokerId: number): void {
    if (!this.isStopped && this.image().brokers.has(brokerId)) this.silence.heard(brokerId);
  }

  private brokerSilent(brokerId: number): boolean {
    this.options.logger.info("a follower is silent and does not answer", { broker: brokerId });
    this.scans.run(`follower ${brokerId} unresponsive`, (partition) => {
      // It may come back soon. Where writers would have to wait without it as well, they wait for it.
      const isNeeded = partition.inSyncCount <= partition.minInSync;
      if (!isNeeded || !partition.image?.isr.includes(brokerId)) partition.followerLost(brokerId);
    });
    return true;
  }

  /**
   * A follower has ended its connection. If nobody is there to answer either, its process is gone, and no
   * partition waits for it.
   */
  followerLeft(brokerId: number): void {
    if (this.isStopped) return;
    this.options.brokers.ask(brokerId, ApiVersions, {}).catch((error) => {
      if (error instanceof PeerGoneError && !this.isStopped) this.brokerLost(brokerId);
    });
  }

  private brokerLost(brokerId: number): void {
    this.options.logger.info("a follower is gone", { broker: brokerId });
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
