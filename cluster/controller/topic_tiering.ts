/** The controller's rules for which topics are tiered. */
import type { BrokerConfig, ConfigValues } from "../../config/broker_config.ts";
import {
  findInternalTopic,
  isCoordinatorTopic,
  SCHEMAS_TOPIC,
} from "../../config/internal_topics.ts";
import { remoteStoreOf } from "../../config/remote_store.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import { KafkaError } from "../../protocol/errors.ts";

export const REMOTE_STORAGE = "remote.storage.enable";

/** Whether `takhin.remote.new.topics` applies to a new topic with these configs. */
export function isTieredByDefault(
  topic: string,
  configs: ConfigValues,
  config: BrokerConfig,
): boolean {
  return config.boolean("takhin.remote.new.topics") && !configs.has(REMOTE_STORAGE) &&
    remoteStoreOf(config) !== null && findInternalTopic(topic, config) === undefined;
}

/**
 * Throws INVALID_CONFIG if a change enables tiering for a topic that must stay complete on disk. Kafka
 * may have stored the config already, which must not block other changes such as a policy repair.
 */
export function checkInternalTiering(
  topic: string,
  after: ConfigValues,
  before: ConfigValues,
  config: BrokerConfig,
): void {
  if (!isCoordinatorTopic(topic) && topic !== SCHEMAS_TOPIC) return;
  const isTiered = (values: ConfigValues) =>
    new TopicConfig(values, config).boolean(REMOTE_STORAGE);
  if (!isTiered(after) || isTiered(before)) return;
  throw new KafkaError(
    "INVALID_CONFIG",
    `The internal topic ${topic} does not accept ${REMOTE_STORAGE}=true. Omit the config: with ` +
      "tiered storage, committed offsets and schemas are copied to the object store automatically.",
  );
}
