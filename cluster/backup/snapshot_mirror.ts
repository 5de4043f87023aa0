/** Selects the part of a snapshot's mirror state that applies to the restored topics. */
import { CLEANUP_POLICY } from "../../config/internal_topics.ts";
import { MIRROR_EXCLUDE } from "../../config/mirror/keys.ts";
import { decodeMirrorTopic, encodeMirrorTopic } from "../../config/mirror/stored_values.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { SnapshotTopic } from "../../storage/backup/manifest.ts";
import {
  configResourceOf,
  ConfigResourceType,
  EMPTY_IMAGE,
  type MetadataImage,
} from "../image/metadata_image.ts";
import {
  awaitsPromotion,
  MIRROR_OWNERSHIP_RESOURCE,
  MIRROR_RESOURCE,
  mirrorConfigRecords,
  mirrorConfigsOf,
  mirrorTopicOf,
  ownershipConfigsOf,
} from "../image/mirror_topics.ts";
import { restoredMirrorTopic } from "./restored_mirror.ts";

/** `saved` has the snapshot's settings, but no topics. */
export function withMirrorState(topic: SnapshotTopic, saved: MetadataImage): SnapshotTopic {
  const state = mirrorTopicOf(saved, topic.name);
  if (state === null) return topic;
  const restored = restoredMirrorTopic(state, {
    endOffsets: topic.partitions.map(({ endOffset }) => endOffset),
    isCompacted: topic.configs[CLEANUP_POLICY] !== "delete",
    hasGaps: false,
  });
  return {
    ...topic,
    configs: { ...topic.configs, ...Object.fromEntries(encodeMirrorTopic(restored)) },
  };
}

export function isUnpromoted({ configs }: SnapshotTopic): boolean {
  return awaitsPromotion(decodeMirrorTopic(new Map(Object.entries(configs))));
}

/** A restore of some mirror topics must not copy the source's other topics. */
export function mirrorSettingsRecords(
  topics: readonly SnapshotTopic[],
  saved: MetadataImage,
): MetadataRecord[] {
  const recordsOf = (resource: string, values: ReadonlyMap<string, string>) =>
    mirrorConfigRecords(EMPTY_IMAGE, ConfigResourceType.BROKER, resource, values);
  const ownership = recordsOf(MIRROR_OWNERSHIP_RESOURCE, ownershipConfigsOf(saved));
  if (!topics.some(isUnpromoted)) return ownership;
  const names = new Set(topics.map(({ name }) => name));
  const isPartial = [...saved.configs.keys()].map(configResourceOf)
    .some(({ type, name }) => type === ConfigResourceType.TOPIC && !names.has(name));
  const settings = new Map(mirrorConfigsOf(saved));
  if (isPartial) settings.set(MIRROR_EXCLUDE, ".*");
  return ownership.concat(recordsOf(MIRROR_RESOURCE, settings));
}
