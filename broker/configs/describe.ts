/** Builds the DescribeConfigs (32) entries of each resource type (KIP-133, KIP-226, KIP-569). */
import { mirrorConfigsOf } from "../../cluster/image/mirror_topics.ts";
import {
  type BrokerConfig,
  brokerConfigKey,
  ConfigSource,
  type ConfigSynonym,
} from "../../config/broker_config.ts";
import { BROKER_CONFIGS, type BrokerConfigName } from "../../config/broker/mod.ts";
import {
  CLIENT_METRICS_CONFIG_NAMES,
  clientMetricsConfigKey,
} from "../../config/client_metrics_config.ts";
import type { ConfigKey, ConfigType } from "../../config/define.ts";
import {
  BACKOFF_MAX,
  GROUP_CONFIG_NAMES,
  groupConfigKey,
  groupConfigSynonyms,
  storedGroupConfigText,
} from "../../config/group_config.ts";
import { PROTECT_INTERNAL_TOPICS } from "../../config/internal_topics.ts";
import {
  MIRROR_CREDENTIALS,
  MIRROR_FILTER_KEYS,
  MIRROR_SETTING_KEYS,
  MIRROR_SOURCE,
} from "../../config/mirror/keys.ts";
import { canonicalValue } from "../../config/parse.ts";
import { REASSIGNMENT_RATE } from "../../config/reassignment_keys.ts";
import {
  defaultTopicValue,
  TOPIC_CONFIG_NAMES,
  TopicConfig,
  topicConfigKey,
  topicConfigSynonyms,
} from "../../config/topic/topic_config.ts";
import { ConfigResourceType, configsOf } from "../../cluster/image/metadata_image.ts";
import { hideUrlCredentials } from "../../lib/text/url_credentials.ts";
import { MASK_SOURCES } from "../../protocol/derived_topic.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { DescribeConfigsResponse } from "../../protocol/messages/32_describe_configs.ts";
import { topicNameProblem } from "../../storage/topic_partition.ts";
import type { Services } from "../dispatch/services.ts";
import { loggerLevels } from "./loggers.ts";
import { requireDescribedBroker } from "./node_name.ts";
import { migrationOf } from "../../cluster/mixed/migration.ts";

export type ConfigEntry = NonNullable<
  NonNullable<DescribeConfigsResponse["results"]>[number]["configs"]
>[number];

/** The config type IDs (`DescribeConfigsResponse.ConfigType`). */
const TYPE_IDS: Readonly<Record<ConfigType, number>> = {
  boolean: 1,
  string: 2,
  int: 3,
  short: 4,
  long: 5,
  double: 6,
  list: 7,
  class: 8,
  password: 9,
};
const UNKNOWN_TYPE = 0;

export interface DescribeOptions {
  readonly withSynonyms: boolean;
  readonly withDocumentation: boolean;
  /** Whether the request names the keys of the resource. Only then are some unset internal configs included. */
  readonly hasKeys?: boolean;
  /** Entries shared by the resources of this request. */
  readonly shared: SharedEntries;
}

type EntriesByName = ReadonlyMap<string, ConfigEntry>;

/** Caches the entries that are identical for many resources of one request. */
export class SharedEntries {
  private readonly cache = new Map<string, EntriesByName>();

  /** Returns the entries cached under `key`, by name, and creates them on first use. */
  getOrCreate(key: string, create: () => readonly ConfigEntry[]): EntriesByName {
    let entries = this.cache.get(key);
    if (entries === undefined) {
      this.cache.set(key, entries = new Map(create().map((each) => [each.name!, each])));
    }
    return entries;
  }
}

function entry(
  name: string,
  value: string | null,
  key: ConfigKey | undefined,
  synonyms: readonly ConfigSynonym[],
  { withSynonyms, withDocumentation }: DescribeOptions,
  readOnly = false,
): ConfigEntry {
  const isSensitive = key?.type === "password" || key === undefined;
  return {
    name,
    value: isSensitive ? value && (key?.redact?.(value) ?? null) : value,
    readOnly,
    configSource: synonyms[0]?.source ?? ConfigSource.DEFAULT_CONFIG,
    isSensitive,
    synonyms: withSynonyms ? synonyms : [],
    configType: key === undefined ? UNKNOWN_TYPE : TYPE_IDS[key.type],
    documentation: withDocumentation ? key?.doc ?? null : null,
  };
}

/** Returns the entries of a topic without overrides. */
function defaultTopicEntries(config: BrokerConfig, options: DescribeOptions): ConfigEntry[] {
  return TOPIC_CONFIG_NAMES.map((name) => {
    const value = defaultTopicValue(name, config);
    return entry(name, value, topicConfigKey(name), topicConfigSynonyms(name, config), options);
  });
}

/**
 * Whether to list Takhin's internal configs. A client requests one by name to detect whether it can use
 * that feature (ADR 45), so they stay hidden during a migration, when it cannot.
 */
function isProbed({ image, raft }: Services, { hasKeys }: DescribeOptions): boolean {
  return hasKeys === true && migrationOf(image, raft.voters).state !== "open";
}

function topicEntries(topic: string, services: Services, options: DescribeOptions): ConfigEntry[] {
  const { image, config } = services;
  const problem = topicNameProblem(topic);
  if (problem !== null) {
    throw new KafkaError("INVALID_TOPIC_EXCEPTION", `Topic name is invalid: ${problem}`);
  }
  if (!image.topicsByName.has(topic)) throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION");
  const overrides = configsOf(image, ConfigResourceType.TOPIC, topic);
  const defaults = options.shared.getOrCreate("topics", () => defaultTopicEntries(config, options));
  const values = new TopicConfig(overrides, config);
  const isProbe = (name: string) => name === MASK_SOURCES && isProbed(services, options);
  return TOPIC_CONFIG_NAMES
    .filter((name) => !topicConfigKey(name)!.internal || overrides.has(name) || isProbe(name))
    .map((name) => {
      if (!overrides.has(name)) return defaults.get(name)!;
      const value = values.canonicalText(name);
      const source = ConfigSource.TOPIC_CONFIG;
      const synonyms = [{ name, value, source }, ...topicConfigSynonyms(name, config)];
      return entry(name, value, topicConfigKey(name), synonyms, options);
    });
}

/** Returns all configs of this broker, or the cluster-wide defaults if `name` is empty. */
function brokerEntries(name: string, services: Services, options: DescribeOptions): ConfigEntry[] {
  const { config } = services;
  if (name !== "") requireDescribedBroker(name, services, " or empty string,");
  const describe = (key: string, value: string | null, synonyms: ConfigSynonym[]) => {
    const readOnly = BROKER_CONFIGS[key as BrokerConfigName]?.update === undefined;
    const hide = (text: string | null) => text && hideUrlCredentials(text);
    const shown = synonyms.map((synonym) => ({ ...synonym, value: hide(synonym.value) }));
    return entry(key, hide(value), brokerConfigKey(key), shown, options, readOnly);
  };
  if (name === "") {
    return [...config.dynamicDefaults].map(([key, value]) => {
      const synonyms = config.synonyms(key).filter(({ source }) =>
        source === ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
      );
      return describe(key, value, synonyms);
    }).concat(mirrorEntries(services, options));
  }
  const all = options.shared.getOrCreate(
    "broker",
    () => brokerKeys(config).map((key) => describe(key, config.value(key), config.synonyms(key))),
  );
  // Clients name these keys to detect whether the broker supports them (ADR 32).
  const isAdded = (key: string) => options.hasKeys && !all.has(key);
  const probes = [REASSIGNMENT_RATE, MIRROR_SOURCE, ...MIRROR_FILTER_KEYS].filter(isAdded)
    .map((key) => describe(key, null, []));
  // A dry run of a deletion needs this default, which Kafka and earlier releases do not have.
  const defaults = [PROTECT_INTERNAL_TOPICS].filter(isAdded)
    .map((key) => describe(key, config.value(key), config.synonyms(key)));
  return [...all.values(), ...probes, ...defaults];
}

function mirrorEntries({ image }: Services, options: DescribeOptions): ConfigEntry[] {
  const stored = mirrorConfigsOf(image);
  const source = ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG;
  return [...MIRROR_SETTING_KEYS, MIRROR_CREDENTIALS].filter((name) => stored.has(name)).map(
    (name) => {
      const value = name === MIRROR_CREDENTIALS ? null : stored.get(name)!;
      return entry(name, value, brokerConfigKey(name), [{ name, value, source }], options);
    },
  );
}

function brokerKeys(config: BrokerConfig): string[] {
  const publicKeys = Object.keys(BROKER_CONFIGS).filter((name) =>
    !BROKER_CONFIGS[name as BrokerConfigName].internal
  );
  return [...new Set([...publicKeys, ...config.setKeys])];
}

function loggerEntries(name: string, services: Services): ConfigEntry[] {
  if (name === "") throw new KafkaError("INVALID_REQUEST", "Broker id must not be empty");
  requireDescribedBroker(name, services);
  return loggerLevels(services.logAreas).map(([logger, level]) => ({
    name: logger,
    value: level,
    readOnly: false,
    configSource: ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG,
    isSensitive: false,
    synonyms: [],
  }));
}

function defaultGroupEntries(config: BrokerConfig, options: DescribeOptions): ConfigEntry[] {
  return GROUP_CONFIG_NAMES.map((name) => {
    const value = storedGroupConfigText(name, new Map(), config);
    return entry(name, value, groupConfigKey(name), groupConfigSynonyms(name, config), options);
  });
}

function groupEntries(group: string, services: Services, options: DescribeOptions): ConfigEntry[] {
  if (group === "") throw new KafkaError("INVALID_REQUEST", "Group name must not be empty");
  const { image, config } = services;
  const overrides = configsOf(image, ConfigResourceType.GROUP, group);
  const defaults = options.shared.getOrCreate("groups", () => defaultGroupEntries(config, options));
  const isListed = (name: string) =>
    !groupConfigKey(name)!.internal || overrides.has(name) ||
    defaults.get(name)!.configSource !== ConfigSource.DEFAULT_CONFIG ||
    (name.startsWith("takhin.") && isProbed(services, options));
  return GROUP_CONFIG_NAMES.filter(isListed).map((name) => {
    if (!overrides.has(name) && name !== BACKOFF_MAX) return defaults.get(name)!;
    const value = storedGroupConfigText(name, overrides, config);
    if (!overrides.has(name)) return { ...defaults.get(name)!, value };
    const source = ConfigSource.GROUP_CONFIG;
    const synonyms = [{ name, value, source }, ...groupConfigSynonyms(name, config)];
    return entry(name, value, groupConfigKey(name), synonyms, options);
  });
}

function clientMetricsEntries(
  name: string,
  { image }: Services,
  options: DescribeOptions,
): ConfigEntry[] {
  if (name === "") {
    throw new KafkaError("INVALID_REQUEST", "Client metrics subscription name must not be empty");
  }
  const overrides = configsOf(image, ConfigResourceType.CLIENT_METRICS, name);
  return CLIENT_METRICS_CONFIG_NAMES.map((key) => {
    const declared = clientMetricsConfigKey(key)!;
    const text = overrides.get(key);
    if (text === undefined) {
      const value = typeof declared.default === "string" ? declared.default : null;
      return entry(key, value, declared, [], options);
    }
    const value = canonicalValue(key, declared, text);
    const source = ConfigSource.CLIENT_METRICS_CONFIG;
    return entry(key, value, declared, [{ name: key, value, source }], options);
  });
}

/**
 * Returns all configs of a resource. Throws `KafkaError` if the resource is invalid or unknown to
 * this node.
 */
export function describeResource(
  type: number,
  name: string,
  services: Services,
  options: DescribeOptions,
): ConfigEntry[] {
  switch (type) {
    case ConfigResourceType.TOPIC:
      return topicEntries(name, services, options);
    case ConfigResourceType.BROKER:
      return brokerEntries(name, services, options);
    case ConfigResourceType.BROKER_LOGGER:
      return loggerEntries(name, services);
    case ConfigResourceType.GROUP:
      return groupEntries(name, services, options);
    case ConfigResourceType.CLIENT_METRICS:
      return clientMetricsEntries(name, services, options);
    default:
      throw new KafkaError("INVALID_REQUEST", `Unsupported resource type: ${type}`);
  }
}
