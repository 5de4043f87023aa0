/** The default and the validation of the topic config that enables encryption at rest. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { hasEncryptionKeys } from "../../config/internal_topics.ts";
import { canonicalValue, ConfigError } from "../../config/parse.ts";
import { TOPIC_CONFIGS } from "../../config/topic/topic_configs.ts";
import { isInternalTopic } from "../../storage/topic_partition.ts";
import type { ControllerContext } from "./operation.ts";

export const ENCRYPTION = "takhin.encryption";
export const ENCRYPT_NEW_TOPICS = "takhin.encryption.new.topics";
const KEYS_FILE = "takhin.encryption.keys.file";

/** One node with the setting is enough, so that the result does not depend on which controller is active. */
export function isEncryptedByDefault(
  topic: string,
  { image, config }: Pick<ControllerContext, "image" | "config">,
): boolean {
  if (isInternalTopic(topic)) return false;
  return config.boolean(ENCRYPT_NEW_TOPICS) ||
    [...image.brokers.values(), ...image.controllers.values()]
      .some(({ features }) => features.some(({ name }) => name === ENCRYPT_NEW_TOPICS));
}

/** Throws `ConfigError` if this node could not write to the topics that its setting encrypts. */
export function requireKeyForNewTopics(config: BrokerConfig, currentKeyId: string | null): void {
  const needsKey = config.boolean(ENCRYPT_NEW_TOPICS) &&
    config.list("process.roles").includes("broker");
  if (!needsKey || currentKeyId !== null) return;
  const problem = `this broker has no encryption key; add one to ${KEYS_FILE}`;
  throw new ConfigError(ENCRYPT_NEW_TOPICS, `${ENCRYPT_NEW_TOPICS}: ${problem}`);
}

/**
 * Returns an error message if the topic cannot use this value, otherwise null. Throws `ConfigError`
 * if the value is not a boolean.
 */
export function encryptionProblem(
  topic: string,
  value: string,
  config: BrokerConfig,
): string | null {
  if (canonicalValue(ENCRYPTION, TOPIC_CONFIGS[ENCRYPTION], value) !== "true") return null;
  if (isInternalTopic(topic)) return "Internal topics cannot be encrypted.";
  // A dedicated controller has no keys and cannot check those of the brokers.
  if (hasEncryptionKeys(config) || !config.list("process.roles").includes("broker")) return null;
  return `${ENCRYPTION} requires an encryption key: set ${KEYS_FILE} on every broker.`;
}
