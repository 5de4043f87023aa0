/** Uploads the committed records of a leader's log, and lists them in the manifest. */
import { joinPath } from "../../lib/fs/files.ts";
import { BATCH_HEADER_BYTES, BatchView, CorruptBatchError } from "../../protocol/records/batch.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { DATA_SUFFIX, newObjectName } from "../../storage/remote/layout.ts";
import {
  continuationOffset,
  type Entry,
  type Manifest,
  totalsOf,
  withEntries,
} from "../../storage/remote/manifest.ts";
import type { UploadJob, UploadResult } from "../../storage/remote/remote_io.ts";
import {
  mergeSmallEntries,
  nextRange,
  type UploadRange,
} from "../../storage/remote/upload_plan.ts";
import { offsetFileName, PRODUCER_SNAPSHOT_SUFFIX } from "../../storage/segment/file_names.ts";
import type { Partition } from "../replicas/partition.ts";
import { longIntervalMs, taskIntervalMs, type TieringContext } from "./context.ts";
import { type ManifestWriter, OvertakenError } from "./manifest_writer.ts";
import type { UploadLag } from "./upload_lag.ts";

/** A compacted log is uploaded again once its copy is this much larger, or after this many long intervals. */
const REWRITE_SIZE_RATIO = 1.1;
const REWRITE_LONG_INTERVALS_MAX = 24;

/** Objects that are stored, but not known to be listed. */
interface Uploaded {
  readonly results: readonly UploadResult[];
  /** The manifest's end offset when they were planned. */
  readonly endOffset: number;
  readonly rewrite?: Manifest["rewrite"];
}

export class Uploader {
  /** Retained after a failed swap, so that the retry uploads nothing. */
  private uploaded: Uploaded | null = null;
  /** When compaction was last seen not to have passed the uploaded records, on the monotonic clock. */
  private aheadOfCleanerMs = -Infinity;
  /** A rewrite that only saves space waits until then after a failure, so that new records are uploaded. */
  private rewriteAfterMs = -Infinity;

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
    return (log.config.compact && this.isRewriteDue()) || nextOffset < log.lastStableOffset;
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
    if (this.uploaded === null && this.mayBeDue) {
      this.uploaded = this.log.config.compact && this.isRewriteDue()
        ? await this.uploadAll()
        : await this.uploadNext();
    }
    if (this.uploaded === null) return false;
    await this.list(this.uploaded);
    this.uploaded = null;
    return true;
  }

  private async read<T>(read: (log: PartitionLog) => T): Promise<T> {
    const { log } = this;
    return await log.newRead().run(() => {
      this.writer.requireLeading();
      if (log !== this.log) throw new OvertakenError();
      return read(log);
    });
  }

  private async uploadNext(): Promise<Uploaded | null> {
    const { clock, config } = this.context;
    const { entries, endOffset } = this.writer.manifest;
    const range = await this.read((log) => {
      const { nextOffset } = this;
      const range = nextRange(log, nextOffset, log.lastStableOffset);
      // The next check would be too late.
      const ageMs = (this.lag.ageMs(nextOffset, clock.now()) ?? -Infinity) + taskIntervalMs(config);
      const isDue = range !== null &&
        (range.isComplete || ageMs >= (log.config.remote?.lagMs ?? 0));
      return isDue ? mergeSmallEntries(log, range, entries) : null;
    });
    if (range === null) return null;
    const previous = entries.find(({ nextOffset }) => nextOffset === range.baseOffset) ?? null;
    return { results: [await this.upload(range, previous)], endOffset };
  }

  private get cleanedOffset(): number {
    const { log } = this;
    const directory = this.context.logs.directories.find(({ logs }) => logs.has(log));
    return directory?.cleanedOffset(log) ?? 0;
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
    if (log.logStartOffset < log.localStartOffset) return false;
    if (log.lastStableOffset < manifest.endOffset) return false;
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
    const results: UploadResult[] = [];
    try {
      for (let offset = log.logStartOffset; offset < lastStableOffset;) {
        const range = await this.read((log) => nextRange(log, offset, lastStableOffset));
        if (range === null || offset < log.localStartOffset) break;
        results.push(await this.upload(range, results.at(-1)?.entry ?? null));
        offset = range.nextOffset;
      }
      const isUnchanged = closed.every((each) =>
        log.segments.locate(each.baseOffset).segment === each
      );
      const isComplete = (results.at(-1)?.entry.nextOffset ?? 0) >= lastStableOffset;
      if (results.length === 0) return null;
      if (!isComplete || (!isUnchanged && this.mayMissTombstones(startedMs))) {
        throw new OvertakenError("the log was compacted while it was being uploaded");
      }
    } catch (error) {
      this.onOrphan();
      this.rewriteAfterMs = clock.monotonic() + longIntervalMs(this.context.config);
      throw error;
    }
    return { results, endOffset, rewrite: { timeMs: clock.now(), cleanedOffset } };
  }

  private async upload(range: UploadRange, previous: Entry | null): Promise<UploadResult> {
    const { io, uploads, stats } = this.context;
    const { writer, log } = this;
    // The sweeper treats objects without a manifest as those of a deleted topic.
    if (!writer.hasFenced) await writer.swap(writer.manifest);
    // After a power failure, the store must not have records that the only replica has lost.
    if (log.durableOffset < range.nextOffset) await log.sync();
    const isInLog = () =>
      log === this.log && log.segments.locate(range.baseOffset).segment === range.segment;
    const counts = stats.of(this.partition.topic);
    const result = await uploads.run(async () => {
      const job = await this.read(() => isInLog() ? this.jobFor(range, previous) : null);
      if (job === null) throw new OvertakenError();
      counts.copyRequests++;
      return await io.upload(job).catch((error) => {
        this.onOrphan();
        if (!isInLog()) throw new OvertakenError();
        counts.copyErrors++;
        if (error.message.startsWith(job.segmentPath)) range.segment.suspect(error.message);
        throw error;
      });
    });
    // The file was opened by its path, which may have belonged to a compacted segment by then.
    if (isInLog() && !writer.isStopped) {
      counts.copyBytes += result.entry.logBytes;
      return result;
    }
    this.onOrphan();
    await writer.view.objects.delete([result.entry.name]);
    throw new OvertakenError();
  }

  private jobFor(range: UploadRange, previous: Entry | null): UploadJob {
    const { config, random, cacheFiles } = this.context;
    const { log, writer } = this;
    const { segment, baseOffset, nextOffset, position, endPosition } = range;
    if (segment.integrity.needsRepair) {
      throw new CorruptBatchError(`${segment.logPath} must be repaired before it is uploaded`);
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
      contiguousFrom: log.integrity?.parts.segments.contiguousFrom,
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

  private async list({ results, endOffset, rewrite }: Uploaded): Promise<void> {
    const { log, writer, writer: { manifest } } = this;
    const entries = results.map(({ entry }) => entry);
    const last = entries.at(-1)!;
    // A swap whose response was lost may have succeeded.
    if (manifest.entries.some(({ name }) => name === last.name)) return;
    if (manifest.endOffset !== endOffset || log.config.remote === null) return this.onOrphan();
    await writer.swap({
      ...withEntries(manifest, entries, this.context.clock.now(), rewrite !== undefined),
      rewrite: rewrite ?? manifest.rewrite,
      maxProducerId: results.reduce(
        (max, each) => Math.max(max, each.maxProducerId),
        manifest.maxProducerId,
      ),
      epochs: log.leaderEpochs.all.filter(({ startOffset }) => startOffset < last.nextOffset),
    });
    if (rewrite === undefined) return;
    this.aheadOfCleanerMs = this.context.clock.monotonic();
  }
}
