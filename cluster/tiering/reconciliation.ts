/** Makes a leader's log continue the stored records, so that each offset has one history. */
import { isCoordinatorTopic } from "../../config/internal_topics.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import { epochAt } from "../../storage/log/leader_epoch_cache.ts";
import { staysLocal } from "../../storage/log/log_config.ts";
import { EVICTED_MARKER, UNVERIFIED_MARKER } from "../../storage/log/remote_markers.ts";
import {
  commonEndOffset,
  type Comparison,
  haveDifferentRecords,
} from "../../storage/remote/common_records.ts";
import { compareHistory, conflictsAt, type History } from "../../storage/remote/log_history.ts";
import {
  continuationOffset,
  cutAfter,
  emptied,
  extentsOf,
  type Manifest,
  withCut,
} from "../../storage/remote/manifest.ts";
import { completeTransactions, rebuildAsLeader } from "../../storage/remote/rebuild_log.ts";
import { incarnationOf, predecessorOf, successionOf } from "../image/incarnation.ts";
import type { Partition } from "../replicas/partition.ts";
import { predatesDisabling, type TieringContext } from "./context.ts";
import type { ManifestWriter } from "./manifest_writer.ts";
import { StoreDivergedError } from "./ownership.ts";

export class Reconciliation {
  /** @param epochStartOffset The log end offset when this broker became the leader. */
  constructor(
    private readonly context: TieringContext,
    private readonly partition: Partition,
    private readonly writer: ManifestWriter,
    private readonly epochStartOffset: number,
  ) {}

  /** Requires a loaded manifest. Ends the partition's hold, or throws `StoreError`. */
  async run(): Promise<void> {
    const { partition, writer } = this;
    await partition.truncation;
    writer.requireLeading();
    this.requireEvictedRecords();
    if (writer.isOfEarlierGeneration) await this.succeed();
    if (this.mustFence) await writer.swap(writer.manifest);
    const history = await this.compare(writer.manifest);
    if (history === "contains") {
      if (this.isHeld) await this.restore(completeTransactions);
    } else if (this.isHeld || history === "behind") await this.rebuild();
    else await this.handleDivergence();
    const { log } = partition;
    const { manifest } = writer;
    log.leaderEpochs.prepend(manifest.epochs);
    log.leaderEpochs.truncateFromStart(log.logStartOffset);
    // A gap means that records expired before they were uploaded, and a crash lost the new start.
    const hasGap = continuationOffset(manifest) < log.localStartOffset;
    const startOffset = hasGap ? log.localStartOffset : manifest.startOffset;
    log.raiseLogStart(Math.min(startOffset, log.highWatermark));
    log.setMarker(UNVERIFIED_MARKER, false);
    if (this.isHeld) this.release();
    else partition.notify();
  }

  /** Compares the log with the store before the cluster has claimed it. */
  async preview(): Promise<History> {
    const { manifest } = await this.context.loads.run(() => this.writer.view.read());
    await this.partition.truncation;
    const image = this.context.image();
    const isEarlier = manifest.writer.generation < incarnationOf(image)!.generation;
    if (isEarlier && successionOf(image) === "takeover") return "contains";
    const history = await this.compare(manifest);
    // The crash may have lost the log start offset.
    const { log } = this.partition;
    if (history === "contains" && !isEarlier) {
      log.raiseLogStart(Math.min(manifest.startOffset, log.highWatermark));
    }
    return history;
  }

  /** Holds the partition for `run`. If another cluster owns the store, it serves reads again. */
  async holdUntilClaimed(): Promise<void> {
    this.hold();
    await this.context.claim.require().catch((error) => {
      this.writer.requireLeading();
      if (error instanceof StoreDivergedError) this.release();
      throw error;
    });
  }

  /** A mirror's hold does not count, because it does not mean that the log is unverified. */
  private get isHeld(): boolean {
    return this.partition.isHeldBy("tiering");
  }

  private hold(): void {
    this.writer.requireLeading();
    this.partition.hold("tiering");
    this.partition.notify();
    this.context.onHoldChanged();
  }

  private release(): void {
    this.partition.release("tiering");
    this.context.onHoldChanged();
  }

  /** A log that has been served is "behind" only if replacing it loses none of its records. */
  private async compare(manifest: Manifest): Promise<History> {
    const { partition, writer } = this;
    writer.requireLeading();
    const history = compareHistory(partition.log, manifest);
    if (history === "contains" && this.hasOverwritten(manifest)) return "diverged";
    if (history !== "behind" || this.isHeld) return history;
    const isDifferent = await haveDifferentRecords(this.comparisonWith(manifest));
    writer.requireLeading();
    return isDifferent || partition.log.logEndOffset > this.epochStartOffset ? "diverged" : history;
  }

  /** A coordinator does not wait for the store, so it may have reused the last offsets of its backup. */
  private hasOverwritten({ epochs, endOffset }: Manifest): boolean {
    const { topic, log } = this.partition;
    const stored = epochAt(epochs, endOffset - 1);
    return isCoordinatorTopic(topic) && !this.isHeld && stored >= 0 &&
      epochAt(log.leaderEpochs.all, endOffset - 1) > stored;
  }

  private comparisonWith(manifest: Manifest): Comparison {
    const { objects } = this.writer.view;
    return { log: this.partition.log, manifest, objects, io: this.context.io };
  }

  /** Checks the manifest of an earlier generation, which a copy of this cluster may have continued. */
  private async succeed(): Promise<void> {
    const { writer } = this;
    const comparison = this.comparisonWith(writer.manifest);
    const { log, manifest, objects } = comparison;
    const later = manifest.epochs.find(({ epoch }) => epoch > writer.leaderEpoch);
    if (this.isHeld && later === undefined) return;
    if (successionOf(this.context.image()) !== "takeover") {
      if (later !== undefined || await haveDifferentRecords(comparison)) {
        await this.handleDivergence();
      }
      return;
    }
    // The other cluster's retention must not delete local records.
    const isReplaced = manifest.startOffset > Math.max(log.logStartOffset, log.localStartOffset);
    // The other cluster may have replaced records that this one has evicted.
    const replacedOffset = Math.min(
      cutAfter(manifest, predecessorOf(this.context.image())),
      manifest.epochs.find(({ startOffset }) => conflictsAt(log, manifest, startOffset))
        ?.startOffset ?? Infinity,
    );
    const common = this.isHeld
      ? await objects.truncated(manifest, later!.startOffset)
      : isReplaced || staysLocal(log.config)
      ? { ...await objects.truncated(manifest, 0), startOffset: 0, endOffset: 0, epochs: [] }
      : await objects.truncated(
        manifest,
        Math.min(replacedOffset, await commonEndOffset(comparison)),
      );
    this.requireEvictedRecords(common);
    if (common.endOffset < manifest.endOffset) {
      const fields = { log: log.name, from: common.endOffset, to: manifest.endOffset };
      this.context.logger.warn("discarding remote records after a takeover", fields);
    }
    await writer.swap(withCut(common, incarnationOf(this.context.image())!.generation));
  }

  /**
   * A held leader may lack committed records, which an earlier leader could still upload. After
   * tiered storage was disabled, the write that empties the manifest could still arrive.
   */
  private get mustFence(): boolean {
    const { partition, writer } = this;
    return this.isHeld || writer.isOfEarlierGeneration ||
      (writer.exists && predatesDisabling(writer.manifest, partition, this.context));
  }

  /** Accepting the wrong store, or an old copy, would drop all evicted records from the log. */
  private requireEvictedRecords(manifest = this.writer.manifest): void {
    const { partition: { log }, writer: { exists } } = this;
    const missingOffset = Math.max(log.logStartOffset, continuationOffset(manifest));
    if (!log.hasMarker(EVICTED_MARKER) || missingOffset >= log.localStartOffset) return;
    throw new StoreError(
      "missing",
      `the object store has ${exists ? "an incomplete" : "no"} manifest for ${log.name}, whose ` +
        `offsets ${missingOffset} to ${log.localStartOffset - 1} are not on the disk either; ` +
        "check takhin.remote.url, or accept their loss by deleting the records before offset " +
        log.localStartOffset,
    );
  }

  /** The local records have been served. They replace the stored ones only if that loses no others. */
  private async handleDivergence(): Promise<void> {
    const { partition: { log }, writer, context: { logger, clock } } = this;
    const isLocal = !this.isHeld && log.logStartOffset >= log.localStartOffset;
    // A coordinator cannot be made to wait for the operator, and its backup must continue.
    const isBackup = isLocal && isCoordinatorTopic(this.partition.topic);
    if (isBackup || extentsOf(writer.manifest).length === 0) {
      logger.warn("replacing a remote copy that differs from the log", { log: log.name });
      return await writer.swap(emptied(writer.manifest, clock.now()));
    }
    throw new StoreDivergedError(
      `the object store and the log of ${log.name} have different records at the same offsets; ` +
        "to keep only its local ones, disable tiered storage for the topic and enable it again",
      (await this.context.claim.require()).generation,
    );
  }

  private async rebuild(): Promise<void> {
    const { logger, stats } = this.context;
    const { partition, partition: { log }, writer } = this;
    log.setMarker(UNVERIFIED_MARKER, true);
    if (!this.isHeld) {
      this.hold();
      await writer.swap(writer.manifest);
    }
    logger.warn("rebuilding log from the object store, which has records that the log lacks", {
      log: log.name,
      endOffset: log.logEndOffset,
      remoteEndOffset: continuationOffset(writer.manifest),
    });
    const counts = stats.of(partition.topic);
    counts.buildAuxStateRequests++;
    await this.restore(rebuildAsLeader).catch((error) => {
      counts.buildAuxStateErrors++;
      throw error;
    });
  }

  /** Modifies the log of a held leader. */
  private async restore(modify: typeof rebuildAsLeader): Promise<void> {
    const { logs, io, clock } = this.context;
    const { partition, partition: { log }, writer } = this;
    const { manifest, view: { objects } } = writer;
    const truncateFully = (offset: number) => {
      writer.requireLeading();
      return logs.truncateFullyAndStartAt(log, offset);
    };
    const rebuild = { log, manifest, objects, io, truncateFully };
    await partition.runTruncation(() => modify(rebuild, writer.leaderEpoch, clock.now()));
    if (log.durableOffset >= log.logEndOffset) partition.onFlushed(log.logEndOffset);
    writer.requireLeading();
  }
}
