/**
 * The tiered storage of one replica. Retention runs on each tick, independently of the store
 * operations, which may hang or fail for hours.
 */
import { expiryTime, sleep } from "../../lib/async/clock.ts";
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { UNVERIFIED_MARKER } from "../../storage/log/remote_markers.ts";
import { partitionPrefix } from "../../storage/remote/layout.ts";
import { conflictsAt } from "../../storage/remote/log_history.ts";
import { continuationOffset, cutAfter, type Manifest } from "../../storage/remote/manifest.ts";
import { PartitionObjects } from "../../storage/remote/partition_objects.ts";
import { restartFromStore } from "../../storage/remote/rebuild_log.ts";
import { locallyExpiredEnd, retainedStart } from "../../storage/remote/remote_retention.ts";
import { eligibleEnd, localTail } from "../../storage/remote/upload_plan.ts";
import type { BatchSearch, TimestampedOffset } from "../../storage/segment/segment_scan.ts";
import { incarnationOf, predecessorOf, successionOf } from "../image/incarnation.ts";
import type { Partition } from "../replicas/partition.ts";
import type { ReadOptions } from "../replicas/partition_reading.ts";
import type { PartitionTier, RemoteRecords } from "../replicas/partition_tier.ts";
import { predatesDisabling, type TieringContext } from "./context.ts";
import { EvictedBatches } from "./evicted_batches.ts";
import { LeaderWork } from "./leader_work.ts";
import { ManifestView } from "./manifest_view.ts";
import { OvertakenError } from "./manifest_writer.ts";
import { ObjectAudit } from "./object_audit.ts";
import { RemoteReader } from "./remote_reader.ts";
import { RetriedTask } from "./retried_task.ts";
import { staleEnd } from "./stale_copy.ts";
import { statusOf, type TierStatus } from "./tier_status.ts";
import { UploadLag } from "./upload_lag.ts";

/** Work that is overtaken this many times in a row counts as failed, so that it backs off. */
const OVERTAKEN_MAX = 3;

/** A failed read stops being a problem once no consumer has repeated it for this long. */
const READ_PROBLEM_MS_MAX = 60_000;

/** By this many polls of a follower, the leader should have written its first manifest. */
const MISSING_POLLS_MAX = 10;

/** Returns the end of the last segment that no replica can repair. Once it is evicted, the store serves its records. */
function lostEnd({ isUnderRepair, segments }: PartitionLog): number {
  const lost = isUnderRepair
    ? segments.closed.findLast(({ integrity }) => integrity.isLost)
    : undefined;
  return lost === undefined ? 0 : segments.locate(lost.baseOffset).nextBaseOffset!;
}

export class TieredPartition implements PartitionTier {
  private readonly view: ManifestView;
  private readonly reader: RemoteReader;
  private readonly evicted: EvictedBatches;
  private readonly task: RetriedTask;
  private readonly audit: ObjectAudit;
  private readonly lag: UploadLag;
  /** Null unless this broker is the leader. */
  private leader: LeaderWork | null = null;
  /** Local retention has expired the segments below this offset. */
  private expiredEnd = 0;
  /** Counts from the end of the copy lag. Null if no delayed record is eligible for upload. */
  private eligibleLag: UploadLag | null = null;
  /** The leader's records that are not uploaded, as of the latest tick. */
  private pending = { bytes: 0, segments: 0 };
  /** A missing or corrupt object, and the manifest that lists it. Other reads do not clear it. */
  private lost: { readonly key?: string; readonly version: number } | null = null;
  /** How many of a follower's reads in a row have found no manifest. */
  private missingPolls = 0;
  private isChecking = false;
  private isEvicting = false;
  private isStopped = false;
  /** Whether tiered storage was enabled at the latest `update`. */
  wasEnabled: boolean;

  constructor(private readonly context: TieringContext, readonly partition: Partition) {
    const { topic, topicId, index, log } = partition;
    const objects = new PartitionObjects(context.io, partitionPrefix(topic, topicId, index));
    const onLoaded = (error: unknown, key?: string) => this.onLoaded(error, key);
    this.view = new ManifestView(context, objects, onLoaded);
    this.reader = new RemoteReader(context, partition, this.view, onLoaded);
    this.evicted = new EvictedBatches(context, partition, objects, onLoaded);
    this.task = new RetriedTask(context, `tiering ${log.name}`, () => this.work());
    this.audit = new ObjectAudit(context, partition, this.view, () => this.task.request());
    this.lag = new UploadLag(context.clock.now());
    this.wasEnabled = log.config.remote !== null;
  }

  private get log(): PartitionLog {
    return this.partition.log;
  }

  /** Applies the partition's current leadership and config. */
  update(): void {
    const { partition, leader } = this;
    const isEnabled = this.log.config.remote !== null;
    const isCurrent = isEnabled === this.wasEnabled &&
      (partition.isLeader ? leader?.writer.leaderEpoch === partition.leaderEpoch : leader === null);
    // Until the copy is replaced, a restore would bring back the records that compaction removed.
    const hasEndedCompaction = leader?.verified?.rewrite.isFinal === false &&
      !this.log.config.compact;
    if (hasEndedCompaction) this.task.request();
    if (isCurrent) return;
    this.audit.reset();
    if (leader !== null) leader.writer.isStopped = true;
    if (isEnabled !== this.wasEnabled) this.view.clear();
    this.wasEnabled = isEnabled;
    this.leader = partition.isLeader
      ? new LeaderWork(this.context, partition, this.view, this.lag)
      : null;
    this.task.restart();
  }

  /** Whether tiered storage is disabled, and this replica has nothing left to delete. */
  get isDone(): boolean {
    return this.leader?.isDone ?? false;
  }

  /** Whether a store operation has failed again after a retry. */
  get isStoreFailing(): boolean {
    const problem = this.context.stats.problems.get(`tiering ${this.log.name}`);
    return problem !== undefined && problem.lastMs > problem.sinceMs &&
      (problem.failure === "unavailable" || problem.failure === "misconfigured");
  }

  get status(): TierStatus {
    const { log, lag, eligibleLag, pending, leader } = this;
    const manifest = leader === null ? this.view.manifest : leader.verified;
    return statusOf(
      { log, manifest, lag, eligibleLag, pending, isLeader: leader !== null },
      this.context.clock.now(),
    );
  }

  /** Applies retention, and starts the store operations that are due. */
  tick(): void {
    const { clock, stats } = this.context;
    if (this.isStopped || !this.log.isInUse) return;
    this.update(); // A truncation can delay the start of leadership.
    this.lag.observe(this.log.logEndOffset, clock.now());
    this.view.dropIdlePages();
    const lastMs = stats.problems.size > 0 ? stats.problems.get(this.reading)?.lastMs : undefined;
    if (clock.now() - (lastMs ?? Infinity) >= READ_PROBLEM_MS_MAX) stats.clear(this.reading);
    void this.checkRetention(true);
    if (this.leader?.mayBeDue) this.task.request();
    if (this.leader?.verified && this.wasEnabled) this.audit.tick(this.leader.verified);
    this.checkPolicy();
  }

  /** The controller rejects this change, but cannot prevent it in a static broker default. */
  private checkPolicy(): void {
    const { log, context: { stats } } = this;
    if (log.config.compact && log.logStartOffset < log.localStartOffset) {
      stats.fail(
        this.compacting,
        "a log with evicted records cannot be compacted; set cleanup.policy=delete on the topic",
      );
    } else if (stats.problems.size > 0) stats.clear(this.compacting);
  }

  private get compacting(): string {
    return `compacting ${this.log.name}`;
  }

  private get reading(): string {
    return `reading ${this.log.name}`;
  }

  /** Only a tick may roll the log, or each upload of expired records would cause the next one. */
  private async checkRetention(mayRoll: boolean): Promise<void> {
    const { log, partition } = this;
    const isStable = () =>
      !this.isStopped && log === this.log && log.isInUse && !partition.isHeld &&
      partition.truncation === null;
    if (this.isChecking || !isStable()) return;
    const onError = (error: unknown) =>
      this.context.logger.error("retention failed", { log: log.name, error: String(error) });
    this.isChecking = true;
    try {
      const reading = log.newRead().run(() => isStable() ? this.readRetention() : null);
      const startOffset = reading instanceof Promise ? await reading : reading;
      if (startOffset !== null && isStable()) this.applyRetention(startOffset, mayRoll);
      if (this.expiredEnd <= log.localStartOffset) this.audit.clearEvictionProblem();
      // An eviction may wait for the store, which must not delay total retention.
      this.evict(log, this.leader?.verified ?? null).catch(onError);
    } catch (error) {
      onError(error);
    } finally {
      this.isChecking = false;
    }
  }

  /** Returns the log start offset that total retention requires. Followers get it from the leader. */
  private readRetention(): number {
    const { log, leader } = this;
    const nowMs = expiryTime(this.context.logs.logEnvironment.clock);
    this.expiredEnd = Math.max(locallyExpiredEnd(log, nowMs), lostEnd(log));
    if (leader === null) return 0;
    const { verified } = leader;
    const nextOffset = verified === null ? 0 : continuationOffset(verified);
    this.pending = localTail(log, nextOffset);
    this.observeEligible(Math.max(nextOffset, log.logStartOffset));
    // The high watermark may have been below the stored start when the manifest was read.
    return Math.max(
      verified?.startOffset ?? 0,
      log.isTiered ? retainedStart(log, verified, nowMs) : 0,
    );
  }

  private observeEligible(nextOffset: number): void {
    const { log } = this;
    const nowMs = this.context.clock.now();
    const endOffset = log.config.remote?.copyLag ? eligibleEnd(log, nextOffset, nowMs) : 0;
    if (endOffset <= nextOffset) this.eligibleLag = null;
    else (this.eligibleLag ??= new UploadLag(nowMs)).observe(endOffset, nowMs);
  }

  private applyRetention(startOffset: number, mayRoll: boolean): void {
    const { log, leader } = this;
    // Only closed segments can be deleted.
    if (mayRoll && Math.max(startOffset, this.expiredEnd) >= log.logEndOffset) log.roll();
    if (Math.min(startOffset, log.highWatermark) > log.logStartOffset && leader !== null) {
      log.raiseLogStart(Math.min(startOffset, log.highWatermark));
      this.context.logger.info("remote and local records expired", {
        log: log.name,
        logStartOffset: log.logStartOffset,
      });
      this.partition.notify();
    }
    if (leader === null && this.expiredEnd > log.localStartOffset) this.task.request();
  }

  /** Deletes the locally expired segments that the manifest lists. */
  private async evict(log: PartitionLog, manifest: Manifest | null): Promise<void> {
    if (this.isEvicting || manifest === null || manifest.startOffset > log.logStartOffset) return;
    if (predatesDisabling(manifest, this.partition, this.context)) return;
    const { config } = log;
    const storedEnd = Math.min(this.expiredEnd, manifest.endOffset, log.highWatermark);
    // Below the recovery point, the leader epochs are fsynced too. After a crash, the recovery point
    // would stay low until the next roll.
    if (log.recoveryPoint < storedEnd && log.isInUse) log.syncs.scheduleClosedSegmentsSync();
    const endOffset = Math.min(storedEnd, log.recoveryPoint);
    if (endOffset <= log.localStartOffset || conflictsAt(log, manifest, endOffset - 1)) return;
    const { leaderEpoch } = this.partition;
    const mayEvict = () =>
      !this.isStopped && this.partition.leaderEpoch === leaderEpoch && log.isInUse &&
      log.config === config && config.remote?.copies === true &&
      !config.compact && this.partition.truncation === null;
    const { baseOffset } = log.segments.locate(endOffset).segment;
    if (!mayEvict() || baseOffset === log.segments.first.baseOffset) return;
    // A follower that has compacted more than its leader evicts that range as a whole. Otherwise it
    // could serve a stored record whose tombstone it has removed.
    if (staleEnd(this.context.logs, log, manifest) > (this.leader === null ? baseOffset : 0)) {
      return;
    }
    this.isEvicting = true;
    try {
      if (!await this.audit.confirm(manifest, baseOffset) || !mayEvict()) return;
      this.audit.clearEvictionProblem();
      await log.syncProducersAt(baseOffset);
      while (mayEvict() && log.evictBefore(baseOffset)) await sleep(this.context.clock, 0);
    } finally {
      this.isEvicting = false;
    }
  }

  private async work(): Promise<void> {
    for (let overtaken = 0; !this.isStopped && this.log.isInUse;) {
      const { leader } = this;
      if (leader === null) return await this.follow();
      const isRepair = this.audit.isManifestLost || this.view.lost !== null;
      if (this.audit.isManifestLost) leader.writer.invalidate();
      this.audit.isManifestLost = false;
      try {
        if (!await leader.step()) return;
        if (isRepair) this.audit.request();
        overtaken = 0;
        await this.checkRetention(false);
      } catch (error) {
        if (leader.writer.isStopped || !this.log.isInUse) continue;
        if (!(error instanceof OvertakenError) || ++overtaken === OVERTAKEN_MAX) throw error;
      }
    }
  }

  /** A follower evicts only what it has just seen in its own store, which may not be the leader's. */
  private async follow(): Promise<void> {
    const { log } = this;
    if (this.expiredEnd <= log.localStartOffset || log.config.remote === null) return;
    const { config } = log;
    const { generation } = await this.context.claim.require();
    const manifest = await this.readOwnManifest();
    // Until the leader has checked it, it may list the records of a copy of this cluster.
    if (manifest.version > 0 && manifest.writer.generation < generation) return;
    if (log.config !== config || log !== this.log || !log.isInUse) return;
    this.adoptStart(manifest);
    await this.evict(log, manifest);
    const isOverdue = manifest.version === 0 && log.lastStableOffset >= this.expiredEnd;
    this.missingPolls = isOverdue ? this.missingPolls + 1 : 0;
    if (this.missingPolls < MISSING_POLLS_MAX) return;
    throw new StoreError(
      "missing",
      `the object store has no manifest for ${log.name}, so its expired segments stay on the ` +
        "disk; check that the leader uploads, and that all brokers have the same takhin.remote.url",
    );
  }

  private async readOwnManifest(): Promise<Manifest> {
    const { claim, loads } = this.context;
    const { generation } = await claim.require();
    const { manifest } = await loads.run(() => this.view.read());
    if (manifest.writer.generation > generation) await claim.renew();
    return manifest;
  }

  /** After a crash, the checkpointed log start offset may be lower than the stored one. */
  private adoptStart({ startOffset }: Manifest): void {
    const { log, partition } = this;
    if (log.isInUse && log.isTiered && partition.truncation === null && !partition.isHeld) {
      log.raiseLogStart(Math.min(startOffset, log.localStartOffset, log.highWatermark));
    }
  }

  /** @param key Set for a download of a data object. */
  private onLoaded(error: unknown, key?: string): void {
    if (this.isStopped) return;
    const { stats } = this.context;
    const { lost, view: { manifest } } = this;
    if (error !== null) {
      stats.fail(this.reading, error);
      const isLost = isStoreError(error, "missing") || isStoreError(error, "corrupt");
      this.lost = isLost && manifest !== null ? { key, version: manifest.version } : null;
    } else if (lost === null || lost.version !== manifest?.version || (key && key === lost.key)) {
      stats.clear(this.reading);
      this.lost = null;
    }
    if (manifest !== null) this.adoptStart(manifest);
    this.partition.notify();
  }

  read(options: ReadOptions, upperOffset: number): RemoteRecords | "pending" | "local" {
    const { manifest } = this.view;
    if (manifest?.cuts !== undefined && options.offset >= this.replacedOffset(manifest)) {
      throw new KafkaError("KAFKA_STORAGE_ERROR", "Another cluster has replaced these records");
    }
    return this.reader.read(options, upperOffset);
  }

  /** After a takeover, the manifest has the other cluster's records until the leader has written it. */
  private replacedOffset(manifest: Manifest): number {
    const image = this.context.image();
    const { generation } = incarnationOf(image)!;
    const isPending = manifest.writer.generation < generation && successionOf(image) === "takeover";
    return cutAfter(manifest, isPending ? predecessorOf(image) : generation);
  }

  tieredEndOffset(): number {
    return this.reader.lookUp(() => this.view.require().endOffset);
  }

  findByTimestamp(timestamp: number, search: BatchSearch): TimestampedOffset | null {
    return this.reader.lookUp(() => this.reader.findByTimestamp(timestamp, search));
  }

  maxTimestamp(): number {
    return this.reader.lookUp(() => this.reader.maxTimestamp());
  }

  requireWritable(): void {
    this.leader?.requireWritable();
  }

  requireNoRetry(batch: BatchView): void {
    this.evicted.requireNoRetry(batch);
  }

  async rebuildFollower(offset: number): Promise<void> {
    const { io, logs, stats, logger } = this.context;
    const { log, partition, partition: { leaderEpoch }, view: { objects } } = this;
    const counts = stats.of(partition.topic);
    const truncateFully = (offset: number) => {
      log.setMarker(UNVERIFIED_MARKER, true);
      return logs.truncateFullyAndStartAt(log, offset);
    };
    const exclusively = (work: () => Promise<void>) => {
      const isCurrent = partition.leaderEpoch === leaderEpoch && log === this.log && log.isTiered;
      if (!isCurrent || partition.truncation !== null) {
        throw new OvertakenError("the log or its leader changed during the rebuild");
      }
      return partition.runTruncation(work);
    };
    const isFromEnd = this.context.config.boolean("follower.fetch.last.tiered.offset.enable");
    counts.buildAuxStateRequests++;
    try {
      const manifest = await this.readOwnManifest();
      if (manifest.endOffset < offset) {
        throw new StoreError(
          "missing",
          `the object store lacks records of ${log.name} that the leader has uploaded; set ` +
            "takhin.remote.url to the same store on every broker",
        );
      }
      const rebuild = { log, manifest, objects, io, truncateFully };
      await restartFromStore(rebuild, isFromEnd ? Infinity : offset, exclusively);
      stats.clear(this.reading);
      logger.info("log continues after its remote records", {
        log: log.name,
        offset: log.logEndOffset,
      });
    } catch (error) {
      if (error instanceof OvertakenError) throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
      counts.buildAuxStateErrors++;
      if (!this.isStopped) stats.fail(this.reading, error);
      throw error;
    }
  }

  stop(): void {
    this.isStopped = true;
    if (this.leader !== null) this.leader.writer.isStopped = true;
    this.task.stop();
    this.audit.reset();
    this.context.stats.clear(this.compacting);
    this.context.stats.clear(this.reading);
    this.context.cache.evictAll(this.view.objects.prefix);
  }
}
