/**
 * One partition that this node has a replica of: its log, and what the controller decided about it.
 *
 * A leader serves in the epoch that the metadata log gave it and in no other. The high watermark is
 * the smallest end offset of the in-sync set; it follows what is on file, and does not advance while
 * that set is smaller than `min.insync.replicas` asks for (KIP-966).
 */
import { type TopicTraffic, UNCOUNTED } from "../../metrics/topic_traffic.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { AppendInfo } from "../../storage/log/log_environment.ts";
import type { ProducedBy, TransactionContext } from "../../storage/producer/producer_checks.ts";
import type { AppendOrigin } from "../../storage/log/record_validator.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";
import { deleteRecordsBefore } from "./delete_records.ts";
import { NO_LEADER, type PartitionImage } from "../image/metadata_image.ts";
import {
  type EpochEnd,
  epochEndOf,
  type Isolation,
  NO_LEADER_EPOCH,
  type ReadInfo,
  readLog,
  type ReadOptions,
  requireReadable,
  upperOffsetOf,
} from "./partition_reading.ts";
import { Watchable, type Watcher } from "./partition_watchers.ts";
import type { Follower, FollowerFetch } from "../replication/follower.ts";
import { appendFetched, type FetchedData } from "../replication/follower_log.ts";
import { Leadership, type LeadershipHost } from "../replication/leadership.ts";

export { NO_LEADER_EPOCH };

/** acks that wait for the whole in-sync set. */
export const ACKS_ALL = -1;

/** Told whenever readers may find more, or no longer anything, in a partition. */
export type PartitionWatcher = Watcher<Partition>;

/** What partitions ask of their node. */
export interface PartitionHost extends LeadershipHost {
  /** Whether the controller may take this node for gone, and have others lead. */
  readonly isOutOfSession: boolean;
  /** Whether the node has stopped replicating and is about to close its logs. */
  readonly isStopped?: boolean;
}

export class Partition extends Watchable {
  private epoch = NO_LEADER_EPOCH;
  /** Where the log ended when this node began to lead in the present epoch. */
  private epochStartOffset = 0;
  /** Everything before it is on file, and on the device where the topic asks for that. */
  private flushedOffset: number;
  private state: PartitionImage | null = null;
  /** Set while a follower's log is being cut: nothing may be appended until this fulfils. */
  cut: Promise<void> | null = null;
  /** What a leader keeps of its followers; null where there are none. */
  private leadership: Leadership | null = null;
  /** The first epoch of this node's uninterrupted leadership; infinite if it is not the leader. */
  private leaderSinceEpoch = Infinity;

  constructor(
    readonly topic: string,
    readonly topicId: string,
    readonly index: number,
    private currentLog: PartitionLog,
    private readonly host: PartitionHost,
    readonly traffic: TopicTraffic = UNCOUNTED,
  ) {
    super();
    this.flushedOffset = currentLog.logEndOffset;
    currentLog.onRetention = () => this.notify();
  }

  get log(): PartitionLog {
    return this.currentLog;
  }

  /** The log lies in another directory now: this one has all that the old one had. */
  replaceLog(log: PartitionLog): void {
    this.currentLog = log;
    log.onRetention = () => this.notify();
    this.notify();
  }

  /** What the controller decided last. */
  get image(): PartitionImage | null {
    return this.state;
  }

  get leaderEpoch(): number {
    return this.epoch;
  }

  get leaderId(): number {
    return this.state?.leader ?? NO_LEADER;
  }

  get isLeader(): boolean {
    return this.leaderId === this.host.nodeId;
  }

  get inSyncCount(): number {
    return this.state?.isr.length ?? 0;
  }

  /** Replicas that must be in sync for a write with acks=all. */
  get minInSync(): number {
    return Math.min(this.log.config.minInsyncReplicas, this.state?.replicas.length ?? 1);
  }

  /** Whether enough replicas are in sync for a write with acks=all. */
  get takesAcksAll(): boolean {
    return this.inSyncCount >= this.minInSync;
  }

  /**
   * Takes over the controller's decision. Decisions come in the order of the metadata log, but for one that
   * this node has asked for: it may know that before the log tells it. A log that is offline stays what it
   * was: nothing is done with it any more.
   */
  applyImage(image: PartitionImage): void {
    if (this.log.isOffline) return this.leadership?.dropProposal();
    if (image.partitionEpoch < (this.state?.partitionEpoch ?? -1)) return;
    if (image.leader === this.host.nodeId && !this.isWhole()) {
      this.cut!.then(() => this.applyImage(image));
      return;
    }
    const isNewEpoch = image.leaderEpoch > this.epoch;
    this.state = image;
    this.epoch = image.leaderEpoch;
    this.leaderSinceEpoch = this.isLeader ? Math.min(this.leaderSinceEpoch, this.epoch) : Infinity;
    if (image.replicas.length > 1) this.log.producerState.keepJournal();
    if (this.isLeader && isNewEpoch) {
      this.flushedOffset = Math.min(this.flushedOffset, this.log.logEndOffset);
      this.epochStartOffset = this.log.logEndOffset;
      this.log.leaderEpochs.assign(image.leaderEpoch, this.epochStartOffset);
    }
    if (!this.isLeader || image.replicas.length < 2) {
      this.leadership?.dropProposal();
      this.leadership = null;
    } else {
      const isNew = isNewEpoch || this.leadership === null;
      this.leadership ??= new Leadership(this.host);
      this.leadership.apply(image, isNew ? this.epochStartOffset : null);
    }
    this.raiseHighWatermark();
    this.notify();
  }

  /** Whether this node has been the leader ever since `epoch`, so that its appends cannot have been truncated. */
  hasLedSince(epoch: number): boolean {
    return this.leaderSinceEpoch <= epoch;
  }

  /** The replica has been removed from this node. */
  markRemoved(): void {
    this.leaderSinceEpoch = Infinity;
    this.leadership?.dropProposal();
  }

  /** Whether the log is not being cut, or could be at once: a leader appends to it. */
  private isWhole(): boolean {
    try {
      if (this.cut !== null) this.log.finishTruncation();
      return true;
    } catch {
      return false; // Descriptors are short.
    }
  }

  /** What was appended before `endOffset` is as safe as this node makes it. */
  flushed(endOffset: number): void {
    if (this.log.isOffline) return;
    const isMore = endOffset > this.flushedOffset;
    if (isMore) this.flushedOffset = endOffset;
    if (this.raiseHighWatermark() || isMore) this.notify();
  }

  /** Whether all that was appended is as safe as this node makes it. */
  get isFlushed(): boolean {
    return this.flushedOffset >= this.log.logEndOffset;
  }

  /**
   * Whether this leader hears neither the controller nor any follower: others lead by now, as far as it can know,
   * and clients are to look for them.
   */
  get isCutOff(): boolean {
    return this.leadership !== null && this.host.isOutOfSession && !this.leadership.isHeard;
  }

  /** Throws NOT_LEADER_OR_FOLLOWER where the leader is cut off. Followers may come back nevertheless. */
  requireInTouch(): void {
    if (!this.isCutOff) return;
    throw new KafkaError(
      "NOT_LEADER_OR_FOLLOWER",
      `Node ${this.host.nodeId} reaches neither the controller nor a follower of ${this.log.name}`,
    );
  }

  /** Appends what the leader of the present epoch has sent. Returns whether the log has grown. */
  appendFetched(data: FetchedData): boolean {
    const { log } = this;
    const { logEndOffset, highWatermark, logStartOffset } = log;
    this.traffic.replicated(appendFetched(log, data, this.epoch));
    if (log.highWatermark > highWatermark || log.logStartOffset > logStartOffset) this.notify();
    return log.logEndOffset > logEndOffset;
  }

  /** Has `work` cut the log. Settles as that does. */
  cutBy(work: () => Promise<unknown>): Promise<void> {
    const cut = work().then(() => {}).finally(() => {
      this.flushedOffset = Math.min(this.flushedOffset, this.log.logEndOffset);
      this.cut = null;
      this.notify();
    });
    this.cut = cut.catch(() => {});
    return cut;
  }

  /** Without others, what this node has on file is what all have. */
  private raiseHighWatermark(): boolean {
    if (!this.isLeader || this.inSyncCount < this.minInSync) return false;
    const { log, leadership, flushedOffset } = this;
    return log.raiseHighWatermark(
      leadership?.committedOffset(flushedOffset, log.logEndOffset) ?? flushedOffset,
    );
  }

  /**
   * A follower that has everything before `fetch.offset` fetches on. Throws NOT_LEADER_OR_FOLLOWER where
   * this node does not lead it, or it has registered anew since (KIP-903).
   */
  followerFetched(replica: number, fetch: FollowerFetch): void {
    const { leadership, log } = this;
    const follower = leadership?.find(replica);
    if (!leadership || !follower || this.host.isReplaced(replica, fetch.brokerEpoch)) {
      throw new KafkaError(
        "NOT_LEADER_OR_FOLLOWER",
        `Broker ${replica} of epoch ${fetch.brokerEpoch} does not follow node ${this.host.nodeId}`,
      );
    }
    // If another session skips this partition as idle, its next request must correct what a stale fetch reports.
    const { logStartOffset, hasSession } = follower;
    const isNews = leadership.fetched(follower, fetch, log.logEndOffset);
    const expanded = leadership.expandedBy(follower, log.highWatermark);
    if (expanded !== null) this.propose(expanded);
    const isRaised = isNews && this.raiseHighWatermark();
    if (isRaised || hasSession || fetch.logStartOffset > logStartOffset) this.notify();
  }

  /** The leader's state of a follower; undefined if this node is not the leader. */
  follower(replica: number): Follower | undefined {
    return this.leadership?.find(replica);
  }

  /** Where the last replica begins whose broker lives. */
  get lowWatermark(): number {
    const { logStartOffset } = this.log;
    return this.leadership?.lowWatermark(logStartOffset) ?? logStartOffset;
  }

  /** The followers in sync that have an offset; none where this node does not lead. */
  followersWith(offset: number): readonly Follower[] {
    return this.leadership?.with(offset) ?? [];
  }

  /** The process of a follower is gone: it leaves the in-sync set without the time it had to catch up. */
  followerLost(replica: number): void {
    this.follower(replica)?.lost();
    this.shrinkInSync();
    this.followersChanged();
  }

  /** A follower's eligibility has changed: the high watermark may advance, and its next fetch must be evaluated. */
  followersChanged(): void {
    if (this.raiseHighWatermark() || this.leadership !== null) this.notify();
  }

  /** Asks for an in-sync set without those that have lagged too long. */
  shrinkInSync(): void {
    const shrunk = this.leadership?.shrunk(this.log.logEndOffset) ?? null;
    if (shrunk !== null && !this.log.isOffline) this.propose(shrunk);
  }

  private propose(isr: readonly number[]): void {
    const { topicId, index, leadership, state } = this;
    leadership!.propose(isr, { topicId, index, image: state! }, (set) => {
      // In another epoch the metadata log has the word.
      if (set === null) this.followersChanged();
      else if (set.leaderEpoch === this.epoch) this.applyImage({ ...this.state!, ...set });
    });
  }

  /**
   * Checks that the log can be used, the epoch that a client believes in, and that this node leads.
   * Throws KAFKA_STORAGE_ERROR, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER.
   */
  requireServing(currentLeaderEpoch: number, leaderOnly: boolean): void {
    requireReadable(this.log, this.epoch, currentLeaderEpoch);
    if (leaderOnly && !this.isLeader) {
      throw new KafkaError(
        "NOT_LEADER_OR_FOLLOWER",
        `Node ${this.host.nodeId} does not lead ${this.log.name} in epoch ${this.epoch}`,
      );
    }
  }

  /**
   * Appends a batch as the leader; `transaction` says how a transactional one comes to be written.
   * Throws `KafkaError` as Produce answers it.
   */
  append(
    bytes: Uint8Array,
    origin: AppendOrigin,
    acks: number,
    transaction?: TransactionContext,
  ): AppendInfo {
    this.traffic.producing();
    this.requireServing(NO_LEADER_EPOCH, true);
    if (this.host.isStopped) throw new KafkaError("NOT_LEADER_OR_FOLLOWER", "The node has stopped");
    // A coordinator has asked before it changed its state.
    if (origin === "client" || acks === ACKS_ALL) this.requireInTouch();
    if (acks === ACKS_ALL && !this.takesAcksAll) {
      throw new KafkaError(
        "NOT_ENOUGH_REPLICAS",
        `${this.inSyncCount} replicas of ${this.log.name} are in sync, ${this.minInSync} needed`,
      );
    }
    const info = this.log.appendAsLeader(bytes, this.epoch, origin, transaction);
    this.traffic.appended(info.lastOffset - info.firstOffset + 1, bytes.length);
    return info;
  }

  /** See `PartitionLog.beginVerification`. Throws `KafkaError` where this node does not lead. */
  beginVerification(batch: ProducedBy, bumpsEpoch: boolean): VerificationGuard | null {
    this.requireServing(NO_LEADER_EPOCH, true);
    return this.log.beginVerification(batch, bumpsEpoch);
  }

  /** What became of an acks=1 write up to `offset`: done (NONE), failed, or null: not yet. */
  localResult(offset: number): number | null {
    if (this.log.isOffline) return ErrorCode.KAFKA_STORAGE_ERROR;
    return this.flushedOffset >= offset ? ErrorCode.NONE : null;
  }

  /** What became of an acks=all write up to `offset`: done (NONE), failed, or null: not yet. */
  replicationResult(offset: number): number | null {
    if (this.log.isOffline) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (!this.isLeader) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (this.log.highWatermark < offset) {
      return this.host.isLongAway && this.isCutOff ? ErrorCode.NOT_LEADER_OR_FOLLOWER : null;
    }
    return this.inSyncCount < this.minInSync
      ? ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
      : ErrorCode.NONE;
  }

  /** The offset that a reader may read up to. */
  upperOffset(isolation: Isolation): number {
    return upperOffsetOf(this.log, isolation);
  }

  /** Reads from the log. Throws `KafkaError` as Fetch answers it. */
  read(options: ReadOptions): ReadInfo {
    this.requireServing(options.currentLeaderEpoch, options.leaderOnly);
    return readLog(this.log, options);
  }

  /** Where an epoch ends here; both -1 where nothing is known of it (`endOffsetForEpoch`). */
  epochEnd(epoch: number): EpochEnd {
    return epochEndOf(this.log, epoch);
  }

  /** The epoch of the last record, or -1, and the offset after it. */
  get logEnd(): EpochEnd {
    return { epoch: this.log.leaderEpochs.latestEpoch, endOffset: this.log.logEndOffset };
  }

  /** After an election the high watermark may lag: clients are not told of what is before it. */
  get isWatermarkLagging(): boolean {
    return this.epochStartOffset > this.log.highWatermark;
  }

  /**
   * Lets the log begin at `offset` (-1: at the high watermark). Returns where it begins now.
   * Throws `KafkaError` as DeleteRecords answers it.
   */
  deleteRecords(offset: number): number {
    this.requireServing(NO_LEADER_EPOCH, true);
    const logStartOffset = deleteRecordsBefore(offset, this.log);
    this.notify();
    return logStartOffset;
  }
}
