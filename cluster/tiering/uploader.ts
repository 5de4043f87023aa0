/** Uploads the committed records of a leader's log, and lists them in the manifest. */
import { GROUP_METADATA_TOPIC } from "../../config/internal_topics.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { isStoreError } from "../../lib/object_store/object_store.ts";
import { BATCH_HEADER_BYTES, BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { DATA_SUFFIX, newObjectName } from "../../storage/remote/layout.ts";
import {
  continuationOffset,
  type Entry,
  type Manifest,
  type OffsetRange,
  totalsOf,
  withEntries,
} from "../../storage/remote/manifest.ts";
import {
  CorruptUploadError,
  type UploadJob,
  type UploadResult,
} from "../../storage/remote/remote_io.ts";
import {
  eligibleEnd,
  mergeSmallEntries,
  nextRange,
  type UploadRange,
} from "../../storage/remote/upload_plan.ts";
import { offsetFileName, PRODUCER_SNAPSHOT_SUFFIX } from "../../storage/segment/file_names.ts";
import type { Partition } from "../replicas/partition.ts";
import { longIntervalMs, taskIntervalMs, type TieringContext } from "./context.ts";
import { type ManifestWriter, OvertakenError } from "./manifest_writer.ts";
import { OffsetChanges } from "./offset_changes.ts";
import { cleanedOffsetOf, staleEnd } from "./stale_copy.ts";
import type { UploadLag } from "./upload_lag.ts";

const SEGMENT_REPLACED = "the segment was compacted or deleted while it was being uploaded";

/** A compacted log is uploaded again once its copy is this much larger, or after this many long intervals. */
const REWRITE_SIZE_RATIO = 1.1;
const REWRITE_LONG_INTERVALS_MAX = 24;

/** Objects that are stored, but not known to be listed. */
interface Uploaded {
  readonly results: readonly UploadResult[];
  /** The manifest's end offset when they were planned. */
  readonly endOffset: number;
  /** Whether they continue the listed objects, replace some of them, or replace all. */
  readonly kind: "next" | "range" | "all";
  readonly rewrite: Manifest["rewrite"];
}

export class Uploader {
  /** Retained after a failed swap, so that the retry uploads nothing. */
  private uploaded: Uploaded | null = null;
  /** The last monotonic time at which the uploads were known to be ahead of compaction. */
  private aheadOfCleanerMs = -Infinity;
  /**
   * After a failure, a rewrite that only saves space is postponed until this time, so that it does
   * not block the uploads of new records.
   */
  private rewriteAfterMs = -Infinity;
  private offsetChanges: OffsetChanges | null = null;

  /** @param onOrphan Called if an object may have been left that no manifest lists. */
  constructor(
    private readonly context: TieringContext,
    private readonly partition: Partition,
    private readonly writer: ManifestWriter,
    private readonly lag: UploadLag,
    private readonly onOrphan: () => void,
  ) {}

  private get log(): PartitionLog {
    return this.partition.log;
  }

  private get nextOffset(): number {
    return Math.max(continuationOffset(this.writer.manifest), this.log.logStartOffset);
  }

  get hasUnlisted(): boolean {
    return this.uploaded !== null;
  }

  /** Whether `step` may have work. It reads no file. */
  get mayBeDue(): boolean {
    const { log, nextOffset } = this;
    if (this.uploaded !== null) return true;
    if (!log.config.remote?.copies) return false;
    return this.isRewriteDue() || this.writer.view.lost !== null ||
      nextOffset < log.lastStableOffset;
  }

  /** Estimates the age of the records that an earlier leader has left, from the first one's timestamp. */
  async inheritLag(epochStartOffset: number): Promise<void> {
    const { nextOffset } = this;
    if (nextOffset >= epochStartOffset) return;
    const timestamp = await this.read((log) => {
      const header = new Uint8Array(BATCH_HEADER_BYTES);
      const from = Math.max(nextOffset, log.localStartOffset);
      const slice = log.read(from, 1, log.logEndOffset, true);
      return slice?.copyTo(header, 0) ? new BatchView(header).maxTimestamp : 0;
    });
    this.lag.backdate(epochStartOffset, Math.min(timestamp, this.context.clock.now()));
  }

  /** Uploads and lists the next range if it is due. Returns whether it did. */
  async step(): Promise<boolean> {
    if (this.uploaded === null && this.mayBeDue) this.uploaded = await this.uploadDue();
    if (this.uploaded === null) return false;
    await this.list(this.uploaded);
    this.uploaded = null;
    return true;
  }

  private async read<T>(read: (log: PartitionLog) => T): Promise<T> {
    const { log } = this;
    return await log.newRead().run(() => {
      this.writer.requireLeading();
      if (log !== this.log) throw new OvertakenError("the log was replaced during the upload");
      return read(log);
    });
  }

  private async uploadDue(): Promise<Uploaded | null> {
    const { log, writer: { view, view: { lost }, manifest: { endOffset } } } = this;
    if (log.lastStableOffset < endOffset) return null;
    const isLocal = log.logStartOffset >= log.localStartOffset;
    // After a failure, new records are uploaded until the next audit reports the loss again.
    view.lost = null;
    if (this.isRewriteDue()) {
      if (isLocal) return await this.uploadAll();
      return await this.uploadAgain({ baseOffset: log.localStartOffset, nextOffset: endOffset });
    }
    if (lost === null) return await this.uploadNext();
    this.context.logger.warn("uploading records again that the object store has lost", {
      log: log.name,
      ...lost,
    });
    return await (log.config.compact && isLocal ? this.uploadAll() : this.uploadAgain(lost));
  }

  /** Must be read before an upload starts, because the policy may change during it. */
  private get plannedRewrite(): Manifest["rewrite"] {
    const { rewrite } = this.writer.manifest;
    if (this.log.config.compact) return { ...rewrite, isFinal: false };
    const cleanedOffset = Math.max(rewrite.cleanedOffset, this.cleanedOffset);
    return { ...rewrite, cleanedOffset, isFinal: true };
  }

  /** Replaces the objects that overlap a range, except those with evicted records. */
  private async uploadAgain({ baseOffset, nextOffset }: OffsetRange): Promise<Uploaded> {
    const { log, plannedRewrite: rewrite, writer: { manifest, view: { objects } } } = this;
    const listed = await Array.fromAsync(objects.extentsIn(manifest, baseOffset, nextOffset));
    const startOffset = listed.map((each) => Math.max(each.baseOffset, log.logStartOffset))
      .find((offset) => offset >= log.localStartOffset);
    const results = startOffset === undefined
      ? []
      : await this.uploadRange(startOffset, listed.at(-1)!.nextOffset);
    return { kind: "range", results, endOffset: manifest.endOffset, rewrite };
  }

  private async uploadRange(startOffset: number, endOffset: number): Promise<UploadResult[]> {
    const results: UploadResult[] = [];
    for (let offset = startOffset; offset < endOffset;) {
      const range = await this.read((log) => nextRange(log, offset, endOffset));
      if (range === null || offset < this.log.localStartOffset) {
        this.onOrphan();
        throw new OvertakenError("segments were deleted while they were being uploaded");
      }
      results.push(await this.upload(range, results.at(-1)?.entry ?? null));
      offset = range.nextOffset;
    }
    return results;
  }

  /**
   * Exempts commits that repeat an earlier offset from the upload deadline. They are uploaded with
   * the next change, or with their segment.
   */
  private async deferRepeatedCommits(): Promise<void> {
    const changes = this.offsetChanges ??= new OffsetChanges(this.context);
    // All partitions of the topic become due together, and each may read megabytes.
    await this.context.scheduler.yield("background");
    try {
      const bytes = await this.read((log) => changes.read(log, this.nextOffset));
      await this.context.scheduler.run(changes.scan(bytes), "background");
    } catch (error) {
      // The retry uploads these records without a comparison.
      changes.skipTo(this.log.lastStableOffset);
      throw error;
    }
    if (changes.changedEnd <= this.nextOffset) this.lag.clearBefore(changes.scannedEnd);
  }

  private async uploadNext(): Promise<Uploaded | null> {
    if (this.partition.topic === GROUP_METADATA_TOPIC) await this.deferRepeatedCommits();
    const rewrite = this.plannedRewrite;
    const { clock, config } = this.context;
    const { entries, endOffset } = this.writer.manifest;
    const range = await this.read((log) => {
      const { nextOffset } = this;
      const upperOffset = Math.min(log.lastStableOffset, eligibleEnd(log, nextOffset, clock.now()));
      const range = nextRange(log, nextOffset, upperOffset);
      // Use the age at the next check, so that the upload starts before the lag limit is exceeded.
      const ageMs = (this.lag.ageMs(nextOffset, clock.now()) ?? -Infinity) + taskIntervalMs(config);
      const isDue = range !== null &&
        (range.isComplete || ageMs >= (log.config.remote?.lagMs ?? 0));
      return isDue ? mergeSmallEntries(log, range, entries) : null;
    });
    if (range === null) return null;
    const previous = entries.find(({ nextOffset }) => nextOffset === range.baseOffset) ?? null;
    return { kind: "next", results: [await this.upload(range, previous)], endOffset, rewrite };
  }

  private get cleanedOffset(): number {
    return cleanedOffsetOf(this.context.logs, this.log);
  }

  /**
   * Compaction removes a tombstone `delete.retention.ms` after it has removed the earlier records of
   * that key. If the store has one of those but misses the tombstone, a restore brings the key back.
   */
  private mayMissTombstones(safeSinceMs: number): boolean {
    return this.context.clock.monotonic() - safeSinceMs >= this.log.config.deleteRetentionMs / 2;
  }

  private isRewriteDue(): boolean {
    const { clock, config } = this.context;
    const { log, cleanedOffset, writer: { manifest } } = this;
    if (log.lastStableOffset < manifest.endOffset) return false;
    if (!log.config.compact) return staleEnd(this.context.logs, log, manifest) > 0;
    if (log.logStartOffset < log.localStartOffset) return false;
    if (cleanedOffset <= this.nextOffset) this.aheadOfCleanerMs = clock.monotonic();
    else if (this.mayMissTombstones(this.aheadOfCleanerMs)) return true;
    if (cleanedOffset <= manifest.rewrite.cleanedOffset) return false;
    if (clock.monotonic() < this.rewriteAfterMs) return false;
    const intervals = (clock.now() - manifest.rewrite.timeMs) / longIntervalMs(config);
    const hasShrunk = totalsOf(manifest).logBytes >= log.size * REWRITE_SIZE_RATIO;
    return intervals >= (hasShrunk ? 1 : REWRITE_LONG_INTERVALS_MAX);
  }

  /** Uploads a compacted log from its start, to replace all earlier objects in one swap. */
  private async uploadAll(): Promise<Uploaded | null> {
    const { clock } = this.context;
    const { log, cleanedOffset, writer: { manifest: { endOffset } } } = this;
    const { lastStableOffset, segments: { closed } } = log;
    const startedMs = clock.monotonic();
    const isFinal = !log.config.compact;
    let results: UploadResult[];
    try {
      results = await this.uploadRange(log.logStartOffset, lastStableOffset);
      const isUnchanged = closed.every((each) =>
        log.segments.locate(each.baseOffset).segment === each
      );
      if (results.length === 0) return null;
      if (!isFinal && !isUnchanged && this.mayMissTombstones(startedMs)) {
        throw new OvertakenError("the log was compacted while it was being uploaded");
      }
    } catch (error) {
      this.onOrphan();
      this.rewriteAfterMs = clock.monotonic() + longIntervalMs(this.context.config);
      throw error;
    }
    const rewrite = { timeMs: clock.now(), cleanedOffset, isFinal };
    return { kind: "all", results, endOffset, rewrite };
  }

  private async upload(range: UploadRange, previous: Entry | null): Promise<UploadResult> {
    const { io, uploads, stats } = this.context;
    const { writer, log } = this;
    // The manifest must have this writer before its first object exists.
    if (!writer.hasFenced) await writer.swap(writer.manifest);
    // After a power failure, the store must not have records that the only replica has lost.
    if (log.durableOffset < range.nextOffset) await log.sync();
    const isInLog = () =>
      log === this.log && log.segments.locate(range.baseOffset).segment === range.segment;
    const counts = stats.of(this.partition.topic);
    const result = await uploads.run(async () => {
      const job = await this.read(() => isInLog() ? this.jobFor(range, previous) : null);
      if (job === null) throw new OvertakenError(SEGMENT_REPLACED);
      counts.copyRequests++;
      return await io.upload(job).catch((error) => {
        this.onOrphan();
        if (!isInLog()) throw new OvertakenError(SEGMENT_REPLACED);
        counts.copyErrors++;
        // A corrupt encrypted copy has another path, and does not mean that the segment is corrupt.
        if (!(error instanceof CorruptUploadError) || error.path !== job.segmentPath) throw error;
        range.segment.suspect(error.message);
        throw corruptionError(error.message, log);
      });
    });
    // The file was opened by its path, which may have belonged to a compacted segment by then.
    if (isInLog() && !writer.isStopped) {
      counts.copyBytes += result.entry.logBytes;
      return result;
    }
    this.onOrphan();
    await writer.view.objects.delete([result.entry.name]);
    throw new OvertakenError(SEGMENT_REPLACED);
  }

  private jobFor(range: UploadRange, previous: Entry | null): UploadJob {
    const { config, random, cacheFiles } = this.context;
    const { log, writer } = this;
    const { segment, baseOffset, nextOffset, position, endPosition } = range;
    if (segment.integrity.needsRepair) {
      throw corruptionError(`${segment.logPath} must be repaired before it is uploaded`, log);
    }
    const isWhole = position === 0 && endPosition === segment.size;
    const snapshot = offsetFileName(segment.baseOffset, PRODUCER_SNAPSHOT_SUFFIX);
    const { cipher = KEYLESS } = this.context.logs.logEnvironment;
    return {
      prefix: writer.view.objects.prefix,
      name: newObjectName(baseOffset, writer.leaderEpoch, DATA_SUFFIX, random),
      segmentPath: segment.logPath,
      position,
      endPosition,
      baseOffset,
      nextOffset,
      contiguousFrom: log.integrity === null ? undefined : log.segments.contiguousFrom,
      digest: isWhole ? segment.integrity.knownDigest : null,
      aborted: log.segments.abortedBetween(baseOffset, nextOffset),
      snapshotPath: joinPath(log.directory, snapshot),
      previous,
      producerIdExpirationMs: log.config.producerIdExpirationMs,
      spoolPath: cacheFiles.newSpoolPath(),
      keys: log.config.remote?.encrypts && !segment.isEncrypted ? cipher.keysInUse : undefined,
      storageClass: config.text("takhin.remote.storage.class"),
      bytesPerSecond: config.number("remote.log.manager.copy.max.bytes.per.second"),
    };
  }

  private async list(uploaded: Uploaded): Promise<void> {
    const { kind, results, endOffset, rewrite } = uploaded;
    const { log, writer, writer: { manifest } } = this;
    // A swap whose response was lost may have succeeded.
    if (manifest.entries.some(({ name }) => name === results.at(-1)?.entry.name)) return;
    if (manifest.endOffset !== endOffset || log.config.remote === null) return this.onOrphan();
    const changed = await this.withUploaded(manifest, uploaded);
    await writer.swap({
      ...changed,
      rewrite,
      maxProducerId: results.reduce(
        (max, each) => Math.max(max, each.maxProducerId),
        manifest.maxProducerId,
      ),
      epochs: log.leaderEpochs.all.filter(({ startOffset }) => startOffset < changed.endOffset),
    });
    if (kind === "all") this.aheadOfCleanerMs = this.context.clock.monotonic();
  }

  private async withUploaded(manifest: Manifest, { kind, results }: Uploaded): Promise<Manifest> {
    const entries = results.map(({ entry }) => entry);
    const nowMs = this.context.clock.now();
    if (entries.length === 0) return manifest;
    if (kind !== "range") return withEntries(manifest, entries, nowMs, kind === "all");
    this.onOrphan(); // Pages become unlisted.
    try {
      return await this.writer.view.objects.replaced(manifest, entries, nowMs);
    } catch (error) {
      // Another page has been lost, so a retry needs a larger range.
      if (isStoreError(error, "missing")) this.uploaded = null;
      throw error;
    }
  }
}

function corruptionError(problem: string, { directory }: PartitionLog): CorruptBatchError {
  return new CorruptBatchError(
    `${problem}; uploads continue after a repair from another replica. If there is none, stop ` +
      `the node and run \`takhin log repair ${directory} --apply\`, which drops the corrupt records`,
  );
}
