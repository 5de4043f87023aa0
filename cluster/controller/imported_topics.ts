/** The controller's rules for requests to a read-only cluster. All of them throw POLICY_VIOLATION. */
import type { ConfigValues } from "../../config/broker_config.ts";
import { SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { isImportedTopic, isReadOnlyCluster } from "../image/read_only_mode.ts";
import { ReadOnlyTopicError } from "../replicas/imported_log.ts";

export function requireNotImported(topic: string, image: MetadataImage): void {
  if (isImportedTopic(image, topic)) throw new ReadOnlyTopicError(topic);
}

/** Checks the configs that a request gives to a new or existing topic. */
export function checkReadOnlyTopic(
  topic: string,
  configs: ConfigValues,
  image: MetadataImage,
): void {
  if (!isReadOnlyCluster(image)) return;
  requireNotImported(topic, image);
  // A local topic with this name would prevent the import of the source's schemas.
  if (topic === SCHEMAS_TOPIC) throw new ReadOnlyTopicError(topic);
  if (configs.get("remote.storage.enable")?.trim().toLowerCase() !== "true") return;
  throw new KafkaError(
    "POLICY_VIOLATION",
    `Cannot enable tiered storage for ${topic}, because this cluster only reads its object store. ` +
      "Omit remote.storage.enable, or create the topic in the source cluster.",
  );
}
