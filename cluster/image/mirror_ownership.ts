/** Stores which of the source's topics and principals have moved to this cluster (ADR 59). */
import { MIRROR_OWNERSHIP } from "../../config/mirror/keys.ts";
import type { MirrorSettings, MirrorTopic, TopicOwnership } from "../../config/mirror/model.ts";
import { isChunkOf, joinValue, splitValue } from "../../config/mirror/stored_values.ts";
import { recopySelector } from "../../config/mirror/topic_selection.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { TopicNames } from "../../security/mirrored_acls.ts";
import { deletedMirrorTopicsOf, deletedNamesRecords } from "./deleted_mirror_topics.ts";
import { ConfigResourceType, type MetadataImage } from "./metadata_image.ts";
import {
  awaitsPromotion,
  cachedByConfigs,
  MIRROR_OWNERSHIP_RESOURCE,
  MIRROR_PRODUCER_ID_MIN,
  mirrorConfigRecords,
  mirrorSettingsOf,
  mirrorTopicOf,
  mirrorTopicsOf,
  ownershipConfigsOf,
} from "./mirror_topics.ts";

interface StoredOwnership extends Omit<TopicOwnership, "deleted"> {
  readonly sourceClusterId: string;
  /** The principals that could read or write a topic at its promotion. */
  readonly principals: readonly string[];
  /** The promoted topics that were deleted before all others were rolled back. Only their literal ACLs stay moved. */
  readonly retired: readonly string[];
}

export interface Ownership extends StoredOwnership, TopicOwnership {
  /** The existing topics that await their promotion. */
  readonly following: readonly string[];
  /** The existing topics that were rolled back. */
  readonly returned: readonly string[];
}

const storedIn = cachedByConfigs((configs): StoredOwnership | null =>
  parsePlainJson(joinValue(MIRROR_OWNERSHIP, configs) ?? "null")
);

/** Reads only the stored flag, so it takes constant time. */
export function isCutOver(image: MetadataImage): boolean {
  return storedIn(ownershipConfigsOf(image))?.isCutOver ?? false;
}

/** A forced seal cannot be undone, so it counts as the promotion. */
function stageOf(topic: MirrorTopic): "following" | "moved" | "returned" {
  if (topic.state === "rolled-back") return "returned";
  return awaitsPromotion(topic) && !topic.isForced ? "following" : "moved";
}

/** Adds the promotions and rollbacks that are not stored yet: those of the current batch, or of an older release. */
function ownershipFor(image: MetadataImage, sourceClusterId: string): Ownership {
  const stored = storedIn(ownershipConfigsOf(image));
  const before = stored?.sourceClusterId === sourceClusterId ? stored : null;
  const stages = { following: [] as string[], moved: [] as string[], returned: [] as string[] };
  for (const [name, topic] of mirrorTopicsOf(image)) {
    if (topic.sourceClusterId === sourceClusterId) stages[stageOf(topic)].push(name);
  }
  const { following, moved, returned } = stages;
  const promoted = new Set(before?.promoted);
  const added = moved.filter((name) => !promoted.has(name));
  const removed = following.concat(returned).filter((name) => promoted.delete(name));
  const retained = removed.length > 0 && moved.length === 0 ? null : before;
  const isLastPromotion = added.length > 0 && following.length === 0;
  const principals = new TopicNames(added).principalsIn(image.acls);
  return {
    sourceClusterId,
    isCutOver: isLastPromotion || (retained?.isCutOver ?? false),
    promoted: [...promoted, ...added],
    principals: [...new Set(retained?.principals).union(principals)],
    retired: [...retained === null ? promoted : promoted.intersection(new Set(retained.retired))],
    deleted: [...deletedMirrorTopicsOf(image)].filter((name) => !image.topicsByName.has(name)),
    following,
    returned,
  };
}

/** Describes the current mirror, or the last one. Returns null if there is neither. */
export function ownershipOf(image: MetadataImage): Ownership | null {
  const hadMirror = image.nextProducerId >= MIRROR_PRODUCER_ID_MIN;
  const origin = mirrorSettingsOf(image) ?? storedIn(ownershipConfigsOf(image)) ??
    (hadMirror ? mirrorTopicsOf(image).next().value?.[1] : null);
  return origin ? ownershipFor(image, origin.sourceClusterId) : null;
}

export function ownershipValueRecords(
  image: MetadataImage,
  key: string,
  value: string | null,
): MetadataRecord[] {
  const others = [...ownershipConfigsOf(image)].filter(([name]) => !isChunkOf(key, name));
  const wanted = new Map(others.concat(value === null ? [] : splitValue(key, value)));
  return mirrorConfigRecords(image, ConfigResourceType.BROKER, MIRROR_OWNERSHIP_RESOURCE, wanted);
}

/** The records must be appended in one batch. There are none if this ownership is already stored. */
export function ownershipRecords(
  image: MetadataImage,
  ownership = ownershipOf(image),
): MetadataRecord[] {
  const fields = ["sourceClusterId", "promoted", "principals", "retired", "isCutOver"];
  return ownershipValueRecords(
    image,
    MIRROR_OWNERSHIP,
    ownership && JSON.stringify(ownership, fields),
  )
    .concat(deletedNamesRecords(image, ownership?.deleted ?? []));
}

/** Must be in the batch that deletes the topics. Those that the source owns are copied again. */
export function mirrorDeletionRecords(
  image: MetadataImage,
  names: readonly string[],
): MetadataRecord[] {
  const mirrored = names.filter((name) => mirrorTopicOf(image, name) !== null);
  const ownership = mirrored.length > 0 ? ownershipOf(image) : null;
  if (ownership === null) return [];
  const copies = mirrored.filter((name) => {
    const topic = mirrorTopicOf(image, name)!;
    return stageOf(topic) !== "moved" &&
      topic.sourceClusterId === mirrorSettingsOf(image)?.sourceClusterId;
  });
  return ownershipRecords(image, { ...ownership, deleted: ownership.deleted.concat(copies) });
}

/** `start` ends the cutover. */
export function startRecords(image: MetadataImage, settings: MirrorSettings): MetadataRecord[] {
  const ownership = ownershipFor(image, settings.sourceClusterId);
  const isRecopied = recopySelector(ownership, mirrorSettingsOf(image), settings);
  const promoted = ownership.promoted.filter((name) =>
    image.topicsByName.has(name) || !isRecopied(name)
  );
  const principals = promoted.length === 0 ? [] : ownership.principals;
  return ownershipRecords(image, { ...ownership, isCutOver: false, promoted, principals });
}

/** The next team's mirror needs the ownership of the topics and ACLs that this one leaves. */
export function stopRecords(image: MetadataImage): MetadataRecord[] {
  const ownership = ownershipOf(image);
  const isNeeded = ownership !== null && ownership.promoted.length + image.acls.size > 0;
  return ownershipRecords(image, isNeeded ? { ...ownership, deleted: [] } : null);
}
