/**
 * Recovers one log: validates every batch after the recovery point, rebuilds the indexes, and drops
 * what a crash left incomplete (`LogLoader` and `LogSegment.recover` in Kafka).
 *
 * Unlike Kafka, it keeps every valid record. Corruption that a crash does not explain is reported
 * and left to a repair (ADR 6), and no batch of the log is modified.
 *
 * It does a lot of blocking I/O, so it should run in a dedicated thread. It can be aborted or
 * killed at any time, and the next run reaches the same result.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { JobAbortedError, type JobContext } from "../../lib/async/jobs.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import type { EpochEntry } from "../text_formats.ts";
import { LeaderEpochCache } from "../log/leader_epoch_cache.ts";
import { offsetFileName, TXN_INDEX_SUFFIX } from "../segment/file_names.ts";
import { OpenFiles } from "../segment/open_files.ts";
import { ProducerSnapshots, snapshotOffsetsAmong } from "../producer/producer_snapshots.ts";
import { ProducerState } from "../producer/producer_state.ts";
import { Segment } from "../segment/segment.ts";
import type { UnwrittenIndexes } from "../segment/segment_indexes.ts";
import { readNextOffset } from "../segment/segment_scan.ts";
import { TailCache } from "../segment/tail_cache.ts";
import { partitionDirectoryName } from "../topic_partition.ts";
import { describeFault } from "./batch_check.ts";
import type { LogCorruption } from "./corruption.ts";
import { rewriteSegment } from "./rewrite_segment.ts";
import { describeLost, examineSegment, readableEnd, type Verdict } from "./examine_segment.ts";
import type { InvalidRange } from "./scan_segment.ts";
import { recoverTransactions, replayInSteps } from "./replay.ts";
import { RecoveryDamage } from "./recovery_damage.ts";
import type { RecoveryJob, RecoveryResult } from "./recovery.ts";

/** Maximum number of open segment files. */
const OPEN_FILES_MAX = 4;

/** A log with more bytes to scan, or with more producers, gets a snapshot file at its end. */
const DEFERRED_SNAPSHOT_BYTES_MAX = 1024 * 1024;
const DEFERRED_PRODUCERS_MAX = 128;

/** Bytes read between two progress events. */
const PROGRESS_BYTES = 16 * 1024 * 1024;

/**
 * Recovers a log. Throws `JobAbortedError`, an I/O error, or `MalformedFileError` if the leader
 * epoch checkpoint is malformed.
 */
export function recoverLog(
  files: FileSystem,
  job: RecoveryJob,
  context: Pick<JobContext<number>, "emit" | "isAborted">,
): RecoveryResult {
  const recovery = new LogRecovery(files, job, context);
  try {
    return recovery.run();
  } finally {
    recovery.close();
  }
}

class LogRecovery {
  private readonly segments: Segment[];
  private readonly scanned: ReadonlySet<number>;
  private readonly reports: string[] = [];
  private readonly rewritten: number[] = [];
  /** Leader epochs found in batches but missing from the checkpoint. */
  private readonly epochs: EpochEntry[] = [];
  /** Base offsets of scanned segments that contain transaction markers. */
  private readonly withMarkers = new Set<number>();
  private readonly openFiles: OpenFiles;
  private readonly damage: RecoveryDamage;
  private bytesUnreported = 0;
  private isTruncated = false;
  private hasLostBatches = false;
  /** Whether a scanned batch has a producer ID. */
  private hasProducers = false;
  /** The offset after the last segment, once that has been scanned. */
  private scannedEndOffset: number | null = null;
  private unwrittenIndexes: UnwrittenIndexes | undefined;
  private hasReplacedTransactions = false;

  constructor(
    private readonly files: FileSystem,
    private readonly job: RecoveryJob,
    private readonly context: Pick<JobContext<number>, "emit" | "isAborted">,
  ) {
    this.scanned = new Set(job.scanned);
    this.openFiles = new OpenFiles(files, OPEN_FILES_MAX);
    this.segments = job.baseOffsets.map((baseOffset, i) => {
      const segment = this.open(baseOffset);
      segment.indexes.markUnchecked(job.baseOffsets[i + 1] ?? Infinity);
      return segment;
    });
    this.damage = new RecoveryDamage(files, job, this.segments);
  }

  private open(baseOffset: number): Segment {
    const { files, openFiles, job } = this;
    return new Segment({
      files,
      openFiles,
      tail: new TailCache(0),
      directory: job.directory,
      baseOffset,
      indexIntervalBytes: job.indexIntervalBytes,
      indexBytesMax: job.segmentIndexBytes,
      rollJitterMs: 0,
      createdMs: job.nowMs,
      readsAroundErrors: job.repair !== undefined,
      report: (message) => void this.reports.push(message),
    }).open();
  }

  close(): void {
    for (const segment of this.segments) segment.close();
  }

  run(): RecoveryResult {
    const leaderEpochs = new LeaderEpochCache(this.files, this.job.directory);
    const trackEpoch = ({ leaderEpoch, baseOffset }: BatchView) => {
      // A batch is visited before the next one can reveal that its header is corrupt.
      const lastStart = this.epochs.at(-1)?.startOffset ?? -1;
      if (this.damage.covers(lastStart)) this.epochs.pop();
      const latestEpoch = this.epochs.at(-1)?.epoch ?? leaderEpochs.latestEpoch;
      if (leaderEpoch <= latestEpoch || this.damage.hasEpochAt(baseOffset)) return;
      this.epochs.push({ epoch: leaderEpoch, startOffset: baseOffset });
    };
    const faulty = new Map<number, Verdict>();
    for (const at of this.segments.keys()) {
      if (!this.scanned.has(this.segments[at].baseOffset)) continue;
      const verdict = this.scan(at, trackEpoch);
      if (verdict.action === "offline") return this.result(verdict.corruption);
      if (verdict.action === "keep") this.finish(at, verdict);
      else faulty.set(at, verdict);
      if (verdict.action === "refetch") break;
    }
    // The scan found no corruption, so it is now safe to modify the log.
    if (faulty.size > 0) this.dropLost(faulty, trackEpoch);
    const defersEpochs = this.canDeferEpochs(leaderEpochs);
    for (const { epoch, startOffset } of this.epochs) leaderEpochs.assign(epoch, startOffset);
    if (!defersEpochs) leaderEpochs.persist();
    // One listing is much cheaper than probing for each file that may be missing.
    const names = this.unchangedNames ??
      new Set(this.files.list(this.job.directory).map(({ name }) => name));
    this.recoverTransactions(names);
    const result = this.recoverProducers(snapshotOffsetsAmong(names));
    if (defersEpochs && result.corruption === null && this.canDeferWrites) {
      return { ...result, unwrittenEpochs: this.epochs };
    }
    leaderEpochs.persist();
    return result;
  }

  /**
   * Whether rebuilt state may stay in memory, as it did before the crash. That requires an intact
   * log, from which the next recovery rebuilds the same state. The metadata log and offline tools,
   * whose jobs have no `repair`, always write it.
   */
  private get canDeferWrites(): boolean {
    return this.job.repair !== undefined && this.isIntact;
  }

  private get isIntact(): boolean {
    return !this.isTruncated && !this.hasLostBatches && this.damage.isEmpty;
  }

  /** The job's file names, unless a segment, a transaction index or the inventory has changed. */
  private get unchangedNames(): ReadonlySet<string> | undefined {
    const isUnchanged = this.isIntact && !this.hasReplacedTransactions &&
      !this.damage.hasReplacedInventory;
    return isUnchanged ? this.job.names : undefined;
  }

  /** Writing the epochs costs two fsyncs. Only those after the recovery point are found again. */
  private canDeferEpochs({ latest }: LeaderEpochCache): boolean {
    const { epochs, damage } = this;
    if (epochs.length === 0 || !this.canDeferWrites) return false;
    const { startOffset } = epochs[0];
    return startOffset >= damage.fsyncedOffset && startOffset > (latest?.startOffset ?? -1);
  }

  /** Replacing a snapshot costs more than replaying a short tail that is scanned anyway. */
  private canDeferSnapshot(replayedFrom: number, { endOffset, entries }: ProducerState): boolean {
    const { fsyncedOffset } = this.damage;
    return this.canDeferWrites && replayedFrom >= fsyncedOffset && endOffset > fsyncedOffset &&
      this.job.bytes <= DEFERRED_SNAPSHOT_BYTES_MAX && entries.size <= DEFERRED_PRODUCERS_MAX;
  }

  /** Removes the batches that a crash left incomplete, from the segments with these indexes. */
  private dropLost(faulty: Map<number, Verdict>, trackEpoch: (batch: BatchView) => void): void {
    const [[firstAt, first]] = faulty;
    if (first.action !== "drop") return this.truncateLog(firstAt, first);
    this.hasLostBatches = true;
    this.damage.beforeDropping(firstAt, true);
    this.removeSnapshotsAfter(first.nextOffset);
    for (const [at, verdict] of faulty) {
      if (verdict.lost[0].end < this.segments[at].size) {
        this.dropHoles(at, verdict.lost);
        this.finish(at, this.scan(at, trackEpoch));
      } else {
        this.truncateTail(at, verdict);
        this.finish(at, verdict);
      }
    }
  }

  /**
   * Later snapshots include the lost batches, and would cause their retries to be treated as
   * duplicates.
   */
  private removeSnapshotsAfter(offset: number): void {
    new ProducerSnapshots(this.files, this.job.directory).retain((snapshotOffset) =>
      snapshotOffset <= offset
    );
  }

  /** Writes a segment's rebuilt indexes, unless the open log takes them over. */
  private finish(at: number, { nextOffset }: Verdict): void {
    const segment = this.segments[at];
    const nextBase = this.segments.at(at + 1)?.baseOffset ?? nextOffset;
    if (
      nextOffset < nextBase &&
      nextOffset >= Math.max(this.damage.fsyncedOffset, this.logStartOffset)
    ) {
      // A power failure may have shortened the segment. A compacted log is replayed from its start,
      // because a snapshot may list a transaction as open whose marker is gone.
      this.hasLostBatches = true;
      this.removeSnapshotsAfter(this.job.isCompacted ? this.segments[0].baseOffset : nextOffset);
    }
    this.damage.onScanned(at, nextOffset);
    this.rewritten.push(segment.baseOffset);
    if (at === this.segments.length - 1) {
      this.scannedEndOffset = nextOffset;
      const canDefer = this.canDeferWrites && nextOffset > this.damage.fsyncedOffset;
      this.unwrittenIndexes = canDefer ? segment.indexes.unwrittenEntries() : undefined;
      if (this.unwrittenIndexes !== undefined) return;
    }
    segment.finalize();
    if (nextOffset <= this.job.recoveryPoint) this.sync(...segment.paths.slice(0, 3));
  }

  /** Rebuilds the transaction indexes of the scanned segments. */
  private recoverTransactions(names: ReadonlySet<string>): void {
    const { withMarkers, damage } = this;
    const scanned = this.segments.filter(({ baseOffset }) =>
      this.scanned.has(baseOffset) && !damage.hasIntactTransactions(baseOffset)
    );
    const rebuilt: number[] = [];
    for (const { baseOffset, transactionIndex, integrity } of scanned) {
      if (withMarkers.has(baseOffset) || integrity.isDamaged) rebuilt.push(baseOffset);
      else if (names.has(offsetFileName(baseOffset, TXN_INDEX_SUFFIX))) {
        transactionIndex.replace([]);
        this.hasReplacedTransactions = true;
      }
    }
    if (rebuilt.length === 0) return;
    this.hasReplacedTransactions = true;
    const producers = this.createProducerState();
    producers.loadBefore(damage.replayStartFor(rebuilt[0]), this.logStartOffset);
    damage.rebuildTransactions(producers.endOffset, rebuilt, () => {
      recoverTransactions(this.segments, new Set(rebuilt), producers, () => this.throwIfAborted());
    });
  }

  private get logStartOffset(): number {
    const { logStartOffset, isTiered } = this.job;
    return isTiered ? logStartOffset : Math.max(logStartOffset, this.segments[0]?.baseOffset ?? 0);
  }

  private get logEndOffset(): number {
    if (this.isIntact && this.scannedEndOffset !== null) return this.scannedEndOffset;
    return this.segments.length === 0 ? 0 : readNextOffset(this.segments.at(-1)!);
  }

  /** Whether the scan has validated all batches from `offset` on, and none has a producer ID. */
  private hasNoProducersFrom(offset: number): boolean {
    const { segments, scanned } = this;
    return this.isIntact && !this.hasProducers &&
      segments.every(({ baseOffset }, at) =>
        scanned.has(baseOffset) || (segments[at + 1]?.baseOffset ?? Infinity) <= offset
      );
  }

  private createProducerState(snapshotOffsets?: number[]): ProducerState {
    const { files, job } = this;
    const name = partitionDirectoryName(job.partition);
    return new ProducerState(files, job.directory, name, snapshotOffsets);
  }

  private result(corruption: LogCorruption | null, producers?: ProducerState): RecoveryResult {
    const { rewritten, reports, isTruncated, job, segments, unwrittenIndexes } = this;
    const result = {
      corruption,
      reports,
      rewritten,
      recentBatches: producers?.recentBatches ?? [],
      ...job.repair && { repair: this.damage.output, unwrittenIndexes },
    };
    if (!job.isReplicated) return result;
    if (corruption === null) return { ...result, isTruncated };
    return { ...result, readableEnd: readableEnd(segments, () => this.throwIfAborted()) };
  }

  /** Validates a segment's batches and rebuilds its indexes in memory. */
  private scan(at: number, trackEpoch: (batch: BatchView) => void): Verdict {
    const segment = this.segments[at];
    segment.resetIndexes();
    // The transaction index may be torn. It is rebuilt at the end.
    segment.transactionIndex.reset();
    const onProgress = () => this.throwIfAborted();
    const visitLater = (batch: BatchView) => {
      trackEpoch(batch);
      onProgress();
    };
    const visit = (batch: BatchView, position: number) => {
      segment.indexBatch(batch, position);
      trackEpoch(batch);
      this.hasProducers ||= batch.hasProducerId;
      if (batch.isControl && batch.hasProducerId) this.withMarkers.add(segment.baseOffset);
      this.progress(batch.size);
    };
    return examineSegment({ ...this.damage.startScan(at), visit, visitLater, onProgress }, at);
  }

  /** Files below the recovery point are never fsynced again, so that must happen here. */
  private sync(...paths: readonly string[]): void {
    for (const path of paths) {
      const file = this.files.openExisting(path);
      try {
        file.sync();
      } finally {
        file.close();
      }
    }
  }

  private progress(bytes: number): void {
    this.throwIfAborted();
    this.bytesUnreported += bytes;
    if (this.bytesUnreported < PROGRESS_BYTES) return;
    this.context.emit(this.bytesUnreported);
    this.bytesUnreported = 0;
  }

  private throwIfAborted(): void {
    if (this.context.isAborted()) throw new JobAbortedError("log recovery was aborted");
  }

  /** Truncates a torn write at the end of a segment. */
  private truncateTail(at: number, { end, nextOffset, lost }: Verdict): void {
    const segment = this.segments[at];
    const { size, baseOffset } = segment;
    segment.truncate(end, nextOffset);
    // Otherwise a power failure could bring the truncated bytes back among newly appended batches.
    segment.syncNow();
    this.reports.push(
      at < this.segments.length - 1
        ? describeLost(baseOffset, lost)
        : `truncated ${size - end} invalid bytes from segment ${baseOffset}; the log end ` +
          `offset is ${nextOffset}`,
    );
  }

  /** Truncates the log at a segment's first fault. Later segments are deleted, newest first. */
  private truncateLog(at: number, verdict: Verdict): void {
    const { action, end, nextOffset, lost } = verdict;
    const { files, segments, job } = this;
    this.isTruncated = true;
    this.damage.beforeDropping(at, false);
    this.removeSnapshotsAfter(nextOffset);
    const hasLater = segments.length > at + 1;
    while (segments.length > at + 1) {
      const segment = segments.pop()!;
      segment.close();
      for (const path of segment.paths) files.remove(path);
    }
    // If later segments came back after a power failure, the log would have a gap.
    if (hasLater) files.syncDirectory(job.directory);
    segments[at].truncate(end, nextOffset);
    segments[at].syncNow();
    this.finish(at, verdict);
    const cause = lost.length === 0
      ? "the following records are missing"
      : `a batch there ${describeFault(lost[0].kind)}`;
    const reason = action === "refetch"
      ? "another replica is in the ISR or eligible to lead"
      : "a replicated log cannot have a hole";
    this.reports.push(`truncated to offset ${nextOffset}: ${cause}, and ${reason}`);
  }

  /** Rewrites a segment without its lost ranges, and reopens it. */
  private dropHoles(at: number, lost: readonly InvalidRange[]): void {
    const { files, job } = this;
    const { baseOffset } = this.segments[at];
    this.segments[at].close();
    rewriteSegment(files, {
      directory: job.directory,
      baseOffset,
      omitted: lost,
      transactions: [], // The transaction index is rebuilt at the end.
      nowMs: job.nowMs,
      onBatch: () => this.throwIfAborted(),
    });
    this.segments[at] = this.open(baseOffset);
    this.reports.push(describeLost(baseOffset, lost));
  }

  /** Replays the producer state to the log end offset, and writes or returns a snapshot of it. */
  private recoverProducers(snapshotOffsets?: number[]): RecoveryResult {
    const { job, segments } = this;
    const { logStartOffset, logEndOffset } = this;
    if (logEndOffset <= logStartOffset) return this.result(null);
    const producers = this.createProducerState(snapshotOffsets);
    const { snapshotCount } = producers;
    producers.removeStraySnapshots(new Set(segments.map(({ baseOffset }) => baseOffset)));
    producers.reload(logStartOffset, logEndOffset, job.nowMs, job.producerIdExpirationMs);
    const from = producers.endOffset;
    try {
      this.damage.rebuildProducers(from, () => {
        if (this.hasNoProducersFrom(from)) return;
        for (const _ of replayInSteps(segments, producers, logEndOffset)) this.throwIfAborted();
      });
      producers.endOffset = logEndOffset;
    } catch (error) {
      const found = this.findCorruption(from);
      if (found === null) throw error;
      const { at, verdict } = found;
      if (verdict.action === "offline") return this.result(verdict.corruption);
      this.truncateLog(at, verdict);
      return this.recoverProducers();
    }
    if (this.canDeferSnapshot(from, producers)) {
      const unwrittenSnapshot = { offset: logEndOffset, entries: producers.snapshotEntries };
      const names = producers.snapshotCount === snapshotCount ? this.unchangedNames : undefined;
      return { ...this.result(null, producers), unwrittenSnapshot, names };
    }
    producers.takeSnapshot();
    return this.result(null, producers);
  }

  /** Returns the first corrupt segment from `offset` onward. */
  private findCorruption(offset: number): { at: number; verdict: Verdict } | null {
    const { job, segments } = this;
    const onProgress = () => this.throwIfAborted();
    const log = { job, segments, fsyncedOffset: job.recoveryPoint, visit: onProgress, onProgress };
    for (const at of segments.keys()) {
      if ((segments[at + 1]?.baseOffset ?? Infinity) <= offset) continue;
      // `rebuildProducers` does not throw for corruption that it can leave to a repair.
      const verdict = examineSegment({ ...log, canRepair: false, isKnown: false }, at);
      if (verdict.lost.length === 0) continue;
      return verdict.action === "offline" || verdict.action === "refetch" ? { at, verdict } : null;
    }
    return null;
  }
}
