/**
 * A broker's configuration. In order of precedence: dynamic per-broker configs, dynamic
 * cluster-wide defaults, static configs, and built-in defaults.
 */
import { API_KEY_CONFIG, apiKeyNameOf } from "./api_keys.ts";
import { REPLICATED_BROKERS_MIN } from "./cluster_defaults.ts";
import {
  BROKER_CONFIGS,
  type BrokerBooleanName,
  type BrokerConfigName,
  type BrokerListName,
  type BrokerNumberName,
  type BrokerTextName,
  CLUSTER_DEFAULTS,
  DEFAULTS,
  QUORUM_DEFAULTS,
} from "./broker/mod.ts";
import { type ConfigKey, declaredKey, password, safeToIgnore, UNUSED } from "./define.ts";
import { isMirrorKey } from "./mirror/keys.ts";
import { canonicalValue, ConfigError, listOf, numberOf } from "./parse.ts";

/** Only the plugin knows which of its keys are secret, so all of them are hidden. */
const REMOTE_PLUGIN_CONFIG: ConfigKey = password(null, {
  doc: "A config of Kafka's RemoteStorageManager or RemoteLogMetadataManager.",
  update: "cluster-wide",
  ...safeToIgnore(UNUSED.remotePlugins),
});

/** The source of a value, with Kafka's IDs (`DescribeConfigsResponse.ConfigSource`). */
export const ConfigSource = {
  TOPIC_CONFIG: 1,
  DYNAMIC_BROKER_CONFIG: 2,
  DYNAMIC_DEFAULT_BROKER_CONFIG: 3,
  STATIC_BROKER_CONFIG: 4,
  DEFAULT_CONFIG: 5,
  DYNAMIC_BROKER_LOGGER_CONFIG: 6,
  CLIENT_METRICS_CONFIG: 7,
  GROUP_CONFIG: 8,
} as const;

export interface ConfigSynonym {
  readonly name: string;
  readonly value: string | null;
  readonly source: number;
}

/** Keys for the same setting in different units, most precise first. */
const SYNONYMS: readonly (readonly BrokerConfigName[])[] = [
  ["log.roll.ms", "log.roll.hours"],
  ["log.roll.jitter.ms", "log.roll.jitter.hours"],
  ["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
];

const FLUSH_INTERVAL: BrokerConfigName = "log.flush.interval.ms";
const FLUSH_SCHEDULER: BrokerConfigName = "log.flush.scheduler.interval.ms";

/** The keys that list the controllers. */
const QUORUM_KEYS: readonly BrokerConfigName[] = [
  "controller.quorum.voters",
  "controller.quorum.bootstrap.servers",
];

/** For each key, the synonyms that override it if they are set dynamically. */
const OVERRIDDEN_BY: ReadonlyMap<string, readonly string[]> = new Map([
  ...SYNONYMS.flatMap((names) =>
    names.map((name) => [name, names.filter((other) => other !== name)] as const)
  ),
  [FLUSH_SCHEDULER, [FLUSH_INTERVAL]] as const,
]);

/** Whether a `broker.id` value means "unset". */
function isUnsetNodeId(text: string | undefined): boolean {
  return text === undefined || Number(text) === -1;
}

/** Config values by key. */
export type ConfigValues = ReadonlyMap<string, string>;

const NONE: ConfigValues = new Map();

/**
 * Returns the base key of `listener.name.LISTENER.KEY` or `listener.name.LISTENER.MECHANISM.KEY`,
 * or undefined for any other name.
 */
function unprefixedKey(name: string): BrokerConfigName | undefined {
  const rest = /^listener\.name\.[^.]+\.(.+)$/.exec(name)?.[1];
  if (rest === undefined) return undefined;
  const afterMechanism = rest.slice(rest.indexOf(".") + 1);
  const base = [rest, afterMechanism].find((each) => Object.hasOwn(BROKER_CONFIGS, each));
  return base as BrokerConfigName | undefined;
}

/**
 * Returns the declaration of a broker key, or undefined. A listener-prefixed key resolves to its
 * base key.
 */
export function brokerConfigKey(name: string): ConfigKey | undefined {
  if (apiKeyNameOf(name) !== null) return API_KEY_CONFIG;
  if (isRemotePluginKey(name)) return REMOTE_PLUGIN_CONFIG;
  return declaredKey(BROKER_CONFIGS, unprefixedKey(name) ?? name);
}

/**
 * Rejects with `ConfigError` if a node cannot apply a proposed configuration. `changedKeys` are the
 * security settings that the change sets.
 */
export type ConfigValidator = (
  proposed: BrokerConfig,
  changedKeys: readonly string[],
) => Promise<void>;

export class BrokerConfig {
  private dynamicBroker: ConfigValues = NONE;
  private dynamicDefault: ConfigValues = NONE;
  private readonly listeners = new Set<() => void>();
  private readonly validators: ConfigValidator[] = [];
  /** For each key, the raw value that was last read and its canonical form. */
  private readonly canonical = new Map<string, { text: string; value: string }>();
  /** Numbers parsed since the last change, cached because some are read on every request. */
  private readonly numbers = new Map<string, number>();
  private readonly texts = new Map<string, string | null>();

  private readonly controllerCount: number;
  /** Whether the defaults for three or more brokers apply. */
  private hasReplicatedDefaults: boolean;

  /** Takes the static configs verbatim. They must have passed `checkBrokerConfigs`. */
  constructor(readonly staticConfigs: ConfigValues) {
    this.controllerCount = Math.max(
      ...QUORUM_KEYS.map((name) => listOf(staticConfigs.get(name) ?? "").length),
    );
    this.hasReplicatedDefaults = this.impliesReplication;
  }

  /** Whether the static configs describe three or more nodes that are brokers as well. */
  get impliesReplication(): boolean {
    const roles = this.staticConfigs.get("process.roles") ?? DEFAULTS.get("process.roles")!;
    const isCombined = ["broker", "controller"].every((role) => listOf(roles).includes(role));
    return isCombined && this.controllerCount >= REPLICATED_BROKERS_MIN;
  }

  private get defaults(): ConfigValues {
    if (this.hasReplicatedDefaults) return CLUSTER_DEFAULTS;
    return this.controllerCount > 1 ? QUORUM_DEFAULTS : DEFAULTS;
  }

  get isReplicated(): boolean {
    return this.hasReplicatedDefaults;
  }

  /** Selects the defaults for three or more brokers, or for fewer. */
  setReplicated(isReplicated: boolean): void {
    if (isReplicated === this.hasReplicatedDefaults) return;
    this.hasReplicatedDefaults = isReplicated;
    this.onChanged();
  }

  /** Replaces the dynamic configs, which must be valid, and notifies the listeners. */
  setDynamic(dynamicDefault: ConfigValues, dynamicBroker: ConfigValues): void {
    this.dynamicDefault = dynamicDefault;
    this.dynamicBroker = dynamicBroker;
    this.onChanged();
  }

  private onChanged(): void {
    this.numbers.clear();
    this.texts.clear();
    for (const listener of this.listeners) listener();
  }

  /** Calls `listener` after every dynamic change. */
  onChange(listener: () => void): void {
    this.listeners.add(listener);
  }

  /** Calls `validator` before a change of security settings is stored. */
  onValidate(validator: ConfigValidator): void {
    this.validators.push(validator);
  }

  async validate(proposed: BrokerConfig, changedKeys: readonly string[]): Promise<void> {
    for (const validator of this.validators) await validator(proposed, changedKeys);
  }

  get dynamicDefaults(): ConfigValues {
    return this.dynamicDefault;
  }

  /** The dynamic per-broker configs. */
  get dynamicPerBroker(): ConfigValues {
    return this.dynamicBroker;
  }

  /** Returns the effective value of a key of any type in canonical form, or null if it is unset. */
  canonicalText(name: BrokerConfigName): string | null {
    const text = this.rawValue(name);
    const key = BROKER_CONFIGS[name];
    if (text !== undefined) return this.canonicalize(name, key, text);
    return typeof key.default === "string" ? this.defaults.get(name)! : null;
  }

  /**
   * Returns the effective value verbatim, or undefined if the key is not set or a dynamic synonym
   * overrides it (`DynamicBrokerConfig.overrideProps`).
   */
  private rawValue(name: string): string | undefined {
    for (const layer of [this.dynamicBroker, this.dynamicDefault]) {
      const value = layer.get(name);
      if (value !== undefined) return value;
      if (OVERRIDDEN_BY.get(name)?.some((synonym) => layer.has(synonym))) return undefined;
    }
    return this.staticConfigs.get(name);
  }

  private canonicalize(name: string, key: ConfigKey, text: string): string {
    const cached = this.canonical.get(name);
    if (cached?.text === text) return cached.value;
    const value = canonicalValue(name, key, text);
    this.canonical.set(name, { text, value });
    return value;
  }

  /** Returns the effective value of any key, including listener-prefixed and unknown ones. */
  value(name: string): string | null {
    if (declaredKey(BROKER_CONFIGS, name) !== undefined) {
      return this.canonicalText(name as BrokerConfigName);
    }
    const text = this.rawValue(name);
    const key = brokerConfigKey(name);
    if (text === undefined) return null;
    return key === undefined ? text : this.canonicalize(name, key, text);
  }

  /** The keys that are set statically or dynamically. */
  get setKeys(): string[] {
    return [
      ...this.staticConfigs.keys(),
      ...this.dynamicDefault.keys(),
      ...this.dynamicBroker.keys(),
    ];
  }

  /** Returns a string value, or null if the key is unset. */
  text(name: BrokerTextName): string | null {
    let text = this.texts.get(name);
    if (text === undefined) this.texts.set(name, text = this.canonicalText(name));
    return text;
  }

  /** Returns a string value, or an empty string if the key is unset. */
  string(name: BrokerTextName): string {
    return this.text(name) ?? "";
  }

  /** Returns a numeric value: Infinity for "unlimited", and NaN if the key is unset. */
  number(name: BrokerNumberName): number {
    const cached = this.numbers.get(name);
    if (cached !== undefined) return cached;
    const text = this.canonicalText(name);
    const value = text === null ? NaN : numberOf(text);
    this.numbers.set(name, value);
    return value;
  }

  boolean(name: BrokerBooleanName): boolean {
    return this.canonicalText(name) === "true";
  }

  /** Returns the elements of a list, or an empty array if the key is unset. */
  list(name: BrokerListName): string[] {
    return listOf(this.canonicalText(name) ?? "");
  }

  /** The log directories: `log.dirs`, or `log.dir` if that is unset. */
  get logDirs(): string[] {
    return this.list(this.canonicalText("log.dirs") === null ? "log.dir" : "log.dirs");
  }

  /**
   * Returns every candidate value of a key verbatim, in order of precedence
   * (`ConfigHelper.configSynonyms`).
   */
  synonyms(name: string): ConfigSynonym[] {
    const names = synonymNames(name);
    // An unknown key may hold a secret.
    const type = brokerConfigKey(name)?.type ?? "password";
    const sensitive = type === "password";
    const layers: [ConfigValues, number][] = [
      [this.dynamicBroker, ConfigSource.DYNAMIC_BROKER_CONFIG],
      [this.dynamicDefault, ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG],
      [this.staticConfigs, ConfigSource.STATIC_BROKER_CONFIG],
      [this.defaults, ConfigSource.DEFAULT_CONFIG],
    ];
    const all = layers.flatMap(([values, source]) =>
      names.filter((each) => values.has(each)).map((each): ConfigSynonym => ({
        name: each,
        value: sensitive ? null : values.get(each)!,
        source,
      }))
    );
    const first = all.findIndex((synonym) => synonym.name === name);
    return first < 0 ? [] : all.slice(first);
  }
}

function synonymNames(name: string): readonly string[] {
  if (name === FLUSH_INTERVAL) return [name, FLUSH_SCHEDULER];
  const base = unprefixedKey(name);
  if (base !== undefined) return [name, base];
  return SYNONYMS.find((names) => names.includes(name as BrokerConfigName)) ?? [name];
}

/**
 * Validates static configs and returns them verbatim. Throws `ConfigError` for an unknown key or an
 * invalid value.
 */
export function checkBrokerConfigs(
  staticConfigs: Iterable<readonly [string, string]>,
): ConfigValues {
  const values = new Map<string, string>();
  for (const [name, text] of staticConfigs) {
    const key = brokerConfigKey(name);
    if (key === undefined) throw new ConfigError(name, `Unknown configuration ${name}`);
    if (isMirrorKey(name)) {
      throw new ConfigError(
        name,
        `${name} is not a static config; remove it, and run \`takhin mirror start\``,
      );
    }
    canonicalValue(name, key, text);
    values.set(name, text);
  }
  // `node.id` and `broker.id` are synonyms: setting either sets both
  // (`KafkaConfig.populateSynonyms`).
  const nodeId = values.get("node.id") ?? values.get("broker.id");
  if (nodeId !== undefined && !isUnsetNodeId(nodeId)) {
    values.set("node.id", nodeId);
    if (isUnsetNodeId(values.get("broker.id"))) values.set("broker.id", nodeId);
  }
  return values;
}

/** The configs that Kafka passes to its tiered storage plugins, which Takhin accepts and ignores. */
function isRemotePluginKey(name: string): boolean {
  return name.startsWith("rsm.config.") || name.startsWith("rlmm.config.");
}
