/**
 * Acquires records for one ShareFetch request, and waits for them if there are none.
 *
 * A waiting fetch is not woken to compete for records. The share-partition calls `serve` for one
 * fetch after another while it has records, so the other fetches keep waiting at no cost.
 */
import type { AcquireLimits } from "../../../coordinator/share/partition/acquisition.ts";
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { ShareFetchRequest } from "../../../protocol/messages/78_share_fetch.ts";
import { failureOf } from "../../../protocol/share_exemption.ts";
import type { RequestContext } from "../../dispatch/api_handler.ts";
import { inSharedSteps } from "../../dispatch/incremental.ts";
import type { DelayedOperation } from "../../network/client.ts";
import type { Delivery, LeaderPartition, WaitingShareFetch } from "./leader_partition.ts";
import { RENEWALS_MAX } from "./lease.ts";
import { type PartitionChecks, type PartitionError, plainError } from "./request_checks.ts";
import type { SessionPartition, ShareSession } from "./sessions.ts";

const RECORD_LIMIT_MODE = 1;

/** The maximum size of the decrypted records in one response, unless a single batch is larger. */
const DECRYPTED_BYTES_MAX = 8 * 1024 * 1024;

/** After this many reads that find only aborted or deleted offsets, other work gets its turn. */
const SKIPPING_READS_MAX = 16;

export class ShareFetchOperation implements WaitingShareFetch, DelayedOperation {
  readonly deliveries = new Map<SessionPartition, Delivery>();
  readonly errors = new Map<SessionPartition, PartitionError>();
  readonly blockedByRetries: SessionPartition[] = [];
  /** The size of the delivered batches. */
  bytes = 0;
  private recordCount = 0;
  private bytesMax: number;
  private readonly bytesMin: number;
  /** The partitions whose records were left for later, and their size if `bytesMin` needs it. */
  private readonly deferred = new Map<SessionPartition, number>();
  /**
   * The partitions with records whose verification this fetch has started, or null if there were
   * none. It waits for all of them, or else the one with the fastest coordinator would always win.
   */
  private verifying: LeaderPartition[] | null = null;
  /** The partitions that had records when the fetch arrived, and the renewals of their leases. */
  private readonly candidates: SessionPartition[] = [];
  private readonly renewals: Promise<void>[] = [];
  private renewalWaitMs = 0;
  private readonly watched: LeaderPartition[] = [];
  private isWaitOver = false;
  private onWaitOver: (() => void) | null = null;

  /** @param deadlineMs The end of `MaxWaitMs`, on the monotonic clock. */
  constructor(
    private readonly request: ShareFetchRequest,
    private readonly session: ShareSession,
    private readonly checks: PartitionChecks,
    private readonly context: RequestContext,
    private readonly deadlineMs: number,
  ) {
    const { services: { config }, throttle } = context;
    this.bytesMax = Math.min(
      request.maxBytes,
      config.number("fetch.max.bytes"),
      Math.max(1, throttle?.fetchBytesMax ?? Infinity),
    );
    this.bytesMin = Math.min(request.minBytes, this.bytesMax);
  }

  get yieldsToNext(): boolean {
    return failureOf(this.request) !== undefined;
  }

  private get arrivedMs(): number {
    return this.deadlineMs - this.request.maxWaitMs;
  }

  /** Records must not be acquired for a response that no client will receive. */
  private get mayAcquire(): boolean {
    const { session, context: { client, services } } = this;
    return session.fetch === this && !session.isClosed && !client.isDisconnected &&
      !services.shareLeader.isStopped;
  }

  /** Acquires nothing unless this is still the session's current fetch. */
  async run(): Promise<void> {
    const { session, context } = this;
    try {
      const mayWait = this.deadlineMs > context.services.clock.monotonic();
      const scanning = this.inSteps(this.scan(mayWait));
      if (scanning instanceof Promise) await scanning;
      if (this.renewals.length > 0) {
        // Without this wait, the partitions whose leases the member's acknowledgements renew would
        // starve the others, and a fetch without `MaxWaitMs` might never get records.
        const renewed = Promise.all(this.renewals);
        await awaitWithTimeout(context.services.clock, this.renewalWaitMs, renewed);
        if (!this.checks.mayReadGroup(session.groupId)) return;
        await this.inSteps(this.acquireCandidates(mayWait));
      }
      const isDone = this.deliveries.size > 0 || this.errors.size >= session.partitions.size;
      if (isDone || !mayWait || !this.mayAcquire) return;
      await this.wait();
      if (this.deliveries.size > 0 || this.deferred.size === 0) return;
      if (this.checks.mayReadGroup(session.groupId)) await this.inSteps(this.acquireDeferred());
    } finally {
      if (session.fetch === this) session.fetch = null;
    }
  }

  private inSteps(steps: Steps<void>): void | Promise<void> {
    const { context, context: { throttle } } = this;
    // Without acknowledgements the handler is still running, and its time is already counted.
    return throttle?.isHandled
      ? throttle.measure(() => inSharedSteps(context, steps))
      : inSharedSteps(context, steps);
  }

  /** Visits the partitions in an order that rotates with the session epoch, so that none starves. */
  private *scan(mayWait: boolean): Steps<void> {
    const { ordered } = this.session;
    const nowMs = this.context.services.clock.monotonic();
    for (let i = 0; i < ordered.length && this.mayAcquire; i++) {
      const partition = ordered[(i + this.request.shareSessionEpoch) % ordered.length];
      const source = partition.isForgotten ? null : this.resolve(partition);
      if (source !== null) {
        source.stats.fetches++;
        const wasIdle = source.markUsed(nowMs);
        if (source.isBlockedByRetries && failureOf(this.request)) {
          this.blockedByRetries.push(partition);
        }
        if (source.hasRecords) {
          this.addCandidate(partition, source);
          if (mayWait && wasIdle) (this.verifying ??= []).push(source);
        }
      }
      yield;
    }
    if (this.renewals.length === 0) yield* this.acquireCandidates(mayWait);
  }

  private addCandidate(partition: SessionPartition, source: LeaderPartition): void {
    if (!source.hasLease(this.arrivedMs)) {
      if (this.renewals.length === RENEWALS_MAX) return;
      const renewal = source.renewLease(this.arrivedMs);
      if (renewal !== null) {
        this.renewals.push(renewal);
        this.renewalWaitMs = Math.max(this.renewalWaitMs, source.renewalWaitMs);
      }
    }
    this.candidates.push(partition);
  }

  private *acquireCandidates(mayWait: boolean): Steps<void> {
    const ready: SessionPartition[] = [];
    for (const partition of this.candidates) {
      const { source } = partition;
      const isBusy = this.verifying !== null || source?.isVerifying || source?.isServing;
      if (mayWait && isBusy) this.deferred.set(partition, 0);
      else ready.push(partition);
      yield;
    }
    if (!mayWait || this.bytesMin <= 1) return yield* this.acquireFrom(ready);
    for (const partition of ready) {
      this.defer(partition);
      yield;
    }
    if (this.hasMinBytes) yield* this.acquireFrom(ready);
  }

  /** Returns the share-partition, and starts loading it if necessary. Returns null after an error. */
  private resolve(partition: SessionPartition): LeaderPartition | null {
    const { checks, session } = this;
    const { topicId, index, source } = partition;
    const errorCode = checks.check(topicId, index);
    if (errorCode === ErrorCode.NONE && source?.isOpen) return source;
    session.detach(partition);
    if (errorCode !== ErrorCode.NONE) {
      this.errors.set(partition, plainError(errorCode));
      return null;
    }
    const { name } = checks.topic!;
    const { partitions, environment: { stats } } = this.context.services.shareLeader;
    try {
      if (source?.failure) throw source.failure;
      partition.source = partitions.open(session.groupId, name, topicId, index);
      partition.source.attach();
      return partition.source;
    } catch (error) {
      stats.of(name).fetches++;
      this.fail(partition, name, error);
      return null;
    }
  }

  private fail(partition: SessionPartition, topic: string, cause: unknown): void {
    const { environment } = this.context.services.shareLeader;
    if (!(cause instanceof KafkaError)) environment.logUnexpected(cause);
    const error = cause instanceof KafkaError ? cause : new KafkaError("UNKNOWN_SERVER_ERROR");
    environment.stats.of(topic).failedFetches++;
    this.errors.set(partition, { errorCode: error.code, errorMessage: error.message });
  }

  private defer(partition: SessionPartition): void {
    const { source } = partition;
    try {
      if (source?.hasRecords) this.deferred.set(partition, source.countBytes());
    } catch (error) {
      this.fail(partition, source!.partition.topic, error);
    }
  }

  private get hasMinBytes(): boolean {
    let bytes = 0;
    for (const each of this.deferred.values()) bytes += each;
    return bytes >= this.bytesMin;
  }

  private acquireDeferred(): Steps<void> {
    const partitions = [...this.deferred.keys()];
    this.deferred.clear();
    return this.acquireFrom(partitions);
  }

  /**
   * Limits the response to the rest of the fetch quota, and returns false if there is none. Other fetches of the
   * client may have used it while this one waited.
   */
  private applyQuota(): boolean {
    const { throttle } = this.context;
    if (!throttle) return true;
    this.bytesMax = Math.min(this.bytesMax, this.bytes + Math.max(1, throttle.fetchBytesRemaining));
    return !throttle.isFetchQuotaExceeded;
  }

  /** Divides `MaxBytes` evenly among the partitions. */
  private *acquireFrom(partitions: readonly SessionPartition[]): Steps<void> {
    const { maxRecords } = this.request;
    if (partitions.length > 0 && !this.applyQuota()) return this.complete();
    for (let i = 0; i < partitions.length && this.recordCount < maxRecords; i++) {
      if (this.bytes > 0 && this.bytes >= this.bytesMax) return;
      const parts = Math.min(partitions.length - i, maxRecords - this.recordCount);
      for (let reads = 1;; reads++) {
        const result = this.acquire(partitions[i], parts);
        if (result === "full") return;
        if (result === "done") break;
        if (reads === SKIPPING_READS_MAX) {
          partitions[i].source?.wake();
          break;
        }
        yield;
      }
      if (i + 1 < partitions.length) yield;
    }
  }

  private acquire(partition: SessionPartition, parts: number): "done" | "skipped" | "full" {
    const { request: { maxRecords, batchSize, shareAcquireMode }, bytes } = this;
    const { throttle } = this.context;
    const { source, topicId, index } = partition;
    if (!this.mayAcquire) return "full";
    if (source === null || this.deliveries.has(partition) || this.errors.has(partition)) {
      return "done";
    }
    if (this.checks.check(topicId, index) !== ErrorCode.NONE) return "done";
    const limits: AcquireLimits = {
      maxRecords: maxRecords - this.recordCount,
      batchSize,
      isRecordLimit: shareAcquireMode === RECORD_LIMIT_MODE,
      reportsReleases: failureOf(this.request) !== undefined,
    };
    try {
      const result = source.acquire(this.session, this.arrivedMs, limits, {
        bytesMax: Math.max(0, Math.floor((this.bytesMax - bytes) / parts)),
        decryptedBytesMax: Math.max(0, DECRYPTED_BYTES_MAX - bytes),
        remainingBytes: bytes === 0
          ? throttle?.firstBatchBytesMax ?? Infinity
          : this.bytesMax - bytes,
      });
      if (result === "too large" && bytes === 0) {
        throttle?.recordOversizedBatch();
        this.complete();
      }
      if (result === "too large") return "full";
      if (typeof result === "string") return result === "skipped" ? result : "done";
      this.deliveries.set(partition, result);
      this.session.isEvictable = false;
      this.bytes += result.records.byteLength;
      throttle?.recordAcquired(result.records.byteLength);
      for (const each of result.acquired) {
        this.recordCount += each.lastOffset - each.firstOffset + 1;
      }
      return result.isEncrypted && this.bytes >= DECRYPTED_BYTES_MAX ? "full" : "done";
    } catch (error) {
      this.fail(partition, source.partition.topic, error);
      return "done";
    }
  }

  private async wait(): Promise<void> {
    const { client, services: { clock, shareLeader } } = this.context;
    if (this.isWaitOver || (client.hasQueuedRequest && this.yieldsToNext)) return;
    const over = new Promise<void>((resolve) => this.onWaitOver = resolve);
    shareLeader.waiting.add(this);
    client.waitFor(this, Math.max(0, this.deadlineMs - clock.monotonic()), clock);
    await this.inSteps(this.watchAll());
    await over;
  }

  private *watchAll(): Steps<void> {
    for (const partition of this.session.ordered) {
      if (this.isWaitOver) return;
      if (partition.source !== null && !this.errors.has(partition)) this.watch(partition.source);
      yield;
    }
  }

  private watch(source: LeaderPartition): void {
    this.watched.push(source);
    source.addWaiting(this);
  }

  *serve(source: LeaderPartition): Steps<void> {
    const { session } = this;
    const partition = session.partitions.get(source.id);
    const isAllowed = this.mayAcquire && this.checks.mayReadGroup(session.groupId);
    if (partition === undefined || !isAllowed) return this.complete();
    const errorCount = this.errors.size;
    const current = this.resolve(partition);
    if (current === null) return this.complete();
    if (current !== source) return this.watch(current);
    if (this.bytesMin > 1) {
      this.defer(partition);
      if (this.isVerified() && this.hasMinBytes) yield* this.acquireDeferred();
    } else if (this.verifying !== null) {
      this.deferred.set(partition, 0);
      if (this.isVerified()) yield* this.acquireDeferred();
    } else yield* this.acquireFrom([partition]);
    if (this.deliveries.size > 0 || this.errors.size > errorCount) this.complete();
  }

  onVerified(): void {
    if (this.verifying === null || this.verifying.length === 0 || !this.isVerified()) return;
    for (const { source } of this.deferred.keys()) source?.wake();
  }

  private isVerified(): boolean {
    while (this.verifying?.at(-1)?.isVerifying === false) this.verifying.pop();
    return (this.verifying?.length ?? 0) === 0;
  }

  /** Ends the wait. */
  complete(): void {
    if (this.isWaitOver) return;
    this.isWaitOver = true;
    if (this.onWaitOver === null) return;
    const { client, services: { clock, shareLeader } } = this.context;
    const nowMs = clock.monotonic();
    for (const source of this.watched) source.removeWaiting(this, nowMs);
    shareLeader.waiting.delete(this);
    client.stopWaiting();
    this.onWaitOver();
  }
}
