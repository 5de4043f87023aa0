/**
 * Computes the changes between two images when there are no records to derive them from, as after
 * loading a snapshot.
 */
import type { ImageChanges } from "./apply.ts";
import type { ConfigsOfResource, MetadataImage, TopicImage } from "./metadata_image.ts";

export function compareImages(before: MetadataImage, after: MetadataImage): ImageChanges {
  const topics = new Set<string>();
  for (const [id, topic] of after.topicsById) {
    if (!isSameTopic(before.topicsById.get(id), topic)) topics.add(id);
  }
  const removedTopics = new Map<string, TopicImage>();
  for (const [id, topic] of before.topicsById) {
    if (!after.topicsById.has(id)) removedTopics.set(id, topic);
  }
  const configs = new Set<string>();
  for (const key of [...before.configs.keys(), ...after.configs.keys()]) {
    if (!areSameConfigs(before.configs.get(key), after.configs.get(key))) configs.add(key);
  }
  const acls = new Set([...before.acls.keys(), ...after.acls.keys()]);
  return { topics, removedTopics, configs, acls, brokers: true, features: true };
}

/** Every partition change bumps the partition epoch, except for a ClearElrRecord (KIP-966). */
function isSameTopic(before: TopicImage | undefined, { partitions }: TopicImage): boolean {
  return before?.partitions.length === partitions.length &&
    partitions.every(({ partitionEpoch, elr, lastKnownElr }, i) => {
      const other = before.partitions[i];
      return partitionEpoch === other.partitionEpoch && elr.length === other.elr.length &&
        lastKnownElr.length === other.lastKnownElr.length;
    });
}

function areSameConfigs(a: ConfigsOfResource | undefined, b: ConfigsOfResource | undefined) {
  return a?.size === b?.size && [...a ?? []].every(([name, value]) => b?.get(name) === value);
}
