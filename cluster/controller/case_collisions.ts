/** On a case-insensitive file system, topics that differ only in case would share their directories. */
import { KafkaError } from "../../protocol/errors.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { CLUSTER_METADATA_TOPIC } from "../../storage/topic_partition.ts";
import type { MetadataImage } from "../image/metadata_image.ts";

/** `pending` has the records of the request's earlier topics. Throws INVALID_TOPIC_EXCEPTION. */
export function requireNoCaseCollision(
  name: string,
  image: MetadataImage,
  pending: readonly MetadataRecord[],
): void {
  const folded = name.toLowerCase();
  const check = (existing: string): void => {
    if (existing.length !== name.length || existing.toLowerCase() !== folded) return;
    throw new KafkaError(
      "INVALID_TOPIC_EXCEPTION",
      `Topic '${name}' collides with existing topic: ${existing}. The file system is ` +
        "case-insensitive, so choose a name that differs in more than case.",
    );
  };
  check(CLUSTER_METADATA_TOPIC);
  for (const existing of image.topicsByName.keys()) check(existing);
  for (const record of pending) if (record.type === "TopicRecord") check(record.data.name);
}
