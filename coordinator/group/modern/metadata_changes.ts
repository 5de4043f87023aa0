/** Notifies groups of changes to their topics. */
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { ModernGroup } from "./modern_group.ts";

/** Marks groups whose topics changed, so that their next heartbeat refreshes the metadata. */
export function requestMetadataRefreshes(
  groups: Iterable<ModernGroup>,
  image: MetadataImage,
  changes: ImageChanges,
): void {
  if (changes.topics.size + changes.removedTopics.size === 0) return;
  let names: ReadonlySet<string> | null = null; // Lazy: most shards have no such group.
  for (const group of groups) {
    names ??= topicNames(image, changes);
    if (group.usesAnyTopic(names)) group.requestMetadataRefresh();
  }
}

/** Returns the names of the created, changed and deleted topics. */
function topicNames(image: MetadataImage, changes: ImageChanges): ReadonlySet<string> {
  const changed = Array.from(changes.topics, (id) => image.topicsById.get(id));
  const topics = [...changed, ...changes.removedTopics.values()];
  return new Set(topics.flatMap((topic) => topic?.name ?? []));
}
