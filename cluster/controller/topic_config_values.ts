/**
 * Resolves a topic's effective configs on the controller (`KafkaConfigSchema`). In order of
 * precedence: topic override, dynamic config of this broker, dynamic cluster default, static
 * config, built-in default.
 */
import { ConfigSource, type ConfigValues } from "../../config/broker_config.ts";
import {
  TOPIC_CONFIG_NAMES,
  topicConfigKey,
  valueForTopic,
} from "../../config/topic/topic_config.ts";
import { TOPIC_SYNONYMS, type TopicConfigName } from "../../config/topic/topic_configs.ts";
import { numberOf } from "../../config/parse.ts";
import { BROKER_CONFIGS } from "../../config/broker/mod.ts";
import { ConfigResourceType, configsOf } from "../image/metadata_image.ts";
import type { ControllerContext } from "./operation.ts";

export interface ResolvedConfig {
  readonly name: string;
  readonly value: string | null;
  readonly source: number;
}

/** Resolves one key for a topic with the given overrides. */
export function resolveTopicConfig(
  name: TopicConfigName,
  overrides: ConfigValues,
  { image, config, nodeId }: ControllerContext,
): ResolvedConfig {
  const override = overrides.get(name);
  if (override !== undefined) return { name, value: override, source: ConfigSource.TOPIC_CONFIG };
  const layers: [ConfigValues, number][] = [
    [
      configsOf(image, ConfigResourceType.BROKER, String(nodeId)),
      ConfigSource.DYNAMIC_BROKER_CONFIG,
    ],
    [configsOf(image, ConfigResourceType.BROKER, ""), ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG],
    [config.staticConfigs, ConfigSource.STATIC_BROKER_CONFIG],
  ];
  for (const [values, source] of layers) {
    for (const synonym of TOPIC_SYNONYMS[name] ?? []) {
      const value = values.get(synonym.name);
      if (value !== undefined) return { name, value: valueForTopic(name, synonym, value), source };
    }
  }
  return { name, value: defaultValue(name), source: ConfigSource.DEFAULT_CONFIG };
}

/**
 * Returns the built-in default, taken from the broker config if the topic config is its direct
 * synonym.
 */
function defaultValue(name: TopicConfigName): string | null {
  const synonyms = TOPIC_SYNONYMS[name] ?? [];
  const directSynonym = synonyms.length === 1 && synonyms[0].factor === 1
    ? synonyms[0].name
    : undefined;
  const key = directSynonym === undefined ? topicConfigKey(name) : BROKER_CONFIGS[directSynonym];
  return typeof key?.default === "string" ? key.default : null;
}

/** Caches the configs of topics without overrides for the duration of one operation. */
const withoutOverrides = new WeakMap<ControllerContext, readonly ResolvedConfig[]>();

/**
 * Returns all configs of a new topic, sorted by name. Internal configs are included only if they
 * are set.
 */
export function resolveTopicConfigs(
  overrides: ConfigValues,
  context: ControllerContext,
): readonly ResolvedConfig[] {
  if (overrides.size > 0) return resolveAll(overrides, context);
  const cached = withoutOverrides.get(context) ?? resolveAll(overrides, context);
  withoutOverrides.set(context, cached);
  return cached;
}

function resolveAll(overrides: ConfigValues, context: ControllerContext): ResolvedConfig[] {
  return TOPIC_CONFIG_NAMES
    .filter((name) => !topicConfigKey(name)!.internal || overrides.has(name))
    .sort()
    .map((name) => resolveTopicConfig(name, overrides, context));
}

/** Returns the effective value of a topic config as a string. */
export function topicConfigText(
  topic: string,
  name: TopicConfigName,
  context: ControllerContext,
): string | null {
  const overrides = configsOf(context.image, ConfigResourceType.TOPIC, topic);
  return resolveTopicConfig(name, overrides, context).value;
}

/** Returns the topic's effective `min.insync.replicas`. */
export function minIsrOf(topic: string, context: ControllerContext): number {
  return numberOf(topicConfigText(topic, "min.insync.replicas", context) ?? "1");
}

/** Whether the topic allows electing a leader from outside the ISR. */
export function isUncleanElectionEnabled(topic: string, context: ControllerContext): boolean {
  return topicConfigText(topic, "unclean.leader.election.enable", context) === "true";
}
