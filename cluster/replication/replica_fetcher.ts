/**
 * Fetches all partitions that this broker follows from one leader, using one fetch session
 * (`AbstractFetcherThread` in Kafka).
 *
 * Each request reports the flushed log end offsets, which the leader uses to advance the high
 * watermark. If partitions are added while the leader is delaying a fetch, a second request is sent
 * immediately, which makes the leader complete the first.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { type Clock, expiryTime, type Timer } from "../../lib/async/clock.ts";
import { ChurnSet } from "../../lib/collections/churn_map.ts";
import { messageOf } from "../../lib/error_message.ts";
import { invariant, InvariantError } from "../../lib/invariant.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { forEachInSteps, type Steps } from "../../lib/async/steps.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import { ResponseBuffer } from "../../peers/response_buffer.ts";
import { hasMovableMark } from "../../protocol/data/movable_mark.ts";
import { ErrorCode, type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import { isInternalTopic } from "../../storage/topic_partition.ts";
import type { DirectoryWriteback } from "../../storage/writeback/directory_writeback.ts";
import type { Partition, PartitionWatcher } from "../replicas/partition.ts";
import { FetchDelay } from "../slow_broker/fetch_delay.ts";
import { RecentPartitions } from "../slow_broker/recent_partitions.ts";
import { Backoff, Backoffs } from "./backoff.ts";
import { FollowedPartition } from "./followed_partition.ts";
import { earlierStartOffset, hasUnverifiableRecords, truncationOffset } from "./follower_log.ts";
import type { FollowerChecks } from "./follower_checks.ts";
import type { FollowerDisks } from "./follower_disks.ts";
import { FollowerSession } from "./follower_session.ts";
import type { ReplicationThrottle } from "./replication_throttle.ts";
import { findExpiredStarts } from "./late_start.ts";
import { findLocalStarts, findRanges, type LeaderRange } from "./leader_range.ts";
import { admitGaps, undoesCompaction } from "./missed_purges.ts";
import { preserveUntilInSync } from "./preserved_segments.ts";

/** Maximum requests in flight: one delayed at the leader and one with new partitions. */
const REQUESTS_MAX = 2;

/** The leader delays a fetch at most this long if the next one may acknowledge DeleteRecords. */
const PENDING_START_WAIT_MS_MAX = 50;

/** How often a throttled partition checks whether the quota allows another fetch. */
const THROTTLE_CHECK_MS = 250;

/** Errors that are expected while the leader's and the follower's metadata differ. */
export const TRANSIENT_ERRORS: ReadonlySet<string> = new Set<ErrorName>([
  "UNKNOWN_TOPIC_ID",
  "UNKNOWN_TOPIC_OR_PARTITION",
  "NOT_LEADER_OR_FOLLOWER",
  "UNKNOWN_LEADER_EPOCH",
  "FENCED_LEADER_EPOCH",
]);

/** Sends a request to the leader in the latest API version. Rejects if there is no response. */
export type SendToLeader = <Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  body: Draft<Message<Q>>,
) => Promise<Decoded<Message<S>>>;

export interface ReplicaFetcherOptions {
  readonly leaderId: number;
  readonly nodeId: number;
  readonly brokerEpoch: () => number;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly scheduler: Scheduler;
  readonly logs: LogManager;
  /** The follower-side replication throttle. */
  readonly throttle: ReplicationThrottle;
  readonly followerDisks?: FollowerDisks;
  readonly checks: FollowerChecks;
  readonly send: SendToLeader;
  /** Called after a fetch that took much longer than the leader may delay it. */
  readonly onSlowFetch?: () => void;
}

type Response = Decoded<typeof Fetch.response>;
type PartitionData = Response["responses"][number]["partitions"][number];

export class ReplicaFetcher implements PartitionWatcher {
  private readonly followed = new Map<Partition, FollowedPartition>();
  private readonly session = new FollowerSession();
  private readonly responseQueue = new SerialQueue();
  private inFlight = 0;
  private isScheduled = false;
  private isStopped = false;
  private isLeaderResponding = false;
  /** When the request was sent whose response is being processed. */
  private requestedMs = -Infinity;
  /** Partitions with appends that may not have reached their required durability. */
  private readonly unflushed = new ChurnSet<Partition>();
  /** Partitions that have left the session because their write is postponed. */
  private readonly unwritten = new Set<FollowedPartition>();
  /** Delays the next request after a request fails. */
  private readonly leaderBackoff: Backoff;
  /** Partitions that are backing off after an error. */
  private readonly delayed: Backoffs<FollowedPartition>;
  /** Partitions that wait because they are throttled, or their disk cannot keep up. */
  private readonly paused = new Map<FollowedPartition, Timer>();
  /** Partitions that wait for the next request for the leader's log start offsets. */
  private readonly unverifiedStarts: FollowedPartition[] = [];
  /** Partitions whose log start offset is being checkpointed. */
  private readonly pendingStarts = new Set<FollowedPartition>();
  private readonly warning: RateLimitedWarning;
  readonly fetchDelay = new FetchDelay();
  /** The partitions whose latest records came with the offer of a move, timed from their request (ADR 69). */
  readonly offers = new RecentPartitions();

  constructor(private readonly options: ReplicaFetcherOptions) {
    const { clock, logger, config } = options;
    const msMax = () => config.number("replica.fetch.backoff.ms");
    this.leaderBackoff = new Backoff(clock, msMax, () => this.schedule());
    this.delayed = new Backoffs(clock, msMax, (followed) => this.fetch(followed));
    this.warning = new RateLimitedWarning(
      "failed to fetch partitions from the leader",
      logger,
      clock,
    );
  }

  get partitionCount(): number {
    return this.followed.size;
  }

  /** Starts fetching a partition in its current leader epoch, after any truncation in progress. */
  follow(partition: Partition): void {
    const { leaderEpoch } = partition;
    if (this.followed.get(partition)?.leaderEpoch === leaderEpoch) return;
    this.remove(partition);
    const followed = new FollowedPartition(partition, leaderEpoch);
    this.followed.set(partition, followed);
    if (partition.truncation === null) this.fetch(followed);
    else partition.truncation.then(() => this.fetch(followed));
  }

  remove(partition: Partition): void {
    const followed = this.followed.get(partition);
    if (followed === undefined) return;
    this.followed.delete(partition);
    if (this.followed.size === 0) this.fetchDelay.reset();
    this.offers.delete(partition);
    this.delayed.delete(followed);
    this.unwritten.delete(followed);
    this.pendingStarts.delete(followed);
    this.paused.get(followed)?.cancel();
    this.paused.delete(followed);
    this.session.remove(followed);
    // A removed replica may never report its flush.
    partition.unwatch(this);
    if (this.unflushed.delete(partition)) this.schedule();
  }

  stop(): void {
    this.isStopped = true;
    this.leaderBackoff.stop();
    this.delayed.stop();
    for (const wait of this.paused.values()) wait.cancel();
  }

  /** Returns the offsets from the log end to the leader's high watermark, or null if unknown. */
  lagOf(partition: Partition): number | null {
    const followed = this.followed.get(partition);
    if (followed === undefined || !this.isLeaderResponding) return null;
    const lag = followed.leaderHighWatermark - partition.log.logEndOffset;
    if (lag > 0) return lag;
    // A lag of 0 is trusted only for a fetching ISR member, because the known high watermark may be outdated.
    const isInIsr = partition.image!.isr.includes(this.options.nodeId);
    return isInIsr && !this.delayed.has(followed) ? 0 : null;
  }

  private isFollowing(followed: FollowedPartition): boolean {
    return this.followed.get(followed.partition) === followed && !followed.partition.log.isOffline;
  }

  /** Adds the partition to the next request, at its current log end offset. */
  private fetch(followed: FollowedPartition): void {
    if (!this.isFollowing(followed)) return;
    if (this.options.checks.hasUnverifiedStart(followed.partition)) {
      if (this.unverifiedStarts.push(followed) === 1) queueMicrotask(() => this.verifyStarts());
      return;
    }
    if (!followed.partition.isFlushed) this.unflushed.add(followed.partition);
    this.checkpointStart(followed);
    this.session.put(followed);
    this.schedule();
  }

  /** Starts making the log start offset durable. Returns whether the offset to report has changed. */
  private checkpointStart(followed: FollowedPartition): boolean {
    const { logs } = this.options;
    const { durableStartOffset, partition: { log } } = followed;
    if (logs.pollLogStart(log)) this.pendingStarts.delete(followed);
    else this.pendingStarts.add(followed);
    if (!log.isOffline) followed.durableStartOffset = logs.durableLogStart(log);
    return followed.durableStartOffset !== durableStartOffset;
  }

  /** Sends the next request once the appends of this event loop iteration are flushed. */
  private schedule(): void {
    if (this.isScheduled || this.isStopped) return;
    this.isScheduled = true;
    this.options.logs.whenFlushed(() => {
      this.isScheduled = false;
      if (!this.isAwaitingFlush() && this.canSend()) this.send();
    });
  }

  /**
   * Returns true while any append is not durable yet. A fetch offset acknowledges the records
   * before it, so it must not be sent earlier. A partition whose write is postponed, or that fsyncs
   * an abort, leaves the session instead, so that it does not delay the others.
   */
  private isAwaitingFlush(): boolean {
    let isAwaiting = false;
    for (const partition of this.unflushed.values()) {
      // The end offset of a failed log includes the records that it could not write.
      if (partition.log.isOffline) this.remove(partition);
      else if (partition.isFlushed) this.unflushed.delete(partition);
      else {
        partition.watch(this);
        const isStalled = this.options.followerDisks?.isStalled(partition);
        const { unwrittenBytes, isSyncForced } = partition.log;
        if (unwrittenBytes > 0 || isSyncForced || isStalled) this.leaveUntilFlushed(partition);
        else isAwaiting = true;
      }
    }
    for (const followed of this.unwritten) {
      if (this.unflushed.has(followed.partition)) continue;
      this.unwritten.delete(followed);
      if (this.isFollowing(followed)) this.session.put(followed);
    }
    return isAwaiting;
  }

  private leaveUntilFlushed({ topicId, index }: Partition): void {
    const followed = this.session.find(topicId, index);
    if (followed === undefined) return;
    this.session.remove(followed);
    this.unwritten.add(followed);
  }

  partitionChanged(partition: Partition): void {
    partition.unwatch(this);
    this.schedule();
  }

  /** Whether consumers may fetch from this follower (KIP-392). */
  private get hasConsumers(): boolean {
    return this.options.config.text("replica.selector.class") !== null;
  }

  private canSend(): boolean {
    const { session, inFlight } = this;
    if (this.isStopped || this.leaderBackoff.isWaiting) return false;
    if (inFlight === 0) return !session.isEmpty;
    return inFlight < REQUESTS_MAX && session.isEstablished && session.hasChanges;
  }

  private async send(): Promise<void> {
    const { config, clock, nodeId, brokerEpoch, send, onSlowFetch } = this.options;
    const { session } = this;
    for (const followed of this.pendingStarts) {
      if (this.checkpointStart(followed) && followed.isRequested) session.put(followed);
    }
    const waitMsMax = this.pendingStarts.size > 0 ? PENDING_START_WAIT_MS_MAX : Infinity;
    // The first request must not be delayed, because its response establishes the session.
    const isFirst = !session.isEstablished && !session.isDenied;
    const bytesMax = config.number("replica.fetch.max.bytes");
    const { number, request } = session.next(bytesMax, this.hasConsumers);
    this.inFlight++;
    try {
      for (const partition of this.unflushed.values()) {
        const isReported =
          session.find(partition.topicId, partition.index)?.partition === partition;
        invariant(!isReported, "a fetch offset acknowledges only flushed records");
      }
      const maxWaitMs = isFirst
        ? 0
        : Math.min(config.number("replica.fetch.wait.max.ms"), waitMsMax);
      const sentMs = clock.monotonic();
      this.fetchDelay.onRequest(sentMs + maxWaitMs);
      const response = await send(Fetch, {
        replicaState: { replicaId: nodeId, replicaEpoch: brokerEpoch() },
        maxWaitMs,
        minBytes: config.number("replica.fetch.min.bytes"),
        maxBytes: config.number("replica.fetch.response.max.bytes"),
        ...request,
      });
      if (this.fetchDelay.onResponse(clock.monotonic())) onSlowFetch?.();
      await this.responseQueue.run(() => this.handleResponse(response, number, sentMs));
      const records = response.responses[0]?.partitions[0]?.records;
      if (records) ResponseBuffer.release(records);
    } catch (error) {
      this.leaderFailed(error, number);
    }
    this.inFlight--;
    this.schedule();
  }

  /**
   * Restarts the session and backs off. If several requests fail together, only the first has an
   * effect.
   */
  private leaderFailed(error: unknown, request: number): void {
    if (!this.session.isCurrent(request)) return;
    this.session.restart();
    this.isLeaderResponding = false;
    if (this.isStopped) return;
    this.leaderBackoff.fail();
    const level = error instanceof InvariantError ? "error" : "debug";
    this.options.logger[level]("fetch request to the leader failed", {
      leader: this.options.leaderId,
      error: messageOf(error),
    });
  }

  private async handleResponse(response: Response, request: number, sentMs: number): Promise<void> {
    if (this.isStopped || !this.session.isCurrent(request)) return;
    if (response.errorCode !== ErrorCode.NONE) throw new KafkaError(errorName(response.errorCode));
    this.leaderBackoff.succeed();
    this.isLeaderResponding = true;
    this.requestedMs = sentMs;
    this.session.onSessionId(response.sessionId);
    const outOfRange: FollowedPartition[] = [];
    const moved: FollowedPartition[] = [];
    await this.options.scheduler.run(this.processPartitions(response, request, outOfRange, moved));
    if (moved.length > 0) this.handleMoved(moved);
    if (outOfRange.length > 0) this.handleOutOfRange(outOfRange);
  }

  private *processPartitions(
    { responses }: Response,
    request: number,
    outOfRange: FollowedPartition[],
    moved: FollowedPartition[],
  ): Steps<void> {
    for (const { topicId, partitions } of responses) {
      for (const data of partitions) {
        if (this.isStopped) return;
        const followed = this.session.find(topicId, data.partitionIndex);
        if (followed?.isResponseCurrent(request) !== true) continue;
        followed.leaderHighWatermark = data.highWatermark;
        if (data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) outOfRange.push(followed);
        else if (data.errorCode === ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE) moved.push(followed);
        else {
          this.processPartition(followed, data);
          if (!this.delayed.has(followed)) followed.retries = 0;
        }
        yield;
      }
    }
  }

  private processPartition(followed: FollowedPartition, data: PartitionData): void {
    const { logs, checks } = this.options;
    const { partition } = followed;
    const { log } = partition;
    const { errorCode, divergingEpoch, records } = data;
    if (errorCode !== ErrorCode.NONE) return this.fail(followed, errorName(errorCode));
    try {
      invariant(this.followed.get(partition) === followed, "only a followed partition is fetched");
      // Ignore the rest of the response until the log has been truncated (KAFKA-14704).
      if (divergingEpoch.epoch >= 0) {
        const offset = truncationOffset(log, divergingEpoch);
        invariant(offset <= log.logEndOffset, "a log diverges within its records", offset);
        if (!checks.allowsTruncation(partition, offset, data.highWatermark)) {
          return this.delay(followed);
        }
        if (undoesCompaction(log, offset)) {
          const reason = "the log was compacted with committed records that the leader has lost";
          return this.startOver(followed, data.logStartOffset, reason);
        }
        return this.truncate(followed, offset, () => logs.truncation.truncateReplica(log, offset));
      }
      if (!followed.isVerified && hasUnverifiableRecords(log, data, followed.leaderEpoch)) {
        const offset = data.logStartOffset;
        return this.truncate(followed, offset, () => logs.truncateFullyAndStartAt(log, offset));
      }
      if (!followed.isVerified) checks.onVerified(partition);
      followed.isVerified = true;
      if (!admitGaps(followed, data)) {
        const reason = "the log may have missed a tombstone or transaction marker";
        return this.startOver(followed, data.logStartOffset, reason);
      }
      const start = earlierStartOffset(log, records);
      if (start !== null) {
        const retained = { ...data, records: records!.slice() };
        return this.truncate(followed, start, async () => {
          await logs.truncateFullyAndStartAt(log, start);
          // Append this batch now: its base offset is below the leader's log start offset, so it
          // cannot be fetched again.
          if (this.isFollowing(followed) && admitGaps(followed, retained)) {
            partition.appendFetched(retained);
          }
        });
      }
      followed.wasReset = false;
      const { highWatermark } = log;
      const bytes = records?.length ?? 0;
      const { throttle, nodeId } = this.options;
      throttle.record(partition, nodeId, bytes);
      const admitted = records &&
        (this.options.followerDisks?.admitFetched(partition, records) ?? records);
      if (admitted !== records) {
        // The disk is full. The log start offset still applies, and frees space.
        partition.appendFetched({ ...data, records: admitted });
        return this.delay(followed);
      }
      const congested = bytes > 0 ? this.congestedWriteback(partition) : null;
      if (congested?.isOverloaded) return this.pause(followed, congested, bytes);
      const hasGrown = partition.appendFetched(data);
      if (log.logStartOffset !== followed.durableStartOffset) this.pendingStarts.add(followed);
      if (hasGrown) this.onGrown(partition, data);
      else if (log.highWatermark === highWatermark || !this.hasConsumers) return;
      if (this.isThrottled(followed)) this.pauseWhileThrottled(followed);
      else if (congested !== null) this.pause(followed, congested, bytes);
      else this.session.put(followed);
    } catch (error) {
      this.fail(followed, error);
    }
  }

  private onGrown(partition: Partition, { unknownTaggedFields }: PartitionData): void {
    this.unflushed.add(partition);
    if (hasMovableMark(unknownTaggedFields)) this.offers.add(partition, this.requestedMs);
    else this.offers.delete(partition);
  }

  private isThrottled({ partition, leaderHighWatermark }: FollowedPartition): boolean {
    const isInSync = partition.log.logEndOffset >= leaderHighWatermark;
    return this.options.throttle.shouldThrottle(partition, this.options.nodeId, isInSync);
  }

  private pauseWhileThrottled(followed: FollowedPartition): void {
    this.session.remove(followed);
    const wait = this.options.clock.schedule(THROTTLE_CHECK_MS, () => {
      this.paused.delete(followed);
      if (this.isThrottled(followed)) this.pauseWhileThrottled(followed);
      else this.fetch(followed);
    });
    this.paused.set(followed, wait);
  }

  /** Offset commits and transaction state are small and never wait, as on the leader. */
  private congestedWriteback({ log }: Partition): DirectoryWriteback | null {
    const writeback = this.options.logs.writebackOf(log);
    return writeback?.isCongested && !isInternalTopic(log.partition.topic) ? writeback : null;
  }

  /** Suspends fetching the partition until its disk has capacity for `bytes`. */
  private pause(followed: FollowedPartition, writeback: DirectoryWriteback, bytes: number): void {
    this.session.remove(followed);
    const wait = writeback.waitForCapacity(bytes, () => {
      this.paused.delete(followed);
      this.fetch(followed);
    });
    this.paused.set(followed, wait);
  }

  /** Suspends fetching the partition while its log is truncated. */
  private truncate(
    followed: FollowedPartition,
    offset: number,
    work: () => Promise<unknown>,
  ): void {
    const { partition } = followed;
    const { log } = partition;
    this.session.remove(followed);
    const isUnclean = offset < log.highWatermark;
    this.options.logger[isUnclean ? "warn" : "info"](
      isUnclean
        ? "truncating log below the high watermark; committed records are lost"
        : "truncating log",
      { log: log.name, offset, endOffset: log.logEndOffset, highWatermark: log.highWatermark },
    );
    this.fetchAfter(followed, work);
  }

  private fetchAfter(followed: FollowedPartition, truncate: () => Promise<unknown>): void {
    followed.partition.runTruncation(truncate).then(
      () => this.fetch(followed),
      (error) => this.fail(followed, error),
    );
  }

  /** Handles OFFSET_MOVED_TO_TIERED_STORAGE by skipping the records that only the store has. */
  private async handleMoved(all: readonly FollowedPartition[]): Promise<void> {
    for (const followed of all) this.session.remove(followed);
    const starts = findLocalStarts(this.options.send, this.options.nodeId, all);
    await Promise.all(all.map(async (followed) => {
      try {
        const offset = (await starts).get(followed.key);
        const { tier, log } = followed.partition;
        // This broker may not have seen yet that the topic is tiered.
        const isReady = offset !== undefined && tier !== null && this.isFollowing(followed);
        if (!isReady || this.isStopped) return this.delay(followed);
        if (offset > log.logEndOffset) await tier.rebuildFollower(offset);
        this.fetch(followed);
      } catch (error) {
        this.fail(followed, error);
      }
    }));
  }

  /** Compares the log start offsets before the first fetch, which may add this broker to the ISR. */
  private async verifyStarts(): Promise<void> {
    const { send, nodeId, logs } = this.options;
    const late: FollowedPartition[] = [];
    await this.withRanges(this.unverifiedStarts.splice(0), (followed, range) => {
      if (range === undefined) this.delay(followed);
      else if (followed.partition.log.logStartOffset > range.startOffset) late.push(followed);
      else this.acceptStart(followed);
    });
    if (late.length === 0) return;
    let expired: ReadonlyMap<FollowedPartition, boolean>;
    try {
      expired = await findExpiredStarts(send, nodeId, late, expiryTime(logs.logEnvironment.clock));
    } catch (error) {
      for (const followed of late) this.fail(followed, error);
      return;
    }
    // The leader may have deleted the records in the meantime.
    await this.withRanges(late, (followed, range) => {
      if (range === undefined || !expired.has(followed)) return this.delay(followed);
      const startMax = expired.get(followed) ? range.endOffset : range.startOffset;
      if (followed.partition.log.logStartOffset <= startMax) this.acceptStart(followed);
      else this.refetch(followed, range);
    });
  }

  private acceptStart(followed: FollowedPartition): void {
    this.options.checks.trustStart(followed.partition);
    this.fetch(followed);
  }

  private refetch(followed: FollowedPartition, { startOffset, endOffset }: LeaderRange): void {
    if (this.options.checks.allowsTruncation(followed.partition, endOffset, endOffset)) {
      this.startOver(followed, startOffset, "the log starts later than the leader's");
    } else this.delay(followed);
  }

  /** Deletes the log once this replica cannot be elected, and fetches from the leader's start. */
  private startOver(followed: FollowedPartition, startOffset: number, reason: string): void {
    const { checks, logs, logger } = this.options;
    const { partition, partition: { log } } = followed;
    if (!checks.tryBecomeIneligible(partition)) return this.delay(followed);
    this.session.remove(followed);
    logger.warn(`${reason}; replicating it again`, {
      log: log.name,
      logStartOffset: log.logStartOffset,
      leaderStartOffset: startOffset,
    });
    // A single other copy may have corrupt records of its own.
    if (partition.isrSize < 2 && log.size > 0) preserveUntilInSync(partition, this.options);
    this.fetchAfter(followed, () => logs.truncateFullyAndStartAt(log, startOffset));
  }

  /** Handles OFFSET_OUT_OF_RANGE by resetting the logs to the leader's offset range. */
  private handleOutOfRange(all: readonly FollowedPartition[]): void {
    void this.withRanges(all, (followed, range) => {
      // If a log is out of range again right after a reset, back off before the next reset.
      if (range === undefined || followed.wasReset) this.fail(followed, "OFFSET_OUT_OF_RANGE");
      else this.resetToRange(range, followed);
      followed.wasReset = !followed.wasReset;
    });
  }

  /** Suspends fetching the partitions, and requests the leader's offset range of each. */
  private async withRanges(
    all: readonly FollowedPartition[],
    handle: (followed: FollowedPartition, range: LeaderRange | undefined) => void,
  ): Promise<void> {
    const { send, nodeId } = this.options;
    for (const followed of all) if (this.isFollowing(followed)) this.session.remove(followed);
    let ranges: ReadonlyMap<FollowedPartition, LeaderRange>;
    try {
      ranges = await findRanges(send, nodeId, all);
    } catch (error) {
      for (const followed of all) this.fail(followed, error);
      return;
    }
    await this.options.scheduler.run(forEachInSteps(all, (followed) => {
      if (!this.isStopped && this.isFollowing(followed)) handle(followed, ranges.get(followed));
    }));
  }

  private resetToRange({ startOffset, endOffset }: LeaderRange, followed: FollowedPartition): void {
    const { logs, checks } = this.options;
    const { log } = followed.partition;
    if (!checks.allowsTruncation(followed.partition, endOffset, endOffset)) this.delay(followed);
    else if (endOffset < log.logEndOffset) {
      this.truncate(followed, endOffset, () => logs.truncateTo(log, endOffset));
    } else if (startOffset > log.logEndOffset) {
      this.truncate(followed, startOffset, () => logs.truncateFullyAndStartAt(log, startOffset));
    } else this.fail(followed, "OFFSET_OUT_OF_RANGE");
  }

  private fail(followed: FollowedPartition, error: unknown): void {
    // The leader may learn of a metadata change later than this broker.
    const isTransient = TRANSIENT_ERRORS.has(String(error)) && !this.delayed.isAtMax(followed);
    const { leaderId, logger } = this.options;
    if (error instanceof InvariantError) {
      logger.error("failed to replicate partition", {
        log: followed.partition.log.name,
        error: error.stack,
      });
    } else if (this.isFollowing(followed) && !this.isStopped && !isTransient) {
      const message = messageOf(error);
      this.warning.log({ leader: leaderId, log: followed.partition.log.name, error: message });
    }
    this.delay(followed);
  }

  /** Suspends fetching the partition until the backoff ends. */
  private delay(followed: FollowedPartition): void {
    this.session.remove(followed);
    if (!this.isFollowing(followed) || this.isStopped) return;
    this.delayed.add(followed);
  }
}
