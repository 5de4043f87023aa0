/**
 * Removes a partition's objects. A listed object is retired by a swap first and deleted later, so
 * neither a crash nor an old leader can leave the manifest pointing at a deleted object.
 */
import {
  isObjectName,
  leaderEpochOfName,
  newObjectName,
  PAGE_SUFFIX,
} from "../../storage/remote/layout.ts";
import {
  PAGE_ENTRIES,
  pageAcross,
  type RetiredObject,
  summarize,
  TAIL_ENTRIES,
  withPage,
  withStart,
} from "../../storage/remote/manifest.ts";
import type { Partition } from "../replicas/partition.ts";
import { longIntervalMs, taskIntervalMs, type TieringContext } from "./context.ts";
import type { ManifestWriter } from "./manifest_writer.ts";

const DELETIONS_PER_STEP_MAX = 1000;

/** A partition that deletes objects is also scanned for orphans after this many long intervals. */
const SCAN_LONG_INTERVALS = 24;

/** An abandoned upload can arrive late, so the scan is repeated after this many task intervals. */
const FOLLOW_UP_INTERVALS = [10, 60];

export class ObjectCleanup {
  /** Whether the store may have objects that no manifest lists, such as those of a killed leader. */
  private mayHaveOrphans = true;
  private scannedMs = 0;
  /** When to scan again, on the monotonic clock. Ascending. */
  private followUpsMs: readonly number[] = [];
  /** A log start offset of a pruned backup, and the end of the records that made pruning possible. */
  private pruning: { readonly startOffset: number; readonly endOffset: number } | null = null;

  constructor(
    private readonly context: TieringContext,
    private readonly partition: Partition,
    private readonly writer: ManifestWriter,
  ) {}

  /** Called if an upload has failed, or if its object will not be listed. */
  onOrphan(): void {
    this.mayHaveOrphans = true;
    this.expectLateUploads();
  }

  /** Schedules scans for uploads that may still be in flight, such as those of an earlier leader. */
  expectLateUploads(): void {
    const { clock, config } = this.context;
    const nowMs = clock.monotonic();
    this.followUpsMs = FOLLOW_UP_INTERVALS.map((count) => nowMs + count * taskIntervalMs(config));
  }

  get hasScheduledScan(): boolean {
    return this.followUpsMs.length > 0 && this.writer.exists;
  }

  private get isScanDue(): boolean {
    const isFollowUpDue = this.context.clock.monotonic() >= (this.followUpsMs[0] ?? Infinity);
    return (this.mayHaveOrphans || isFollowUpDue) && this.writer.exists;
  }

  private get isStartBehind(): boolean {
    const { writer, partition: { log } } = this;
    return log.config.remote !== null && writer.exists &&
      writer.manifest.startOffset < this.storableStart();
  }

  /**
   * The share coordinator prunes a record once a later one replaces it. The store must keep the
   * record until it also has the later one, or a restore would find neither.
   */
  private storableStart(): number {
    const { writer: { manifest }, partition: { log } } = this;
    const isPruned = log.config.remote?.isBackup && !log.config.compact;
    if (!isPruned || log.logStartOffset >= log.lastStableOffset) return log.logStartOffset;
    if (this.pruning === null || this.pruning.startOffset <= manifest.startOffset) {
      this.pruning = { startOffset: log.logStartOffset, endOffset: log.lastStableOffset };
    }
    const { startOffset, endOffset } = this.pruning;
    return manifest.endOffset >= endOffset ? startOffset : manifest.startOffset;
  }

  private get deletable(): RetiredObject[] {
    const untilMs = this.context.clock.now() - this.partition.log.config.fileDeleteDelayMs;
    return this.writer.manifest.retired.filter(({ retiredMs }) => retiredMs <= untilMs);
  }

  /** Whether one of the steps has work. */
  get isDue(): boolean {
    return this.isStartBehind || this.isPageDue || this.deletable.length > 0 || this.isScanDue;
  }

  private get isPageDue(): boolean {
    return this.writer.manifest.entries.length >= PAGE_ENTRIES + TAIL_ENTRIES;
  }

  /** Records the log start offset in the manifest, and retires the objects below it. */
  async advanceStart(): Promise<boolean> {
    if (!this.isStartBehind) return false;
    const { writer, writer: { manifest }, partition: { log: { leaderEpochs } } } = this;
    const startOffset = this.storableStart();
    const epochs = leaderEpochs.all.filter((each) => each.startOffset < manifest.endOffset);
    const page = pageAcross(manifest, startOffset);
    const entries = page === undefined ? [] : await writer.view.objects.readPage(page);
    // After a power failure, new records must not get offsets below the stored start.
    const { log } = this.partition;
    if (log.durableOffset < startOffset) await log.sync();
    const nowMs = this.context.clock.now();
    await writer.swap({ ...withStart(manifest, startOffset, entries, nowMs), epochs });
    return true;
  }

  /** Moves the oldest entries to a page, so that the manifest stays small. */
  async writePage(): Promise<boolean> {
    if (!this.isPageDue) return false;
    const { writer, writer: { manifest } } = this;
    const entries = manifest.entries.slice(0, PAGE_ENTRIES);
    const { random } = this.context;
    const name = newObjectName(entries[0].baseOffset, writer.leaderEpoch, PAGE_SUFFIX, random);
    try {
      await writer.view.objects.writePage(name, entries);
      await writer.swap(withPage(manifest, summarize(name, entries)));
    } catch (error) {
      this.onOrphan();
      throw error;
    }
    return true;
  }

  async deleteRetired(): Promise<boolean> {
    const { clock, config } = this.context;
    const { writer, writer: { manifest } } = this;
    const deleted = new Set(this.deletable.slice(0, DELETIONS_PER_STEP_MAX));
    if (deleted.size === 0) return false;
    const names = Array.from(deleted, ({ name }) => name);
    await this.counted(names, () => writer.view.objects.deleteRetired(names));
    await writer.swap({
      ...manifest,
      retired: manifest.retired.filter((each) => !deleted.has(each)),
    });
    // The upload of an earlier leader may have arrived after the last scan.
    const scanMs = SCAN_LONG_INTERVALS * longIntervalMs(config);
    const isDrained = manifest.entries.length === 0 && manifest.pages.length === 0;
    if (isDrained || clock.monotonic() - this.scannedMs >= scanMs) this.mayHaveOrphans = true;
    return true;
  }

  /** No object of this leader may be waiting to be listed. */
  async deleteOrphans(): Promise<boolean> {
    const { writer, writer: { manifest, view: { objects } } } = this;
    if (!this.isScanDue) return false;
    const startedMs = this.context.clock.monotonic();
    const unlisted = await this.context.deletions.run(() => objects.findUnlisted(manifest));
    const { leaderEpoch } = writer.firstWriter;
    const orphans = unlisted.filter((name) =>
      isObjectName(name) && leaderEpochOfName(name) >= leaderEpoch
    );
    if (orphans.length > 0) {
      // If this succeeds, no other leader has written since the listing, and none can list them.
      await writer.swap(manifest);
      await this.counted(orphans, () => objects.delete(orphans));
    }
    this.mayHaveOrphans = false;
    this.followUpsMs = this.followUpsMs.filter((ms) => ms > startedMs);
    this.scannedMs = this.context.clock.monotonic();
    return true;
  }

  private async counted(names: readonly string[], remove: () => Promise<void>): Promise<void> {
    const counts = this.context.stats.of(this.partition.topic);
    counts.deleteRequests += names.length;
    try {
      await this.context.deletions.run(remove);
    } catch (error) {
      counts.deleteErrors += names.length;
      throw error;
    }
  }
}
