/**
 * The broker defaults that decide how long a topic keeps its records. They may exist only in a
 * config file, so a backup records them, and a restore turns them into topic configs.
 */
import { BrokerConfig, type ConfigValues } from "../../config/broker_config.ts";
import { defaultTopicValue } from "../../config/topic/topic_config.ts";
import type { TopicConfigName } from "../../config/topic/topic_configs.ts";

export const PROTECTIVE_TOPIC_KEYS: readonly TopicConfigName[] = [
  "cleanup.policy",
  "retention.ms",
  "retention.bytes",
  "delete.retention.ms",
  "min.compaction.lag.ms",
  "max.compaction.lag.ms",
];

/** Values by topic key. */
export type TopicDefaults = Readonly<Record<string, string>>;

/** Returns the protective values of a topic that has no overrides. */
export function topicDefaultsOf(config: BrokerConfig): TopicDefaults {
  return Object.fromEntries(
    PROTECTIVE_TOPIC_KEYS.map((name) => [name, defaultTopicValue(name, config)!]),
  );
}

/** Returns the defaults of a node that starts without a config file. */
export function unconfiguredDefaults(dynamicDefaults: ConfigValues = new Map()): TopicDefaults {
  const config = new BrokerConfig(new Map());
  config.setDynamic(dynamicDefaults, new Map());
  return topicDefaultsOf(config);
}

/**
 * Returns the configs that a topic needs in addition to `overrides` to keep the `recorded` values.
 * @param possible The defaults that the restored node may start with.
 */
export function preservingConfigs(
  overrides: ConfigValues,
  recorded: TopicDefaults,
  possible: readonly TopicDefaults[],
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(recorded).filter(([name, value]) =>
      !overrides.has(name) && possible.some((defaults) => defaults[name] !== value)
    ),
  );
}
