/**
 * A local replica of a partition: its log and its state from the controller.
 *
 * A leader serves only in the epoch assigned by the metadata log. The high watermark is the
 * smallest flushed end offset in the ISR, and does not advance while the ISR is smaller than
 * `min.insync.replicas` (KIP-966). If the ISR is on one machine, it passes a write with acks=all
 * only once every member has fsynced it (ADR 88).
 */
import type { MirrorTopic } from "../../config/mirror/model.ts";
import { invariant } from "../../lib/invariant.ts";
import { type TopicTraffic, UNREPORTED_TRAFFIC } from "../../metrics/topic_traffic.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { BatchView, NO_TIMESTAMP } from "../../protocol/records/batch.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { PreparedBatch } from "../../storage/log/log_appending.ts";
import type { AppendInfo } from "../../storage/log/log_environment.ts";
import type { ProducerFields, TransactionContext } from "../../storage/producer/producer_checks.ts";
import type { AppendOrigin } from "../../storage/log/record_validator.ts";
import type { VerificationGuard } from "../../storage/producer/transaction_verification.ts";
import { deleteRecordsBefore } from "./delete_records.ts";
import { HeldAcks } from "./held_acks.ts";
import { NO_LEADER, type PartitionImage } from "../image/metadata_image.ts";
import {
  type EpochEnd,
  epochEndOf,
  type Isolation,
  NO_LEADER_EPOCH,
  type PurgeNotice,
  type ReadInfo,
  readLog,
  type ReadOptions,
  requireReadable,
  upperOffsetOf,
} from "./partition_reading.ts";
import { type ImportedLog, ReadOnlyTopicError } from "./imported_log.ts";
import { acceptsMarker, requireWritableMirror, sourceEpochEnd } from "./mirror_guards.ts";
import type { PartitionTier } from "./partition_tier.ts";
import { Watchable, type Watcher } from "./partition_watchers.ts";
import type { Follower, FollowerFetch } from "../replication/follower.ts";
import { appendFetched, type FetchedData } from "../replication/follower_log.ts";
import type { IsrLog } from "../replication/isr_log.ts";
import { Leadership, type LeadershipHost, type Successor } from "../replication/leadership.ts";

export { NO_LEADER_EPOCH };

/** The acks value that waits for the full ISR. */
export const ACKS_ALL = -1;

/** The components that may replace a leader's log, from the object store or from a mirror's source. */
export type HoldOwner = "tiering" | "mirror";
const HOLD_BITS: Readonly<Record<HoldOwner, number>> = { tiering: 1, mirror: 2 };

/** Notified when a partition has new data to read or its state changes. */
export type PartitionWatcher = Watcher<Partition>;

/** The broker services that partitions depend on. */
export interface PartitionHost extends LeadershipHost {
  /** Whether the broker's session may have expired, so that its partitions may have failed over. */
  readonly isOutOfSession: boolean;
  /** Whether the node has stopped replicating and is about to close its logs. */
  readonly isStopped?: boolean;
  readonly isrLog?: IsrLog;
  /** Starts calling `tickWaits` periodically, until it returns false. */
  sampleWaits(partition: Partition): void;
  /** Called for each fetch that acknowledges records. */
  onFollowerProgress(brokerId: number): void;
  /** Whether the topic has replicas that are throttled while they are outside the ISR. */
  hasThrottledReplicas(topic: string): boolean;
  /** Whether the broker is known to survive a power failure of this machine. */
  isOnOtherMachine(brokerId: number): boolean;
  /** See `LogSyncer.syncInBackground`. */
  syncInBackground(log: PartitionLog): void;
}

export class Partition extends Watchable {
  private epoch = NO_LEADER_EPOCH;
  /** The log end offset when this broker became leader in the current epoch. */
  private epochStartOffset = 0;
  /**
   * Records before this offset are written to the page cache, and fsynced if the topic requires it.
   */
  private flushedOffset: number;
  /** The log end offset when the replica was opened. */
  readonly initialEndOffset: number;
  private state: PartitionImage | null = null;
  /** Set while a follower's log is being truncated. Nothing may be appended until it resolves. */
  truncation: Promise<void> | null = null;
  /** The leader's follower state, or null if this broker is not the leader or has no followers. */
  leadership: Leadership | null = null;
  readonly heldAcks = new HeldAcks();
  /** Whether the host is calling `tickWaits`. */
  private isSampled = false;
  /** The first epoch of this node's uninterrupted leadership; infinite if it is not the leader. */
  private leaderSinceEpoch = Infinity;
  /** Null unless the partition uses tiered storage. */
  tier: PartitionTier | null = null;
  /** Set in a read-only cluster. Only followers then read the local log, which has no records. */
  imported: ImportedLog | null = null;
  /** Null unless a mirror created the topic. */
  mirror: MirrorTopic | null = null;
  /** The `HOLD_BITS` of the current holds. */
  private holds = 0;
  /** Called when a leader's last hold ends, before its epoch starts. */
  onRelease: (() => void) | null = null;

  constructor(
    readonly topic: string,
    readonly topicId: string,
    readonly index: number,
    private currentLog: PartitionLog,
    private readonly host: PartitionHost,
    readonly traffic: TopicTraffic = UNREPORTED_TRAFFIC,
  ) {
    super();
    this.flushedOffset = currentLog.flushRecovered();
    this.initialEndOffset = currentLog.logEndOffset;
    currentLog.replica = this;
  }

  get log(): PartitionLog {
    return this.currentLog;
  }

  /** Switches to the log's complete copy in another log directory. */
  replaceLog(log: PartitionLog): void {
    log.isFollower = this.currentLog.isFollower;
    this.currentLog = log;
    log.replica = this;
    this.notify();
  }

  /** The latest partition state from the controller. */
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

  /** Unlike `isLeader`, this is false once the replica has been removed, for example with its topic. */
  get isStillLeader(): boolean {
    return this.hasLedSince(this.epoch);
  }

  get isrSize(): number {
    return this.state?.isr.length ?? 0;
  }

  /** The minimum ISR size for a write with acks=all. */
  get minIsr(): number {
    return Math.min(this.log.config.minInsyncReplicas, this.replicaCount);
  }

  /** As in Kafka, it excludes the replicas that a reassignment is adding. */
  get replicationFactor(): number {
    return this.replicaCount - (this.state?.addingReplicas.length ?? 0);
  }

  get replicaCount(): number {
    return this.state?.replicas.length ?? 1;
  }

  /** Whether the ISR is large enough for a write with acks=all. */
  get hasMinIsr(): boolean {
    return this.isrSize >= this.minIsr;
  }

  /**
   * Applies partition state from the controller. Updates arrive in metadata log order, except that
   * an AlterPartition response can overtake the log. Updates are ignored if the log is offline.
   */
  applyImage(image: PartitionImage): void {
    if (this.log.isOffline) return this.leadership?.dropProposal();
    if (image.partitionEpoch < (this.state?.partitionEpoch ?? -1)) return;
    if (image.leader === this.host.nodeId && !this.isHeld && !this.tryFinishTruncation()) {
      this.truncation!.then(() => this.applyImage(image));
      return;
    }
    const isNewEpoch = image.leaderEpoch > this.epoch;
    if (image.leader === this.host.nodeId) this.logIsrChange(image);
    // The only replica has fsynced its committed records before the restart.
    const wasSyncing = this.state === null ? image.replicas.length === 1 : this.syncsAcks;
    this.state = image;
    if (!wasSyncing && this.syncsAcks) this.syncEarlierRecords(isNewEpoch);
    invariant(image.leaderEpoch >= this.epoch, "the leader epoch never decreases");
    this.epoch = image.leaderEpoch;
    this.log.isFollower = !this.isLeader && image.replicas.length > 1;
    this.leaderSinceEpoch = this.isLeader ? Math.min(this.leaderSinceEpoch, this.epoch) : Infinity;
    if (image.replicas.length > 1) this.log.producerState.enableJournal();
    if (this.isLeader && isNewEpoch && !this.isHeld) this.startEpoch();
    if (!this.isLeader || image.replicas.length < 2) {
      this.leadership?.dropProposal();
      this.leadership = null;
    } else {
      const isNew = isNewEpoch || this.leadership === null;
      this.leadership ??= new Leadership(this.host, () => this.minIsr);
      this.leadership.apply(image, isNew ? this.epochStartOffset : null);
    }
    if (this.isLeader) this.heldAcks.onIsrChange(this.leadership);
    this.raiseHighWatermark();
    if (this.isWatermarkLagging) this.sampleWaits();
    this.notify();
  }

  private logIsrChange({ isr, replicas }: PartitionImage): void {
    const { host, log: { name }, state } = this;
    if (state === null || state.isr === isr || host.isStopped) return;
    for (const id of isr) if (!state.isr.includes(id)) host.isrLog?.add(name, id, null);
    for (const id of state.isr.filter((each) => !isr.includes(each))) {
      let why = this.leadership?.shrinkReason(id) ??
        "it hung or restarted, or its disk or log failed";
      if (!host.isEligibleForIsr(id, -1)) why = "it is fenced or shutting down";
      host.isrLog?.add(name, id, replicas.includes(id) ? why : "its replica was reassigned");
    }
  }

  private startEpoch(): void {
    this.flushedOffset = Math.min(this.flushedOffset, this.log.logEndOffset);
    this.epochStartOffset = this.log.logEndOffset;
    this.heldAcks.startEpoch(this.epochStartOffset);
    this.log.leaderEpochs.assign(this.epoch, this.epochStartOffset);
    // The retry of an inherited write is a duplicate, which is acknowledged once it is committed.
    if (this.isWatermarkLagging) this.commitDurably();
  }

  /** Whether this replica is in an ISR that one power failure could take down entirely. */
  private get syncsAcks(): boolean {
    const { state, host } = this;
    if (state === null || !this.log.config.syncsAcks) return false;
    for (const id of state.isr) if (host.isOnOtherMachine(id)) return false;
    return state.isr.includes(host.nodeId);
  }

  /** They were appended for an ISR with another machine, and some may await their acknowledgment. */
  private syncEarlierRecords(isNewEpoch: boolean): void {
    const { host, log } = this;
    if (log.highWatermark >= log.logEndOffset) return host.syncInBackground(log);
    log.requestSync();
    // A follower reports its position again in a new epoch, once it has fsynced too.
    if (isNewEpoch) this.leadership?.forgetPositionsAfter(log.highWatermark);
  }

  /** Makes the appended records survive one machine's power failure by the time they are committed. */
  commitDurably(): void {
    if (this.syncsAcks) this.log.requestSync();
  }

  /** Whether a follower must fsync the records that it fetches from `offset`. */
  requestsSyncFrom(replica: number, offset: number): boolean {
    return offset < this.log.syncRequestOffset && !this.host.isOnOtherMachine(replica);
  }

  /** The end of the records that this replica allows to be committed. */
  private get committableOffset(): number {
    const { log, flushedOffset } = this;
    return log.isSyncRequested ? Math.min(flushedOffset, log.syncedOffset) : flushedOffset;
  }

  /** Whether the partition serves nothing, because its log may be replaced. */
  get isHeld(): boolean {
    return this.holds !== 0;
  }

  isHeldBy(owner: HoldOwner): boolean {
    return (this.holds & HOLD_BITS[owner]) !== 0;
  }

  /** An owner has at most one hold, however often it calls this. */
  hold(owner: HoldOwner): void {
    if (!this.isHeld) this.notifySoon();
    this.holds |= HOLD_BITS[owner];
  }

  /** Ends the owner's hold. After the last one, a leader starts its epoch at the current log end. */
  release(owner: HoldOwner): void {
    if (!this.isHeldBy(owner)) return;
    this.holds &= ~HOLD_BITS[owner];
    if (this.isHeld || !this.isLeader) return;
    this.onRelease?.();
    this.startEpoch();
    this.leadership?.apply(this.state!, this.epochStartOffset);
    this.raiseHighWatermark();
    this.notify();
  }

  /** Whether this node has been the leader ever since `epoch`, so that its appends cannot have been truncated. */
  hasLedSince(epoch: number): boolean {
    return this.leaderSinceEpoch <= epoch;
  }

  /** Whether the record was written before this leader's epoch, or before it restarted. */
  isInherited(offset: number): boolean {
    return offset < this.epochStartOffset;
  }

  /** The replica has been removed from this node. */
  markRemoved(): void {
    this.leaderSinceEpoch = Infinity;
    this.leadership?.dropProposal();
  }

  /**
   * Finishes any truncation in progress so that a leader can append. Returns false if that fails.
   */
  private tryFinishTruncation(): boolean {
    try {
      if (this.truncation !== null) this.log.finishTruncation();
      return true;
    } catch {
      return false; // Out of file descriptors.
    }
  }

  /** Records that everything before `endOffset` has reached its required local durability. */
  onFlushed(endOffset: number): void {
    if (this.log.isOffline) return;
    const hasAdvanced = endOffset > this.flushedOffset;
    if (hasAdvanced) this.sampleWaits();
    // During a truncation, the log can end before the offset that was last flushed.
    if (hasAdvanced || this.truncation !== null) this.flushedOffset = endOffset;
    // A follower's fetcher also waits for a requested fsync, which follows the write.
    const mayBeAwaited = !this.isLeader && this.log.syncRequestOffset > 0;
    if (this.raiseHighWatermark() || hasAdvanced || mayBeAwaited) this.notify();
  }

  /** Whether all appended records have reached their required local durability. */
  get isFlushed(): boolean {
    const { localStartOffset, logEndOffset } = this.log;
    // A truncation can move an empty log beyond the flushed offset.
    return Math.max(this.committableOffset, localStartOffset) >= logEndOffset;
  }

  /**
   * Whether this leader has lost contact with the controller and all followers, or is deposed.
   * Leadership has probably moved, so clients should refresh their metadata.
   */
  get isIsolated(): boolean {
    if (this.leadership === null) return false;
    return this.isDeposed || (this.host.isOutOfSession && !this.leadership.hasFollowerContact);
  }

  /** Like `isIsolated`, but false while a pause of this node may explain the silence. */
  get isIsolationConfirmed(): boolean {
    return this.isDeposed || (this.host.isSessionLossConfirmed && this.isIsolated);
  }

  /** Whether this leader has learned of a later epoch that its metadata does not show yet. */
  get isDeposed(): boolean {
    return this.leadership !== null && this.leadership.successor !== null && this.log.isInUse;
  }

  /** Fails the waiting writes and rejects new ones, because the controller has elected a successor. */
  depose(successor: Successor): void {
    const isNews = successor.leaderEpoch > this.epoch && successor.leaderId !== this.host.nodeId;
    if (this.leadership === null || !isNews) return;
    this.leadership.successor = successor;
    this.notify();
  }

  /**
   * Throws NOT_LEADER_OR_FOLLOWER if the leader is isolated. Follower fetches skip this check so
   * that they can reconnect.
   */
  requireNotIsolated(): void {
    if (!this.isIsolated) return;
    const problem = this.isDeposed
      ? "is no longer the leader"
      : "cannot reach the controller or any follower";
    throw new KafkaError(
      "NOT_LEADER_OR_FOLLOWER",
      `Broker ${this.host.nodeId} ${problem} of ${this.log.name}`,
    );
  }

  /** Appends records fetched from the current leader. Returns true if the log grew. */
  appendFetched(data: FetchedData): boolean {
    const { log } = this;
    const { logEndOffset, highWatermark, logStartOffset } = log;
    this.traffic.recordReplicationBytesIn(appendFetched(log, data, this.epoch));
    if (log.highWatermark > highWatermark || log.logStartOffset > logStartOffset) this.notify();
    return log.logEndOffset > logEndOffset;
  }

  /** Runs `work`, which truncates the log, and blocks appends until it settles. */
  runTruncation(work: () => Promise<unknown>): Promise<void> {
    const truncation = work().then(() => {}).finally(() => {
      this.flushedOffset = Math.min(this.flushedOffset, this.log.logEndOffset);
      this.truncation = null;
      this.notify();
    });
    this.truncation = truncation.catch(() => {});
    // A truncation can remove a leader epoch without moving an offset.
    this.notifySoon();
    return truncation;
  }

  /** Without followers, the high watermark is the committable offset. */
  private raiseHighWatermark(): boolean {
    if (!this.isLeader || this.isHeld || this.isrSize < this.minIsr) return false;
    const { log, leadership, committableOffset } = this;
    const { logEndOffset } = log;
    const offset = leadership?.committedOffset(committableOffset, logEndOffset) ??
      committableOffset;
    invariant(offset <= logEndOffset, "a leader has the records it commits", offset, logEndOffset);
    return log.raiseHighWatermark(offset);
  }

  /**
   * Records a follower's fetch, which acknowledges everything before `fetch.offset`. Throws
   * NOT_LEADER_OR_FOLLOWER if this broker is not its leader or its broker epoch is stale (KIP-903).
   */
  followerFetched(replica: number, fetch: FollowerFetch): void {
    const { leadership, log } = this;
    const follower = leadership?.find(replica);
    if (!leadership || !follower || this.host.isStaleBrokerEpoch(replica, fetch.brokerEpoch)) {
      throw new KafkaError(
        "NOT_LEADER_OR_FOLLOWER",
        `Replica ${replica} is not recognized as a valid replica of ${log.name} in leader ` +
          `epoch ${this.epoch} (broker epoch ${fetch.brokerEpoch})`,
      );
    }
    // If another session skips this partition as idle, its next request must correct what a stale fetch reports.
    const { logStartOffset, hasSession } = follower;
    const hasProgressed = leadership.onFetch(follower, fetch, log.logEndOffset);
    if (hasProgressed) this.host.onFollowerProgress(replica);
    const expanded = leadership.expandedIsr(follower, log);
    if (expanded !== null) this.propose(expanded);
    // A follower outside the ISR that makes no progress stops limiting the high watermark.
    const isBehind = fetch.offset < log.logEndOffset;
    const isRaised = (hasProgressed || isBehind) && this.raiseHighWatermark();
    if (isRaised || hasSession || fetch.logStartOffset > logStartOffset) this.notify();
  }

  /** The leader's state of a follower; undefined if this node is not the leader. */
  follower(replica: number): Follower | undefined {
    return this.leadership?.find(replica);
  }

  private sampleWaits(): void {
    if (this.isSampled || this.leadership === null) return;
    this.isSampled = true;
    this.host.sampleWaits(this);
  }

  /** Counts a tick for the writes that wait for the flush or a follower. Returns false if there are none. */
  tickWaits(): boolean {
    const { leadership, log, host } = this;
    const isLeading = leadership !== null && log.isInUse && !this.isHeld && !this.isDeposed;
    // The controller must learn when a slow broker could keep up again, which a throttle would hide.
    const isWatched = host.demotedId !== null && !host.hasThrottledReplicas(this.topic);
    const watchedId = isWatched ? host.demotedId : null;
    this.isSampled = isLeading && leadership.tickWaits(this.committableOffset, log, watchedId);
    return this.isSampled;
  }

  /** See `Leadership.purgeLimit`. */
  get purgeLimit(): number {
    return this.leadership?.purgeLimit(this.log.purges.endOffset) ?? Infinity;
  }

  /** Returns a notice if a follower that fetches from `offset` may get records with gaps. */
  purgeNotice(replica: number, offset: number): PurgeNotice | undefined {
    const { purges: { endOffset, generation }, highWatermark, config } = this.log;
    // Without a notice, a follower must assume that the gaps of a compacted log are purges.
    if (offset >= Math.max(endOffset, config.compact ? highWatermark : 0)) return undefined;
    // Only committed records are purged, and the ISR and the ELR have all of them.
    const isEligible = this.state!.isr.includes(replica) || this.state!.elr.includes(replica);
    return isEligible && offset >= highWatermark ? undefined : { endOffset, epoch: generation };
  }

  /** The smallest log start offset of all live replicas. */
  get lowWatermark(): number {
    const { logStartOffset } = this.log;
    return this.leadership?.lowWatermark(logStartOffset) ?? logStartOffset;
  }

  /**
   * Returns the in-sync followers that can serve `offset`. Empty if this broker is not the leader.
   */
  followersCaughtUpTo(offset: number): readonly Follower[] {
    return this.leadership?.followersCaughtUpTo(offset) ?? [];
  }

  /**
   * Removes a slow follower without waiting for `replica.lag.time.max.ms`. Returns false if the ISR cannot
   * spare it, or another change is pending.
   */
  removeEarly(follower: Follower): boolean {
    const shrunk = this.leadership?.isrWithout(follower) ?? null;
    if (shrunk === null || !this.log.isInUse) return false;
    follower.isKeptOut = true;
    this.propose(shrunk);
    return true;
  }

  /** A follower's eligibility has changed: the high watermark may advance, and its next fetch must be evaluated. */
  followersChanged(): void {
    if (this.raiseHighWatermark() || this.leadership !== null) this.notify();
  }

  /** Proposes an ISR without the followers that have lagged for too long. */
  maybeShrinkIsr(): void {
    // No event marks the end of the wait for a follower that was about to join.
    if (this.leadership !== null && this.log.isInUse && this.raiseHighWatermark()) this.notify();
    const shrunk = this.leadership?.shrunkIsr(this.log.logEndOffset) ?? null;
    if (shrunk !== null && !this.log.isOffline) this.propose(shrunk);
  }

  private propose(isr: readonly number[]): void {
    const { topicId, index, leadership, state } = this;
    leadership!.propose(isr, { topicId, index, image: state! }, (accepted) => {
      // If the leader epoch has changed, wait for the metadata log to deliver the new state.
      if (accepted === null) this.followersChanged();
      else if (accepted.leaderEpoch === this.epoch) {
        this.applyImage({ ...this.state!, ...accepted });
      }
    });
  }

  /**
   * Checks that the log is online, that the client's leader epoch is current and, if `leaderOnly`,
   * that this broker is the leader. Throws KAFKA_STORAGE_ERROR, FENCED_LEADER_EPOCH,
   * UNKNOWN_LEADER_EPOCH or NOT_LEADER_OR_FOLLOWER.
   */
  requireServing(currentLeaderEpoch: number, leaderOnly: boolean): void {
    requireReadable(this.log, this.epoch, currentLeaderEpoch);
    if ((leaderOnly && !this.isStillLeader) || this.isHeld) {
      throw new KafkaError(
        "NOT_LEADER_OR_FOLLOWER",
        `Leader not local for partition ${this.log.name} on broker ${this.host.nodeId} in ` +
          `epoch ${this.epoch}`,
      );
    }
  }

  /**
   * Appends a batch as the leader. `transaction` is the context of a transactional batch. Throws
   * `KafkaError` with the Produce error code.
   */
  append(
    bytes: Uint8Array,
    origin: AppendOrigin,
    acks: number,
    transaction?: TransactionContext,
    prepared?: PreparedBatch,
  ): AppendInfo {
    this.traffic.recordProduceRequest();
    this.requireServing(NO_LEADER_EPOCH, true);
    // Transaction markers are accepted, because their coordinator would retry them forever.
    if (this.imported !== null && origin === "client") throw new ReadOnlyTopicError(this.topic);
    if (this.mirror !== null) {
      const { producerId } = new BatchView(bytes);
      if (origin === "client") requireWritableMirror(this.mirror, this.topic, producerId);
      else if (!acceptsMarker(this.mirror, this.log, producerId)) return this.skippedAppend();
    }
    if (origin === "client") this.tier?.requireWritable();
    if (this.host.isStopped) {
      throw new KafkaError("NOT_LEADER_OR_FOLLOWER", "The broker is shutting down");
    }
    // A coordinator makes this check itself, before it changes its state.
    if (origin === "client" || acks === ACKS_ALL) this.requireNotIsolated();
    if (acks === ACKS_ALL && !this.hasMinIsr) {
      throw new KafkaError(
        "NOT_ENOUGH_REPLICAS",
        `The size of the current ISR : ${this.isrSize} is insufficient to satisfy the ` +
          `min.isr requirement of ${this.minIsr} for partition ${this.log.name}, live ` +
          `replica(s) broker.id are : Set(${this.state!.isr.join(", ")})`,
      );
    }
    try {
      const info = this.log.appendAsLeader(bytes, this.epoch, origin, transaction, prepared);
      this.traffic.recordAppend(info.lastOffset - info.firstOffset + 1, bytes.length);
      const isAcksOne = origin === "client" && acks !== ACKS_ALL;
      if (!isAcksOne) this.commitDurably();
      this.onAppended(info.lastOffset + 1, isAcksOne);
      return info;
    } catch (error) {
      if (error instanceof KafkaError && error.code === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) {
        this.tier?.requireNoRetry(new BatchView(bytes));
      }
      throw error;
    }
  }

  private onAppended(endOffset: number, isAcksOne: boolean): void {
    const { leadership, host } = this;
    if (leadership === null) return;
    if (isAcksOne) this.heldAcks.onWrite(endOffset, leadership, host.nowMs());
    else leadership.waits.onAcksAllWrite(endOffset, host.nowMs());
    this.sampleWaits();
  }

  /** See `Leadership.offerMove`. */
  offerMove(isUnreachable = false): boolean {
    return this.leadership?.offerMove(this.log.highWatermark, isUnreachable) ?? false;
  }

  private skippedAppend(): AppendInfo {
    const { logStartOffset, logEndOffset } = this.log;
    const offsets = { firstOffset: logEndOffset, lastOffset: logEndOffset - 1, logStartOffset };
    return { ...offsets, logAppendTimeMs: NO_TIMESTAMP, duplicate: true };
  }

  /** See `PartitionLog.beginVerification`. Throws `KafkaError` if this broker is not the leader. */
  beginVerification(batch: ProducerFields, bumpsEpoch: boolean): VerificationGuard | null {
    this.requireServing(NO_LEADER_EPOCH, true);
    if (this.mirror !== null) requireWritableMirror(this.mirror, this.topic, batch.producerId);
    return this.log.beginVerification(batch, bumpsEpoch);
  }

  /**
   * Returns the error code of an acks=1 write that ends at `offset`, or null if it is still
   * pending.
   */
  localResult(offset: number): number | null {
    if (this.log.isOffline) return ErrorCode.KAFKA_STORAGE_ERROR;
    return this.flushedOffset >= offset ? ErrorCode.NONE : null;
  }

  /**
   * Returns the error code of an acks=all write that ends at `offset`, or null if it is still
   * pending.
   */
  replicationResult(offset: number): number | null {
    if (this.log.isOffline) return ErrorCode.KAFKA_STORAGE_ERROR;
    if (!this.isLeader) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (this.log.highWatermark < offset) {
      return this.isIsolationConfirmed ? ErrorCode.NOT_LEADER_OR_FOLLOWER : null;
    }
    return this.isrSize < this.minIsr ? ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND : ErrorCode.NONE;
  }

  /** Returns the exclusive upper bound for reads at this isolation level. */
  upperOffset(isolation: Isolation): number {
    if (this.imported !== null && isolation !== "logEnd") return this.imported.endOffset;
    return upperOffsetOf(this.log, isolation);
  }

  /** Reads from the log. Throws `KafkaError` with the Fetch error code. */
  read(options: ReadOptions): ReadInfo {
    this.requireServing(options.currentLeaderEpoch, options.leaderOnly);
    if (this.imported !== null && options.isolation !== "logEnd") {
      return this.imported.read(options);
    }
    const end = sourceEpochEnd(this.mirror, this.index, options.lastFetchedEpoch);
    return readLog(this.log, options, this.tier, options.isolation === "logEnd" ? null : end);
  }

  /** Like `epochEnd`, for a consumer, whose epoch may be that of another cluster. */
  consumerEpochEnd(epoch: number): EpochEnd {
    return sourceEpochEnd(this.mirror, this.index, epoch) ??
      (this.imported ?? this).epochEnd(epoch);
  }

  /**
   * Returns the end offset of a leader epoch (`endOffsetForEpoch`). Both fields are -1 if it is
   * unknown.
   */
  epochEnd(epoch: number): EpochEnd {
    return epochEndOf(this.log, epoch);
  }

  /** The latest leader epoch, or -1, and the log end offset. */
  get logEnd(): EpochEnd {
    return { epoch: this.log.leaderEpochs.latestEpoch, endOffset: this.log.logEndOffset };
  }

  /**
   * True after an election until the high watermark reaches the epoch's start offset. Until then it
   * may appear to have moved backward and must not be reported to clients.
   */
  get isWatermarkLagging(): boolean {
    return this.epochStartOffset > this.log.highWatermark;
  }

  /**
   * Advances the log start offset to `offset` (-1 for the high watermark) and returns the new start
   * offset. Throws `KafkaError` with the DeleteRecords error code.
   */
  deleteRecords(offset: number): number {
    this.requireServing(NO_LEADER_EPOCH, true);
    if (this.imported !== null) throw new ReadOnlyTopicError(this.topic);
    if (this.mirror !== null) requireWritableMirror(this.mirror, this.topic);
    const logStartOffset = deleteRecordsBefore(offset, this.log);
    this.notify();
    return logStartOffset;
  }
}
