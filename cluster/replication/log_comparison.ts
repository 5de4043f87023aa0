/**
 * Finds a leader for a partition whose ISR and ELR are empty (the unclean recovery of KIP-966, ADR 11).
 * The candidates had all committed records before they stopped, but may have lost some. Each requests
 * the log ends of all other replicas. The candidate with the longest log nominates itself, or a replica
 * that has all of its records and more. In an unclean election, the longest log that responds wins.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode, errorName } from "../../protocol/errors.ts";
import { OffsetForLeaderEpoch } from "../../protocol/messages/23_offset_for_leader_epoch.ts";
import {
  isActive,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  recoveryCandidates,
} from "../image/metadata_image.ts";
import type { EpochEnd } from "../replicas/partition_reading.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { baseFailureTimeoutMs } from "../failure_detector.ts";
import { isUncleanElectionPending } from "../partition_change.ts";
import { Backoff } from "./backoff.ts";
import type { IsrMember, IsrProposal } from "./isr.ts";
import { compareByRecency, contains, isLongest } from "./log_ends.ts";
import { epochAt } from "../../storage/log/leader_epoch_cache.ts";

/** The maximum number of partitions in one request. */
const PARTITIONS_MAX = 2000;

const MISSING_REPLICA_WARNING =
  "partitions are leaderless until a broker that may have more of their records responds; " +
  "start that broker, or run an unclean election to continue without it";

const CORRUPT_LOG_WARNING =
  "partition is leaderless because the local log is corrupt and no other replica has all of " +
  "its readable records; repair the log, or run an unclean election";

export interface LogComparisonOptions {
  readonly nodeId: number;
  readonly brokerEpoch: () => number;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly brokers: Pick<PeerConnections, "request">;
  readonly propose: (proposal: IsrProposal) => void;
  readonly image: () => MetadataImage;
}

/** This broker's replica of a partition. */
export interface ComparedReplica {
  readonly topic: string;
  readonly topicId: string;
  readonly index: number;
  readonly image: PartitionImage | null;
  readonly logEnd: EpochEnd;
  /** Null if the log is corrupt. Such a replica can only nominate another one. */
  readonly log: Pick<PartitionLog, "isOffline" | "leaderEpochs"> | null;
}

/** Another replica's reported log end. It is valid while that broker keeps its epoch. */
interface PeerLog extends IsrMember {
  readonly end: EpochEnd;
  /** Whether it has every record of this broker's log. */
  readonly containsLocal: boolean;
}

/** The comparison for one state of a partition. */
interface Comparison {
  readonly replica: ComparedReplica;
  readonly image: PartitionImage;
  readonly local: EpochEnd;
  /** Like `local`, but with the epoch of the last record: a leader may have written none. */
  readonly lastRecord: EpochEnd;
  readonly startMs: number;
  readonly peers: Map<number, PeerLog>;
}

interface ExpectedEnd {
  readonly endOffset: number;
  readonly onLeader?: () => void;
}

const nameOf = ({ topic, index }: ComparedReplica) => `${topic}-${index}`;

export class LogComparison {
  private readonly waiting = new Map<ComparedReplica, Comparison>();
  /** The offsets that local logs had reached before they lost records. */
  private readonly expectedEnds = new WeakMap<ComparedReplica, ExpectedEnd>();
  /** Each broker is polled separately, so that an unresponsive one delays only its own partitions. */
  private readonly polling = new Set<number>();
  private readonly backoff: Backoff;
  private readonly missing: RateLimitedWarning;
  private readonly uncovered: RateLimitedWarning;

  constructor(private readonly options: LogComparisonOptions) {
    const { clock, config, logger } = options;
    const backoffMsMax = () => config.number("replica.fetch.backoff.ms");
    this.backoff = new Backoff(clock, backoffMsMax, () => this.compare());
    this.missing = new RateLimitedWarning(MISSING_REPLICA_WARNING, logger, clock);
    this.uncovered = new RateLimitedWarning(CORRUPT_LOG_WARNING, logger, clock);
  }

  /**
   * Prevents nominating a log that ends before `endOffset` until all replicas have responded. Once
   * the partition has a leader, lifts the restriction and calls `onLeader`.
   */
  expectEnd(replica: ComparedReplica, endOffset: number, onLeader?: () => void): void {
    this.expectedEnds.set(replica, { endOffset, onLeader });
  }

  /** Handles a change of the partition's metadata. */
  update(replica: ComparedReplica): void {
    const { image } = replica;
    if (image === null || !recoveryCandidates(image).includes(this.options.nodeId)) {
      if (image !== null && image.leader !== NO_LEADER) {
        this.expectedEnds.get(replica)?.onLeader?.();
        this.expectedEnds.delete(replica);
      }
      return this.remove(replica);
    }
    const startMs = this.options.clock.monotonic();
    const { logEnd: local, logEnd: { endOffset }, log } = replica;
    const epoch = log === null ? local.epoch : epochAt(log.leaderEpochs.all, endOffset - 1);
    this.waiting.set(replica, {
      replica,
      image,
      local,
      lastRecord: { epoch, endOffset },
      startMs,
      peers: new Map(),
    });
    this.resetBackoff();
  }

  remove(replica: ComparedReplica): void {
    this.waiting.delete(replica);
  }

  /** Resets the backoff, because something has changed that a response may depend on. */
  resetBackoff(): void {
    if (this.waiting.size === 0) return;
    this.backoff.stop();
    this.backoff.succeed();
    this.backoff.fail();
  }

  /** Repeats until each partition has a leader: a log can shrink with another power failure. */
  private compare(): void {
    const brokers = new Set<number>();
    for (const { replica, image } of this.waiting.values()) {
      if (replica.log?.isOffline) this.remove(replica);
      else for (const brokerId of image.replicas) brokers.add(brokerId);
    }
    brokers.delete(this.options.nodeId);
    for (const brokerId of brokers) void this.poll(brokerId);
    this.nominate(this.waiting.values());
    if (this.waiting.size > 0) this.backoff.fail();
  }

  private async poll(brokerId: number): Promise<void> {
    if (this.polling.has(brokerId)) return;
    this.polling.add(brokerId);
    const all = [...this.waiting.values().filter(({ image }) => image.replicas.includes(brokerId))];
    try {
      for (let from = 0; from < all.length; from += PARTITIONS_MAX) {
        const comparisons = all.slice(from, from + PARTITIONS_MAX);
        await this.fetchPeerLogs(brokerId, comparisons);
        this.nominate(comparisons);
      }
    } catch (error) {
      // A broker that has stopped since it responded cannot be elected.
      for (const { peers } of all) peers.delete(brokerId);
      this.warnMissing(brokerId, nameOf(all[0].replica), String(error));
    } finally {
      this.polling.delete(brokerId);
    }
  }

  private async fetchPeerLogs(brokerId: number, comparisons: readonly Comparison[]): Promise<void> {
    const brokerEpoch = this.brokerEpochOf(brokerId);
    const ends = await this.request(brokerId, comparisons, ({ image }) => image.leaderEpoch);
    // A log with a later epoch may have diverged before this one's end.
    const withLaterEpoch = comparisons.filter((each) =>
      each.lastRecord.epoch >= 0 && (ends.get(each)?.epoch ?? -1) > each.lastRecord.epoch
    );
    const epochEnds = await this.request(
      brokerId,
      withLaterEpoch,
      ({ lastRecord }) => lastRecord.epoch,
    );
    const laterEpochSet = new Set(withLaterEpoch);
    for (const [each, end] of ends) {
      const epochEnd = laterEpochSet.has(each) ? epochEnds.get(each) : end;
      if (epochEnd === undefined) continue;
      const containsLocal = contains(epochEnd, each.lastRecord);
      each.peers.set(brokerId, { brokerId, brokerEpoch, end, containsLocal });
    }
  }

  /**
   * Requests the end offsets of the given epochs from another broker. The current leader epoch
   * selects the log end offset.
   */
  private async request(
    brokerId: number,
    comparisons: readonly Comparison[],
    epochOf: (comparison: Comparison) => number,
  ): Promise<Map<Comparison, EpochEnd>> {
    const ends = new Map<Comparison, EpochEnd>();
    if (comparisons.length === 0) return ends;
    const { brokers, nodeId: replicaId } = this.options;
    const byName = new Map(comparisons.map((each) => [nameOf(each.replica), each]));
    const byTopic = Map.groupBy(comparisons, ({ replica }) => replica.topic);
    const topics = Array.from(byTopic, ([topic, topicComparisons]) => ({
      topic,
      partitions: topicComparisons.map((each) => ({
        partition: each.replica.index,
        currentLeaderEpoch: each.image.leaderEpoch,
        leaderEpoch: epochOf(each),
      })),
    }));
    const response = await brokers.request(brokerId, OffsetForLeaderEpoch, { replicaId, topics });
    for (const { topic, partitions } of response.topics) {
      for (const { partition, errorCode, leaderEpoch: epoch, endOffset } of partitions) {
        const name = `${topic}-${partition}`;
        const comparison = byName.get(name);
        if (comparison === undefined) continue;
        if (errorCode === ErrorCode.NONE) ends.set(comparison, { epoch, endOffset });
        else this.warnMissing(brokerId, name, errorName(errorCode));
      }
    }
    return ends;
  }

  private brokerEpochOf(brokerId: number): number {
    return this.options.image().brokers.get(brokerId)?.epoch ?? -1;
  }

  private warnMissing(broker: number, log: string, error: string): void {
    if (!this.backoff.isAtMax || this.waiting.size === 0) return; // Brokers start at different times.
    this.missing.log({ broker, log, error });
  }

  private nominate(comparisons: Iterable<Comparison>): void {
    for (const comparison of comparisons) {
      const { replica, image } = comparison;
      const isOpen = () => this.waiting.get(replica) === comparison;
      const nominee = isOpen() ? this.nominee(comparison) : null;
      if (nominee === null) continue;
      this.options.propose({
        topicId: replica.topicId,
        partition: replica.index,
        leaderEpoch: image.leaderEpoch,
        partitionEpoch: image.partitionEpoch,
        isr: [{ brokerId: nominee.brokerId, brokerEpoch: nominee.brokerEpoch }],
        get isOpen() {
          return isOpen();
        },
        // The metadata log delivers the result, and the comparison repeats until then.
        committed() {},
        rejected() {},
      });
    }
  }

  /** Null if responses are missing, or if another candidate has a longer log and nominates. */
  private nominee(comparison: Comparison): IsrMember | null {
    const { nodeId, brokerEpoch } = this.options;
    const { replica, image, local } = comparison;
    const peers = [...comparison.peers.values()]
      .filter((peer) => peer.brokerEpoch === this.brokerEpochOf(peer.brokerId));
    if (isUncleanElectionPending(image)) return this.uncleanNominee(comparison, peers);
    const candidates = recoveryCandidates(image);
    const otherCandidates = peers.filter(({ brokerId }) => candidates.includes(brokerId));
    if (otherCandidates.length < candidates.length - 1) return null;
    if (!isLongest(local, otherCandidates.map(({ end }) => end))) return null;
    const isCorrupt = replica.log === null;
    const [better] = peers
      .filter(({ containsLocal, end }) =>
        containsLocal && (isCorrupt || end.endOffset > local.endOffset)
      )
      .sort((a, b) => compareByRecency(a.end, b.end));
    const unresponsive = image.replicas
      .filter((id) => id !== nodeId && !peers.some(({ brokerId }) => brokerId === id));
    if (this.mustWaitFor(unresponsive, comparison, better?.end ?? local)) return null;
    if (better !== undefined) return better;
    if (!isCorrupt) return { brokerId: nodeId, brokerEpoch: brokerEpoch() };
    this.uncovered.log({ log: nameOf(replica) });
    return null;
  }

  /** Waits a session timeout for running candidates, and briefly for fenced ones, which may be starting. */
  private uncleanNominee(
    { replica, image, local, startMs }: Comparison,
    peers: readonly PeerLog[],
  ): IsrMember | null {
    if (replica.log === null) return null;
    const { nodeId, brokerEpoch, clock, config } = this.options;
    const isRunning = (brokerId: number) => isActive(this.options.image(), brokerId);
    const self = { brokerId: nodeId, brokerEpoch: brokerEpoch(), end: local, containsLocal: true };
    const logs = [self, ...peers].filter(({ brokerId }) => isRunning(brokerId));
    const sessionMs = config.number("broker.session.timeout.ms");
    const isAwaited = (id: number) =>
      !logs.some(({ brokerId }) => brokerId === id) &&
      clock.monotonic() - startMs < (isRunning(id) ? sessionMs : baseFailureTimeoutMs(sessionMs));
    if (!isRunning(nodeId) || recoveryCandidates(image).some(isAwaited)) return null;
    const candidates = logs.filter(({ brokerId }) => recoveryCandidates(image).includes(brokerId));
    if (!isLongest(local, candidates.map(({ end }) => end))) return null;
    return logs.filter(({ containsLocal, end }) => containsLocal && end.endOffset > local.endOffset)
      .sort((a, b) => compareByRecency(a.end, b.end))[0] ?? self;
  }

  /** Whether to wait for replicas that are not candidates and have not responded. */
  private mustWaitFor(
    unresponsive: readonly number[],
    comparison: Comparison,
    best: EpochEnd,
  ): boolean {
    if (unresponsive.length === 0) return false;
    const { clock, config, image } = this.options;
    if (best.endOffset < (this.expectedEnds.get(comparison.replica)?.endOffset ?? 0)) return true;
    const waitedMs = clock.monotonic() - comparison.startMs;
    if (waitedMs >= config.number("broker.session.timeout.ms")) return false;
    // Several candidates cover each other's losses, so only a single one waits for stopped brokers.
    return recoveryCandidates(comparison.image).length === 1 ||
      unresponsive.some((brokerId) => isActive(image(), brokerId));
  }

  stop(): void {
    this.waiting.clear();
    this.backoff.stop();
  }
}
