/** Builds the metadata records that store a mirror's state. */
import type { MirrorTopic } from "../../config/mirror/model.ts";
import { encodeMirrorTopic } from "../../config/mirror/stored_values.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ConfigResourceType, type MetadataImage } from "../image/metadata_image.ts";
import { mirrorConfigRecords, mirrorTopicOf } from "../image/mirror_topics.ts";

/** The records must be appended in one batch. A null state makes it an ordinary topic. */
export function mirrorTopicRecords(
  image: MetadataImage,
  name: string,
  topic: MirrorTopic | null,
): MetadataRecord[] {
  const wanted = new Map(topic && encodeMirrorTopic(topic));
  return mirrorConfigRecords(image, ConfigResourceType.TOPIC, name, wanted);
}

/** Returns the state of a topic that the next batch creates. */
export function newMirrorTopic(
  image: MetadataImage,
  origin: Pick<MirrorTopic, "sourceClusterId" | "sourceTopicId" | "baseEpoch">,
): MirrorTopic {
  return {
    state: "mirroring",
    revision: image.offset,
    sourceClusterId: origin.sourceClusterId,
    sourceTopicId: origin.sourceTopicId,
    baseEpoch: origin.baseEpoch,
    reason: null,
    unverified: null,
    skipped: null,
    caughtUpAtMs: null,
    isForced: false,
    hasFinalMetadata: false,
    promotionOffsets: null,
  };
}

/** Sets `hasFinalMetadata` if the topic still has the seal under which the source was read. */
export function finalMetadataRecords(
  image: MetadataImage,
  name: string,
  revision: number,
): MetadataRecord[] {
  const topic = mirrorTopicOf(image, name);
  if (topic?.state !== "sealed" || topic.revision !== revision) return [];
  return mirrorTopicRecords(image, name, { ...topic, hasFinalMetadata: true });
}
