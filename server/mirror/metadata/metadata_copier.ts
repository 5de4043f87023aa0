/** Schedules the polls of the source's topics, configs and ACLs while this node is the active controller. */
import type { ClusterClient } from "../../../client/cluster.ts";
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import {
  configResourceOf,
  ConfigResourceType,
  type MetadataImage,
} from "../../../cluster/image/metadata_image.ts";
import { isCutOver } from "../../../cluster/image/mirror_ownership.ts";
import { mirrorSettingsOf, mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import type { Timer } from "../../../lib/async/clock.ts";
import type { MirrorContext, MirrorLoop } from "../context.ts";
import { MetadataPoll, NO_HISTORY, PollAbandoned, type PollHistory } from "./metadata_poll.ts";
import { awaitsFinalCopy } from "./poll_plan.ts";

const POLL_INTERVAL_MS = 5_000;

/** How often a standby controller checks whether it has become active. */
const STANDBY_INTERVAL_MS = 500;

export class MetadataCopier implements MirrorLoop {
  private source: ClusterClient | null = null;
  private history: PollHistory = NO_HISTORY;
  private image: MetadataImage;
  private timer: Timer | null = null;
  private isPolling = false;
  /** Set if the next poll must not wait. */
  private isRequested = false;
  private isStopped = false;

  constructor(private readonly context: MirrorContext) {
    this.image = context.services.image;
  }

  start(): void {
    this.schedule(0);
  }

  onImage(image: MetadataImage, { configs, removedTopics }: ImageChanges): void {
    const before = this.image;
    this.image = image;
    const hasNewSeal = configs.values().map(configResourceOf).some(({ type, name }) =>
      type === ConfigResourceType.TOPIC && awaitsFinalCopy(mirrorTopicOf(image, name)) &&
      mirrorTopicOf(image, name)!.revision !== mirrorTopicOf(before, name)?.revision
    );
    this.isRequested ||= hasNewSeal || isCutOver(image) !== isCutOver(before) ||
      JSON.stringify(mirrorSettingsOf(image)) !== JSON.stringify(mirrorSettingsOf(before));
    // A deleted mirror topic is created again, but only after a full interval, in which `mirror stop` can follow.
    const hasDeletion = removedTopics.values().some(({ name }) =>
      mirrorTopicOf(before, name) !== null
    );
    if (this.isRequested || hasDeletion) this.schedule(POLL_INTERVAL_MS);
  }

  private schedule(delayMs: number): void {
    if (this.isPolling || this.isStopped) return;
    this.timer?.cancel();
    this.timer = this.context.clock.schedule(
      this.isRequested ? 0 : delayMs,
      () => void this.poll(),
    );
  }

  private async poll(): Promise<void> {
    const { context } = this;
    this.isRequested = false;
    if (
      !context.services.controller.isActive || mirrorSettingsOf(context.services.image) === null
    ) {
      this.disconnect();
      return this.schedule(STANDBY_INTERVAL_MS);
    }
    this.isPolling = true;
    try {
      this.source ??= context.openSource();
      const history = await new MetadataPoll(context, this.source, this.history).run();
      this.logNewProblems(history);
      this.history = history;
    } catch (error) {
      if (!(error instanceof PollAbandoned)) {
        context.logger.error("failed to copy the metadata of the mirror's source", { error });
      }
    } finally {
      this.isPolling = false;
      this.schedule(POLL_INTERVAL_MS);
    }
  }

  private logNewProblems({ problems }: PollHistory): void {
    const known = new Set(this.history.problems.map(({ resource }) => resource));
    const added = problems.filter(({ resource }) => !known.has(resource));
    if (added.length === 0) return;
    const [{ resource, message: reason }] = added;
    this.context.logger.warn("cannot copy some metadata of the mirror's source", {
      resource,
      reason,
      problems: problems.length,
    });
  }

  private disconnect(): void {
    this.source?.close();
    this.source = null;
    this.history = NO_HISTORY;
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
    this.disconnect();
  }
}
