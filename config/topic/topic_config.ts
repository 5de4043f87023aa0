/**
 * The effective configs of a topic: its overrides, with the broker's topic defaults as the
 * fallback.
 */
import type { BrokerConfig, ConfigSynonym, ConfigValues } from "../broker_config.ts";
import {
  type ConfigKey,
  declaredKey,
  type KeysOfType,
  type NumberType,
  type TextType,
} from "../define.ts";
import { canonicalValue, ConfigError, listOf, numberOf } from "../parse.ts";
import { checkTieringConfigs } from "./tiering_rules.ts";
import {
  type Synonym,
  TOPIC_CONFIGS,
  TOPIC_SYNONYMS,
  type TopicConfigName,
} from "./topic_configs.ts";

/** Returns the declaration of a topic key, or undefined. */
export function topicConfigKey(name: string): ConfigKey | undefined {
  return declaredKey(TOPIC_CONFIGS, name);
}

/** The names of all topic keys. */
export const TOPIC_CONFIG_NAMES = Object.keys(TOPIC_CONFIGS) as TopicConfigName[];

/** Converts a broker key's value to the unit of the corresponding topic key. */
export function valueForTopic(name: TopicConfigName, { factor }: Synonym, value: string): string {
  // A negative value means unlimited in any unit (`KafkaConfig.logRetentionTimeMillis`).
  if (name === "retention.ms" && Number(value) < 0) return "-1";
  return factor === 1 ? value : String(Number(value) * factor);
}

/**
 * Returns the value for a topic that does not override the key: the broker's value, or else Kafka's
 * default.
 */
export function defaultTopicValue(name: TopicConfigName, broker: BrokerConfig): string | null {
  for (const synonym of TOPIC_SYNONYMS[name] ?? []) {
    const value = broker.canonicalText(synonym.name);
    if (value !== null) return valueForTopic(name, synonym, value);
  }
  const { default: fallback } = TOPIC_CONFIGS[name];
  return typeof fallback === "string" ? fallback : null;
}

/** The effective configs of a topic with the given overrides. */
export class TopicConfig {
  constructor(readonly overrides: ConfigValues, private readonly broker: BrokerConfig) {}

  /** Returns the effective value of a key of any type in canonical form, or null if it is unset. */
  canonicalText(name: TopicConfigName): string | null {
    const override = this.overrides.get(name);
    if (override === undefined) return defaultTopicValue(name, this.broker);
    return canonicalValue(name, TOPIC_CONFIGS[name], override);
  }

  text(name: KeysOfType<typeof TOPIC_CONFIGS, TextType>): string | null {
    return this.canonicalText(name);
  }

  /** Returns a numeric value; "unlimited" is Infinity. */
  number(name: KeysOfType<typeof TOPIC_CONFIGS, NumberType>): number {
    return numberOf(this.canonicalText(name) ?? "NaN");
  }

  boolean(name: KeysOfType<typeof TOPIC_CONFIGS, "boolean">): boolean {
    return this.canonicalText(name) === "true";
  }

  list(name: KeysOfType<typeof TOPIC_CONFIGS, "list">): string[] {
    return listOf(this.canonicalText(name) ?? "");
  }
}

/** Returns the broker values that a topic key falls back to, in order of precedence. */
export function topicConfigSynonyms(name: string, broker: BrokerConfig): ConfigSynonym[] {
  const [first] = TOPIC_SYNONYMS[name as TopicConfigName] ?? [];
  return first === undefined ? [] : broker.synonyms(first.name);
}

/**
 * Validates all overrides of a topic (`LogConfig.validate`). Throws `ConfigError` for an unknown
 * key, an invalid value or conflicting values.
 */
export function checkTopicConfigs(
  overrides: ConfigValues,
  existing: ConfigValues,
  broker: BrokerConfig,
): void {
  for (const [name, text] of overrides) {
    const key = topicConfigKey(name);
    if (key === undefined) throw new ConfigError(name, `Unknown topic config name: ${name}`);
    canonicalValue(name, key, text);
  }
  const config = new TopicConfig(overrides, broker);
  if (config.number("min.compaction.lag.ms") > config.number("max.compaction.lag.ms")) {
    throw new ConfigError(
      "min.compaction.lag.ms",
      "min.compaction.lag.ms must not be larger than max.compaction.lag.ms",
    );
  }
  checkTieringConfigs(config, new TopicConfig(existing, broker), broker);
}
