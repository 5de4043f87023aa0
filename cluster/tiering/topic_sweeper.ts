/**
 * Deletes the objects of deleted topics. It compares the store with the metadata instead of reacting
 * to a deletion, so neither an outage nor a crash can make it miss one.
 */
import { listPages } from "../../lib/object_store/object_store.ts";
import { MANIFEST_NAME, topicIdOfPrefix, TOPICS_PREFIX } from "../../storage/remote/layout.ts";
import { PartitionObjects } from "../../storage/remote/partition_objects.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import type { ClusterTask } from "./cluster_tasks.ts";
import { longIntervalMs, taskIntervalMs, type TieringContext } from "./context.ts";

/** After a deletion, the store is swept again at these multiples of the task interval, for late uploads. */
const FOLLOW_UP_INTERVALS = [0, 2, 10];

/** A short task interval must not make an idle cluster list the store all the time. */
const PERIOD_MS_MIN = 10 * 60_000;

export class TopicSweeper implements ClusterTask {
  readonly operation = "deleting the objects of deleted topics";
  /** When to sweep, on the monotonic clock. Ascending. */
  private dueMs = [-Infinity];

  constructor(private readonly context: TieringContext) {}

  onTopicsRemoved(): void {
    const { clock, config } = this.context;
    this.dueMs = FOLLOW_UP_INTERVALS.map((count) =>
      clock.monotonic() + count * taskIntervalMs(config)
    );
  }

  isDue(): boolean {
    return this.context.clock.monotonic() >= this.dueMs[0];
  }

  async run(): Promise<void> {
    const { io, claim, clock, image } = this.context;
    const { dueMs } = this;
    const startedMs = clock.monotonic();
    await claim.require();
    // One topic that cannot be deleted must not block the others.
    let failure: unknown = null;
    for await (const { prefixes } of listPages(io, TOPICS_PREFIX, true)) {
      for (const prefix of prefixes) {
        const topicId = topicIdOfPrefix(prefix);
        if (topicId === null || image().topicsById.has(topicId)) continue;
        await this.sweep(prefix, topicId).catch((error) => failure ??= error);
      }
    }
    if (failure !== null) throw failure;
    if (dueMs !== this.dueMs) return;
    const later = dueMs.filter((ms) => ms > startedMs);
    this.dueMs = later.length > 0 ? later : [clock.monotonic() + this.periodMs];
  }

  private get periodMs(): number {
    return Math.max(PERIOD_MS_MIN, longIntervalMs(this.context.config));
  }

  private async sweep(topicPrefix: string, topicId: string): Promise<void> {
    const { io, claim, logger } = this.context;
    const { generation } = await claim.renew();
    const partitions: string[] = [];
    for await (const { prefixes } of listPages(io, topicPrefix, true)) partitions.push(...prefixes);
    const isDeleted = await this.inParallel(partitions, async (prefix) => {
      const { manifest, tag } = await new PartitionObjects(io, prefix).readManifest();
      // A leader writes the manifest before any other object.
      if (tag !== null) {
        if (manifest.writer.generation !== generation) return false;
        if (!isDeletedAfter(this.context.image(), topicId, manifest.metadataOffset)) return false;
      }
      await this.deletePartition(prefix);
      return true;
    });
    if (isDeleted) {
      logger.info("deleted the remote objects of a deleted topic", { prefix: topicPrefix });
    } else {logger.warn("keeping remote objects of a topic that this cluster does not know", {
        prefix: topicPrefix,
      });}
  }

  /** Returns whether `work` returned true for all partitions. */
  private async inParallel(
    partitions: readonly string[],
    work: (prefix: string) => Promise<boolean>,
  ): Promise<boolean> {
    const owner = {};
    const all = partitions.map((prefix) => this.context.deletions.run(() => work(prefix), owner));
    await Promise.allSettled(all);
    return (await Promise.all(all)).every((isDone) => isDone);
  }

  /** The manifest goes last, because it proves that the other objects may be deleted. */
  private async deletePartition(prefix: string): Promise<void> {
    const { io } = this.context;
    const manifestKey = prefix + MANIFEST_NAME;
    for await (const { objects } of listPages(io, prefix)) {
      const keys = objects.map(({ key }) => key).filter((key) => key !== manifestKey);
      if (keys.length > 0) await io.delete(keys);
    }
    await io.delete([manifestKey]);
  }
}

/** An image that has passed the topic's creation and lacks the topic proves its deletion. */
function isDeletedAfter(image: MetadataImage, topicId: string, metadataOffset: number): boolean {
  return image.offset >= metadataOffset && !image.topicsById.has(topicId);
}
