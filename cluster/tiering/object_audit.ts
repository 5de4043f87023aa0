/**
 * Checks that the store still has the objects that a manifest lists: periodically on the leader, and
 * on every replica before it evicts their records. The uploader replaces them if it can.
 */
import { findInternalTopic } from "../../config/internal_topics.ts";
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import { MANIFEST_NAME } from "../../storage/remote/layout.ts";
import type { Manifest, StoredExtent } from "../../storage/remote/manifest.ts";
import type { Partition } from "../replicas/partition.ts";
import { longIntervalMs, taskIntervalMs, type TieringContext } from "./context.ts";
import type { ManifestView } from "./manifest_view.ts";

/** Internal topics, and partitions with a problem, are audited after this many task intervals. */
const SHORT_INTERVALS = 20;

/** An object that was uploaded within this many task intervals is not checked before an eviction. */
const RECENT_INTERVALS = 2;

export class ObjectAudit {
  /** Set if the stored manifest is missing, or older than the leader's. */
  isManifestLost = false;
  /** An object that could not be read, although a listing may include it. */
  private unreadable: string | null = null;
  /** On the monotonic clock. */
  private dueMs = -Infinity;
  private isRunning = false;
  /** Increases at each reset, so that the results of earlier requests are ignored. */
  private resets = 0;

  /** @param onLoss Called if the leader has something to repair. */
  constructor(
    private readonly context: TieringContext,
    private readonly partition: Partition,
    private readonly view: ManifestView,
    private readonly onLoss: () => void,
  ) {}

  private get auditing(): string {
    return `checking the objects of ${this.partition.log.name}`;
  }

  private get evicting(): string {
    return `evicting segments of ${this.partition.log.name}`;
  }

  /** Called when the leader changes or the replica stops. */
  reset(): void {
    this.resets++;
    this.dueMs = -Infinity;
    this.isManifestLost = false;
    this.view.lost = this.unreadable = null;
    this.context.stats.clear(this.auditing);
    this.clearEvictionProblem();
  }

  clearEvictionProblem(): void {
    if (this.context.stats.problems.size > 0) this.context.stats.clear(this.evicting);
  }

  /** Makes the next tick audit the partition. */
  request(): void {
    this.dueMs = -Infinity;
  }

  /** Starts an audit of the leader's manifest if one is due. */
  tick(manifest: Manifest): void {
    if (!this.isRunning && this.context.clock.monotonic() >= this.dueMs) void this.run(manifest);
  }

  private async run(manifest: Manifest): Promise<void> {
    const { clock, config, deletions, stats } = this.context;
    const { resets } = this;
    const soonMs = clock.monotonic() + SHORT_INTERVALS * taskIntervalMs(config);
    const isInternal = findInternalTopic(this.partition.topic, config) !== undefined;
    this.dueMs = isInternal ? soonMs : clock.monotonic() + longIntervalMs(config);
    this.isRunning = true;
    try {
      // Listings share a limit with deletions, so that they delay no upload and no election.
      if (manifest.version > 0) await deletions.run(() => this.audit(manifest, resets));
      stats.clear(this.auditing);
    } catch (error) {
      if (resets !== this.resets) return;
      this.dueMs = isStoreError(error, "unavailable") ? -Infinity : Math.min(this.dueMs, soonMs);
      stats.fail(this.auditing, error);
    } finally {
      this.isRunning = false;
    }
  }

  private async audit(known: Manifest, resets: number): Promise<void> {
    const { view, view: { objects } } = this;
    if (resets !== this.resets) return;
    const { manifest } = await objects.readManifest();
    const lost = manifest.version < known.version ? null : await this.findLost(manifest);
    if (resets !== this.resets) return;
    if (lost === null) {
      this.isManifestLost = true;
      this.onLoss();
      throw new StoreError("missing", `${objects.prefix}${MANIFEST_NAME} is missing or outdated`);
    }
    const { logStartOffset, localStartOffset } = this.partition.log;
    const isLocal = ({ baseOffset }: StoredExtent) =>
      Math.max(baseOffset, logStartOffset) >= localStartOffset;
    const first = lost.find(isLocal);
    view.lost = first
      ? { baseOffset: first.baseOffset, nextOffset: lost.at(-1)!.nextOffset }
      : null;
    if (first !== undefined) this.onLoss();
    if (lost.length === 0) return;
    const evicted = lost.findLast((each) => !isLocal(each));
    throw evicted === undefined
      ? this.lossError(
        lost[0],
        "this broker has its records, and uploads them unless copying is disabled",
      )
      : this.lossError(evicted, `recover the object, or ${acceptLoss(evicted)}`);
  }

  private async findLost(manifest: Manifest): Promise<StoredExtent[]> {
    const { view, view: { objects } } = this;
    const sizes = await objects.listSizes();
    const names = new Set<string>();
    for await (const extent of objects.extentsIn(manifest, this.partition.log.logStartOffset)) {
      const { name, storedBytes } = extent;
      const isIntact = "chunks" in extent && sizes.get(name) === storedBytes;
      if (!isIntact || name === this.unreadable) names.add(name);
    }
    if (names.size === 0) return [];
    // The leader may have retired and deleted some of them during the listing.
    const lost: StoredExtent[] = [];
    const current = objects.extentsIn(view.manifest ?? manifest, this.partition.log.logStartOffset);
    for await (const extent of current) if (names.has(extent.name)) lost.push(extent);
    return lost;
  }

  /** Returns whether the store has the objects of the local records below `endOffset`. */
  async confirm(manifest: Manifest, endOffset: number): Promise<boolean> {
    const { resets, partition: { log }, context: { stats } } = this;
    try {
      const startOffset = Math.max(log.logStartOffset, log.localStartOffset);
      const lost = await this.findUnreadable(manifest, startOffset, endOffset);
      if (lost !== null && lost.name !== this.unreadable) this.request();
      this.unreadable = lost?.name ?? null;
      if (lost === null) return true;
      throw this.lossError(
        lost,
        "this replica retains its records; if the leader does not upload them again, recover " +
          `the object, make this broker the leader, or ${acceptLoss(lost)}`,
      );
    } catch (error) {
      if (resets === this.resets) stats.fail(this.evicting, error);
      return false;
    }
  }

  private async findUnreadable(
    manifest: Manifest,
    startOffset: number,
    endOffset: number,
  ): Promise<StoredExtent | null> {
    const { clock, config, io, loads } = this.context;
    const { objects } = this.view;
    const recentMs = RECENT_INTERVALS * taskIntervalMs(config);
    for await (const extent of objects.extentsIn(manifest, startOffset, endOffset)) {
      if (!("chunks" in extent)) return extent;
      if (Math.abs(clock.now() - extent.uploadedMs) < recentMs) continue;
      try {
        await loads.run(() => io.readFooter(objects.prefix + extent.name, extent));
      } catch (error) {
        if (isStoreError(error, "missing") || isStoreError(error, "corrupt")) return extent;
        throw error;
      }
    }
    return null;
  }

  private lossError({ name, baseOffset, nextOffset }: StoredExtent, remedy: string): StoreError {
    return new StoreError(
      "missing",
      `${this.view.objects.prefix}${name} with offsets ${baseOffset} to ${nextOffset - 1} is ` +
        `missing or corrupt; ${remedy}`,
    );
  }
}

function acceptLoss({ nextOffset }: StoredExtent): string {
  return `accept the loss by deleting the records before offset ${nextOffset}`;
}
