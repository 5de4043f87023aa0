/** Validates the topic config that enables encryption at rest. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { hasEncryptionKeys } from "../../config/internal_topics.ts";
import { canonicalValue } from "../../config/parse.ts";
import { TOPIC_CONFIGS } from "../../config/topic/topic_configs.ts";
import { isInternalTopic } from "../../storage/topic_partition.ts";

export const ENCRYPTION = "takhin.encryption";
const KEYS_FILE = "takhin.encryption.keys.file";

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
