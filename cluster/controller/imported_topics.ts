/** The controller's rules for read-only clusters and mirror topics. All of them throw POLICY_VIOLATION. */
import type { ConfigValues } from "../../config/broker_config.ts";
import { SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { isLocalConfig } from "../../config/mirror/copied_configs.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";
import { awaitsPromotion, mirrorTopicOf } from "../image/mirror_topics.ts";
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

export function checkMirrorPartitions(topic: string, image: MetadataImage): void {
  const state = mirrorTopicOf(image, topic)?.state;
  if (state === undefined || state === "promoted") return;
  throw new KafkaError(
    "POLICY_VIOLATION",
    `Cannot add partitions to the mirror topic ${topic}, which is ${state}. Add them in the source cluster.`,
  );
}

/** Rejects a change that the next copy of the source's configs would undo. */
export function checkMirrorConfig(topic: string, key: string, image: MetadataImage): void {
  if (!awaitsPromotion(mirrorTopicOf(image, topic))) return;
  if (isLocalConfig(key, configsOf(image, ConfigResourceType.TOPIC, topic).get(key))) return;
  throw new KafkaError(
    "POLICY_VIOLATION",
    `Cannot change ${key} of the mirror topic ${topic}, because it follows the source. ` +
      "Change it in the source cluster, or promote the topic first.",
  );
}
