/** Validates the topic config that enables encryption at rest. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { canonicalValue } from "../../config/parse.ts";
import { TOPIC_CONFIGS } from "../../config/topic/topic_configs.ts";
import { isInternalTopic } from "../../storage/topic_partition.ts";

export const ENCRYPTION = "takhin.encryption";
const KEYS = ["takhin.encryption.keys.file", "takhin.encryption.keys"] as const;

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
  const hasKeys = KEYS.some((key) => (config.text(key) ?? "") !== "");
  // A dedicated controller has no keys and cannot check those of the brokers.
  if (hasKeys || !config.list("process.roles").includes("broker")) return null;
  return `${ENCRYPTION} requires an encryption key: set ${KEYS[0]} on every broker.`;
}
