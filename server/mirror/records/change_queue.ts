/** Batches the changes that a broker's partitions request for their topics. */
import type { Partition } from "../../../cluster/replicas/partition.ts";
import type { MirrorAction, MirrorChange } from "../../../config/mirror/model.ts";
import { sleep } from "../../../lib/async/clock.ts";
import type { MirrorContext } from "../context.ts";
import { submitMirrorChanges } from "../submit_changes.ts";

const LINGER_MS = 10;
const DESCRIPTION_LENGTH_MAX = 1000;

interface Queued {
  change: MirrorChange;
  readonly done: PromiseWithResolvers<void>;
}

export class ChangeQueue {
  /** The partitions of a topic share one change of each kind. */
  private readonly queued = new Map<string, Queued>();
  private isSending = false;

  constructor(private readonly context: MirrorContext) {}

  /** Resolves once the change is committed. The caller retries if it rejects. */
  submit({ topic, mirror }: Partition, action: MirrorAction): Promise<void> {
    const { revision, skipped } = mirror!;
    const key = `${topic} ${revision} ${action.kind}`;
    const earlier = this.queued.get(key);
    if (action.kind === "skipped") {
      const other = earlier?.change.action;
      const before = other?.kind === "skipped" ? other.description : skipped;
      const all = new Set([action.description, ...before?.split("; ") ?? []]);
      action = { ...action, description: [...all].join("; ").slice(0, DESCRIPTION_LENGTH_MAX) };
    }
    const done = earlier?.done ?? Promise.withResolvers<void>();
    this.queued.set(key, { change: { topic, revision, action }, done });
    if (!this.isSending) void this.sendAll();
    return done.promise;
  }

  private async sendAll(): Promise<void> {
    this.isSending = true;
    while (this.queued.size > 0) {
      await sleep(this.context.clock, LINGER_MS);
      // A request can name a topic only once.
      const byTopic = new Map<string, Queued>();
      for (const [key, each] of this.queued) {
        if (byTopic.has(each.change.topic)) continue;
        byTopic.set(each.change.topic, each);
        this.queued.delete(key);
      }
      await this.send([...byTopic.values()]);
    }
    this.isSending = false;
  }

  private async send(batch: readonly Queued[]): Promise<void> {
    try {
      const changes = batch.map(({ change }) => change);
      const results = await submitMirrorChanges(this.context.services.controllerChannel, changes);
      results.forEach(({ error }, i) => {
        const { done, change: { topic, action } } = batch[i];
        if (error !== null) return done.reject(error);
        const { logger } = this.context;
        if (action.kind === "fail") {
          logger.warn("mirror topic failed", { topic, reason: action.reason });
        }
        done.resolve();
      });
    } catch (error) {
      for (const { done } of batch) done.reject(error);
    }
  }
}
