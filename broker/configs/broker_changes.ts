/**
 * Validates dynamic broker config changes (KIP-226): which keys may change, and whether per broker
 * or cluster-wide. The target broker validates a change before the controller stores it.
 */
import { BrokerConfig, brokerConfigKey, type ConfigValues } from "../../config/broker_config.ts";
import { requireConsistentChange } from "../../config/broker_consistency.ts";
import {
  BROKER_CONFIGS,
  type BrokerConfigName,
  type BrokerNumberName,
} from "../../config/broker/mod.ts";
import { canonicalValue, ConfigError, hasDuplicateElements, listOf } from "../../config/parse.ts";
import { STARTUP_ONLY_KEYS } from "../../config/startup_keys.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { ConfigOperation } from "../../cluster/controller/configs.ts";

/** Keystore and truststore keys, which can only be altered with a listener prefix. */
const TLS_STORE = /^ssl\.(keystore|truststore|key)\./;

const LISTENER_PREFIX = /^listener\.name\.[^.]*\.(.*)$/;

/** Listener-prefixed keys that may be set cluster-wide. */
const CLUSTER_WIDE_LISTENER_KEYS = new Set([
  "max.connections",
  "max.connection.creation.rate",
  "num.network.threads",
]);

/** Thread pool sizes, which one change can at most halve or double. */
const THREAD_KEYS: readonly BrokerNumberName[] = [
  "num.io.threads",
  "num.replica.fetchers",
  "num.recovery.threads.per.data.dir",
  "background.threads",
  "num.network.threads",
  "log.cleaner.threads",
  "remote.log.reader.threads",
  "remote.log.manager.copier.thread.pool.size",
  "remote.log.manager.expiration.thread.pool.size",
  "remote.log.manager.follower.thread.pool.size",
];

/** Keys that Kafka only requires to be positive, and only in dynamic changes. */
const POSITIVE_KEYS: readonly BrokerNumberName[] = [
  "max.connections",
  "max.connection.creation.rate",
  "remote.log.index.file.cache.total.size.bytes",
  "remote.log.manager.copy.max.bytes.per.second",
  "remote.log.manager.fetch.max.bytes.per.second",
];

/**
 * Keys that name Java classes. Takhin cannot load any, and Kafka also rejects a class that it
 * cannot load.
 */
const CLASS_KEYS: readonly BrokerConfigName[] = [
  "metric.reporters",
  "principal.builder.class",
  "ssl.engine.factory.class",
];

function isPerBroker(name: string): boolean {
  const prefixed = LISTENER_PREFIX.exec(name);
  if (prefixed !== null) return !CLUSTER_WIDE_LISTENER_KEYS.has(prefixed[1]);
  return brokerConfigKey(name)?.update === "per-broker";
}

function isDynamic(name: string): boolean {
  const key = brokerConfigKey(name);
  return key === undefined || key.update !== undefined || LISTENER_PREFIX.test(name);
}

/**
 * Returns the stored values that apply to this broker, unmodified. Omits keys that are not dynamic
 * and values that are no longer valid (`fromPersistentProps`).
 */
export function applicableValues(stored: ConfigValues, perBroker: boolean): ConfigValues {
  const values = new Map<string, string>();
  for (const [name, text] of stored) {
    const key = brokerConfigKey(name);
    const forbidden = !isDynamic(name) || TLS_STORE.test(name) || (!perBroker && isPerBroker(name));
    if (forbidden) continue;
    try {
      if (key !== undefined) canonicalValue(name, key, text);
      values.set(name, text);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error; // Kafka ignores such a value, too.
    }
  }
  return values;
}

/** Returns the stored values after applying the operations. Throws INVALID_CONFIG. */
export function valuesAfter(
  stored: ConfigValues,
  operations: ReadonlyMap<string, ConfigOperation>,
): Map<string, string> {
  const values = new Map(stored);
  for (const [name, operation] of operations) {
    if ("set" in operation) values.set(name, operation.set);
    else if ("delete" in operation) values.delete(name);
    else values.set(name, listAfter(name, values.get(name), operation));
  }
  return values;
}

function listAfter(
  name: string,
  current: string | undefined,
  operation: { append: string } | { subtract: string },
): string {
  const key = brokerConfigKey(name);
  if (key === undefined) throw new KafkaError("INVALID_CONFIG", `Unknown config name: ${name}`);
  if (key.type !== "list") {
    throw new KafkaError(
      "INVALID_CONFIG",
      `Config value ${"append" in operation ? "append" : "subtract"} is not allowed for config ` +
        `key: ${name}`,
    );
  }
  const old = listOf(current ?? (typeof key.default === "string" ? key.default : ""));
  const operands = ("append" in operation ? operation.append : operation.subtract).split(",");
  const changed = "append" in operation
    ? [...old, ...operands.filter((value) => !old.includes(value))]
    : old.filter((value) => !operands.includes(value));
  return changed.join(",");
}

/**
 * Throws INVALID_REQUEST if a changed list of Kafka's has duplicates. Earlier releases stored such
 * lists, so an unchanged one still applies and does not block other changes.
 */
export function rejectDuplicateElements(values: ConfigValues, changed: Iterable<string>): void {
  for (const name of changed) {
    const key = brokerConfigKey(name);
    // Kafka removes `config.providers` before it validates the values.
    if (key === undefined || name.startsWith("takhin.") || name === "config.providers") continue;
    if (hasDuplicateElements(name, key, values.get(name) ?? "")) {
      throw new KafkaError("INVALID_REQUEST", `Configuration ${name} must not list a value twice`);
    }
  }
}

/**
 * Validates the complete set of per-broker or cluster-wide values to be stored, and returns the
 * resulting configuration. Throws INVALID_REQUEST, as Kafka does.
 */
export function checkBrokerChange(
  values: ConfigValues,
  perBroker: boolean,
  config: BrokerConfig,
): BrokerConfig {
  const rejectAny = (reason: string, names: readonly string[]): void => {
    if (names.length === 0) return;
    throw new KafkaError("INVALID_REQUEST", `${reason}: [${names.join(", ")}]`);
  };
  const names = [...values.keys()];
  rejectAny("Cannot update these configs dynamically", names.filter((name) => !isDynamic(name)));
  rejectAny(
    "These security configs can be dynamically updated only per-listener using the listener " +
      "prefix",
    names.filter((name) => TLS_STORE.test(name)),
  );
  checkTypes(values);
  if (!perBroker) {
    rejectAny(
      "Cannot update these configs at default cluster level, broker id must be specified",
      names.filter(isPerBroker),
    );
  }
  rejectAny(
    "Takhin reads these configs only at startup",
    STARTUP_ONLY_KEYS.filter((name) => values.has(name)),
  );
  // Per-broker values override cluster-wide ones, so only the effective values are validated.
  const after = new BrokerConfig(config.staticConfigs);
  const applicable = applicableValues(values, perBroker);
  if (perBroker) after.setDynamic(config.dynamicDefaults, applicable);
  else after.setDynamic(applicable, config.dynamicPerBroker);
  for (const name of THREAD_KEYS) checkThreads(name, after.number(name), config.number(name));
  rejectAny(
    "These configs must be at least 1",
    POSITIVE_KEYS.filter((name) => values.has(name) && after.number(name) < 1),
  );
  rejectAny(
    "Takhin cannot load the Java classes in these configs",
    CLASS_KEYS.filter((name) => values.has(name) && specifiesJavaClass(name, after)),
  );
  checkConsistency(after, names);
  return after;
}

function specifiesJavaClass(name: BrokerConfigName, after: BrokerConfig): boolean {
  const { type, default: fallback } = BROKER_CONFIGS[name];
  const value = after.canonicalText(name);
  return value !== fallback && (type !== "list" || value !== "");
}

/** Checks that the resulting values are consistent with each other. */
function checkConsistency(after: BrokerConfig, altered: readonly string[]): void {
  try {
    requireConsistentChange(after, altered);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw new KafkaError("INVALID_REQUEST", error.message);
  }
}

function checkTypes(values: ConfigValues): void {
  for (const [name, text] of values) {
    const key = brokerConfigKey(name);
    if (key === undefined) continue;
    try {
      canonicalValue(name, key, text);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      throw new KafkaError("INVALID_REQUEST", error.message);
    }
  }
}

function checkThreads(name: BrokerConfigName, requested: number, current: number): void {
  if (requested === current) return;
  const reject = (rule: string): never => {
    throw new KafkaError(
      "INVALID_REQUEST",
      `Dynamic thread count update validation failed for ${name}=${requested}, value ${rule}`,
    );
  };
  if (requested < 1) reject("should be at least 1");
  if (requested < Math.floor(current / 2)) {
    reject(`should be at least half the current value ${current}`);
  }
  if (requested > current * 2) {
    reject(`should not be greater than double the current value ${current}`);
  }
}
