/**
 * Removes the directories of deleted topics that no open log owns: strays, and partitions whose topic
 * was deleted while the node was down. A topic that is merely absent from the metadata is kept, since
 * the metadata may be incomplete. The proof is a committed removal of the directory's topic ID.
 */
import type { Steps } from "../../lib/async/steps.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PartitionDirectories } from "../../storage/manager/partition_directories.ts";
import type { ImageChanges } from "../image/apply.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { spansRecovery } from "../metadata/recovery_gaps.ts";

/** Beyond this many, the oldest deletions are dropped, and their directories stay as strays. */
const TOPIC_IDS_MAX = 100_000;

export class DeletedTopics {
  private ids = new Set<string>();

  constructor(
    private readonly directories: PartitionDirectories,
    private readonly logger: LogOutput,
  ) {}

  get isEmpty(): boolean {
    return this.ids.size === 0;
  }

  onImage(image: MetadataImage, { removedTopics }: ImageChanges, before: MetadataImage): void {
    // Disaster recovery loses topics that were never deleted.
    if (spansRecovery(before, image)) return;
    for (const id of removedTopics.keys()) {
      if (this.ids.size === TOPIC_IDS_MAX) this.ids.delete(this.ids.values().next().value!);
      this.ids.add(id);
    }
  }

  /** Handles the deletions since the last call. "partition" is valid only before logs are opened. */
  *discard(image: MetadataImage, kinds: readonly ("partition" | "stray")[]): Steps<void> {
    const { directories, ids, logger } = this;
    if (ids.size === 0) return;
    this.ids = new Set();
    for (const found of kinds.flatMap((kind) => directories.ofKind(kind))) {
      yield;
      const topicId = directories.topicIdOf(found);
      // An import or a restore can bring a topic back with its old ID.
      if (topicId === null || !ids.has(topicId) || image.topicsById.has(topicId)) continue;
      directories.discard({ ...found, partition: found.name.replace(/\.[^.]+-stray$/, "") });
      logger.info("removing the directory of a deleted topic", {
        folder: found.name,
        directory: found.directory.path,
        topicId,
      });
    }
  }
}
