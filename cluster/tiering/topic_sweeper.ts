/**
 * Deletes the objects of deleted topics. It compares the store with the controller's tombstones instead
 * of reacting to a deletion, so neither an outage nor a crash can make it miss one.
 */
import { listPages } from "../../lib/object_store/object_store.ts";
import {
  isPartitionKey,
  MANIFEST_NAME,
  topicIdOfPrefix,
  TOPICS_PREFIX,
} from "../../storage/remote/layout.ts";
import { deletedTopicsOf } from "../image/topic_tombstones.ts";
import type { ClusterTask } from "./cluster_tasks.ts";
import { longIntervalMs, taskIntervalMs, type TieringContext } from "./context.ts";

/** After a deletion, the store is swept again at these multiples of the task interval, for late uploads. */
const FOLLOW_UP_INTERVALS = [0, 2, 10];

/** A short task interval must not make an idle cluster list the store all the time. */
const PERIOD_MS_MIN = 10 * 60_000;

const NAMES_SHOWN_MAX = 5;

export class TopicSweeper implements ClusterTask {
  readonly operation = "deleting the objects of deleted topics";
  /** When to sweep, on the monotonic clock. Ascending. */
  private dueMs = [-Infinity];
  private reportedCount = 0;

  constructor(private readonly context: TieringContext) {}

  onTopicsRemoved(): void {
    const { clock, config } = this.context;
    this.dueMs = FOLLOW_UP_INTERVALS.map((count) =>
      clock.monotonic() + count * taskIntervalMs(config)
    );
  }

  isDue(): boolean {
    return this.context.clock.monotonic() >= this.dueMs[0] && !this.context.claim.hasTwin;
  }

  async run(): Promise<void> {
    const { io, claim, clock, image, logger } = this.context;
    const { dueMs } = this;
    const startedMs = clock.monotonic();
    await claim.require();
    const isDeleted = deletedTopicsOf(image());
    const unknown = { count: 0, examples: [] as string[] };
    // One topic that cannot be deleted must not block the others.
    let failure: unknown = null;
    for await (const { prefixes } of listPages(io, TOPICS_PREFIX, true)) {
      for (const prefix of prefixes) {
        const topicId = topicIdOfPrefix(prefix) ?? "";
        if (image().topicsById.has(topicId)) continue;
        if (isDeleted(prefix)) await this.sweep(prefix).catch((error) => failure ??= error);
        else if (unknown.count++ < NAMES_SHOWN_MAX) unknown.examples.push(prefix);
      }
    }
    if (failure !== null) throw failure;
    if (dueMs !== this.dueMs || claim.hasTwin) return;
    if (unknown.count > this.reportedCount) {
      logger.warn(
        "keeping remote objects of a topic that this cluster does not know, or foreign ones",
        {
          count: unknown.count,
          prefixes: unknown.examples.join(),
        },
      );
    }
    this.reportedCount = unknown.count;
    const later = dueMs.filter((ms) => ms > startedMs);
    this.dueMs = later.length > 0 ? later : [clock.monotonic() + this.periodMs];
  }

  private get periodMs(): number {
    return Math.max(PERIOD_MS_MIN, longIntervalMs(this.context.config));
  }

  private async sweep(topicPrefix: string): Promise<void> {
    const { io, claim, deletions, logger } = this.context;
    await claim.renew();
    if (claim.hasTwin) return;
    const partitions: string[] = [];
    for await (const { prefixes } of listPages(io, topicPrefix, true)) partitions.push(...prefixes);
    const all = partitions.map((prefix) =>
      deletions.run(() => this.deletePartition(topicPrefix, prefix), partitions)
    );
    await Promise.allSettled(all);
    if ((await Promise.all(all)).includes(true)) {
      logger.info("deleted the remote objects of a deleted topic", { prefix: topicPrefix });
    }
  }

  /** Returns whether there were objects. The manifest goes last, so that `remote status` lists any rest. */
  private async deletePartition(topicPrefix: string, prefix: string): Promise<boolean> {
    const { io } = this.context;
    const manifestKey = prefix + MANIFEST_NAME;
    let hasObjects = false;
    for await (const { objects } of listPages(io, prefix)) {
      const own = objects.map(({ key }) => key).filter((key) => isPartitionKey(key, topicPrefix));
      const keys = own.filter((key) => key !== manifestKey);
      if (keys.length > 0) await io.delete(keys);
      hasObjects ||= own.length > 0;
    }
    if (hasObjects) await io.delete([manifestKey]);
    return hasObjects;
  }
}
