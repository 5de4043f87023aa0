/**
 * The configs of a consumer, share or streams group (resource type GROUP). Group overrides take
 * precedence over broker values, and must be within the broker's bounds.
 */
import type { BrokerConfig, ConfigSynonym, ConfigValues } from "./broker_config.ts";
import { ConfigSource } from "./broker_config.ts";
import { BROKER_CONFIGS, type BrokerConfigName, type BrokerNumberName } from "./broker/mod.ts";
import {
  DEAD_LETTER_PREFIX,
  DEAD_LETTER_TOPIC,
  deadLetterNameProblem,
} from "./dead_letter_configs.ts";
import { type ConfigKey, type ConfigKeys, declaredKey } from "./define.ts";
import { GROUP_CONFIGS, type GroupConfigName } from "./group_configs.ts";
import { canonicalValue, ConfigError, numberOf } from "./parse.ts";

export const GROUP_CONFIG_NAMES = Object.keys(GROUP_CONFIGS) as GroupConfigName[];

/** The keys that Kafka has. DescribeConfigs lists the others only if they are set. */
export const KAFKA_GROUP_CONFIGS: ConfigKeys = Object.fromEntries(
  Object.entries<ConfigKey>(GROUP_CONFIGS).filter(([, { internal }]) => !internal),
);

/** Returns the declaration of a group key, or undefined. */
export function groupConfigKey(name: string): ConfigKey | undefined {
  return declaredKey(GROUP_CONFIGS, name);
}

function brokerName(name: string): BrokerConfigName | undefined {
  return name in BROKER_CONFIGS ? name as BrokerConfigName : undefined;
}

/**
 * Returns the broker key that provides a group key's default: the same name with the prefix
 * `group.`.
 */
function brokerSynonym(name: string): BrokerConfigName | undefined {
  return brokerName(`group.${name}`);
}

/**
 * Returns the broker key that bounds a group key, such as `group.consumer.max.session.timeout.ms`.
 */
function boundKey(name: string, bound: "min" | "max"): BrokerNumberName | undefined {
  const [kind, ...rest] = name.split(".");
  const irregular = name === "streams.num.standby.replicas" ? ["standby", "replicas"] : rest;
  return brokerName(["group", kind, bound, ...irregular].join(".")) as BrokerNumberName | undefined;
}

/**
 * Returns the effective value of a group config as a string. An override is clamped to the broker's
 * bounds, which may have changed since it was stored.
 */
export function groupConfigText(
  name: GroupConfigName,
  overrides: ConfigValues,
  broker: BrokerConfig,
): string | null {
  const text = storedGroupConfigText(name, overrides, broker);
  if (text === null || !overrides.has(name)) return text;
  const [min, max] = [boundKey(name, "min"), boundKey(name, "max")];
  if (min !== undefined && numberOf(text) < broker.number(min)) return String(broker.number(min));
  if (max !== undefined && numberOf(text) > broker.number(max)) return String(broker.number(max));
  return text;
}

/** Like `groupConfigText`, but does not clamp. DescribeConfigs shows this value. */
export function storedGroupConfigText(
  name: GroupConfigName,
  overrides: ConfigValues,
  broker: BrokerConfig,
): string | null {
  const override = overrides.get(name);
  if (override !== undefined) return canonicalValue(name, GROUP_CONFIGS[name], override);
  const synonym = brokerSynonym(name);
  if (synonym !== undefined) return broker.canonicalText(synonym);
  const { default: fallback } = GROUP_CONFIGS[name];
  return typeof fallback === "string" ? fallback : null;
}

/** Returns the fallback values of a group key, in order of precedence. */
export function groupConfigSynonyms(name: GroupConfigName, broker: BrokerConfig): ConfigSynonym[] {
  const synonym = brokerSynonym(name);
  if (synonym !== undefined) return broker.synonyms(synonym);
  const { default: value } = GROUP_CONFIGS[name];
  if (typeof value !== "string") return [];
  return [{ name, value, source: ConfigSource.DEFAULT_CONFIG }];
}

/**
 * Validates all overrides of a group (`GroupConfig.validate`). Throws `ConfigError` for an unknown
 * key, an invalid value or a value outside the broker's bounds.
 */
export function checkGroupConfigs(overrides: ConfigValues, broker: BrokerConfig): void {
  for (const [name, text] of overrides) {
    const key = groupConfigKey(name);
    if (key === undefined) throw new ConfigError(name, `Unknown group config name: ${name}`);
    canonicalValue(name, key, text);
  }
  const value = (name: GroupConfigName) =>
    numberOf(storedGroupConfigText(name, overrides, broker) ?? "");
  for (const name of GROUP_CONFIG_NAMES) {
    const min = boundKey(name, "min");
    const max = boundKey(name, "max");
    if (min !== undefined && value(name) < broker.number(min)) {
      throw new ConfigError(name, `${name} must be greater than or equal to ${min}`);
    }
    if (max !== undefined && value(name) > broker.number(max)) {
      throw new ConfigError(name, `${name} must be less than or equal to ${max}`);
    }
  }
  checkDeadLetterTopic(overrides.get(DEAD_LETTER_TOPIC)?.trim() ?? "", broker);
  for (const kind of ["consumer", "share", "streams"] as const) {
    const timeout = `${kind}.session.timeout.ms` as const;
    const interval = `${kind}.heartbeat.interval.ms` as const;
    if (value(timeout) <= value(interval)) {
      throw new ConfigError(timeout, `${timeout} must be greater than ${interval}`);
    }
  }
}

function checkDeadLetterTopic(name: string, broker: BrokerConfig): void {
  const problem = name === ""
    ? null
    : deadLetterNameProblem(name, broker.string(DEAD_LETTER_PREFIX));
  if (problem === null) return;
  throw new ConfigError(
    DEAD_LETTER_TOPIC,
    `Invalid value ${name} for configuration ${DEAD_LETTER_TOPIC}: ${problem}`,
  );
}
