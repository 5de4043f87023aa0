/**
 * APIs 19, 32 and 44: sets every topic, group, client metrics and dynamic broker config to a
 * non-default value, describes it with its synonyms, and deletes it.
 */
import { ConfigSource } from "../../../../config/broker_config.ts";
import { CLIENT_METRICS_CONFIGS } from "../../../../config/client_metrics_config.ts";
import type { ConfigKey, ConfigKeys } from "../../../../config/define.ts";
import { KAFKA_GROUP_CONFIGS } from "../../../../config/group_config.ts";
import { canonicalValue } from "../../../../config/parse.ts";
import { KAFKA_TOPIC_CONFIGS, TOPIC_SYNONYMS } from "../../../../config/topic/topic_configs.ts";
import { CreateTopics } from "../../../../protocol/messages/19_create_topics.ts";
import { DescribeConfigs } from "../../../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../../../protocol/messages/44_incremental_alter_configs.ts";
import {
  ALL_NODES,
  NODE,
  type Resource,
  sourceOf,
  sourcesOf,
  until,
  untilSource,
} from "../dynamic_configs.ts";
import { SHARED_BROKER_CONFIGS } from "../shared_configs.ts";
import type { Target } from "../target.ts";
import { createTopic, deleteTopics } from "../topics_setup.ts";

const TOPIC = 2;
const BROKER = 4;
const CLIENT_METRICS = 16;
const GROUP = 32;

const SET = 0;
const DELETE = 1;

/** The source of a config that is set on the resource itself, by resource type. */
const RESOURCE_SOURCES: Readonly<Record<number, number>> = {
  [TOPIC]: ConfigSource.TOPIC_CONFIG,
  [CLIENT_METRICS]: ConfigSource.CLIENT_METRICS_CONFIG,
  [GROUP]: ConfigSource.GROUP_CONFIG,
};

const TOPIC_NAME = "keys-topic";

/** Changing these would disconnect the test client or could not be undone. */
const EXCLUDED = ["listeners", "listener.security.protocol.map"];

/** Values for configs that need a specific value or have a special format. */
const SPECIAL_VALUES: Readonly<Record<string, string>> = {
  // With ELR enabled, the cluster-wide value cannot be deleted once it is set.
  "min.insync.replicas": "1",
  "leader.replication.throttled.replicas": "0:1,1:1",
  "follower.replication.throttled.replicas": "*",
  "cordoned.log.dirs": "*",
  // Takhin rejects "required" on a node without TLS, where it would have no effect.
  "ssl.client.auth": "requested",
  "cleanup.policy": "compact, delete,compact",
  "log.cleanup.policy": "compact,compact",
  "retention.bytes": " 0077 ",
  "log.retention.bytes": "+99",
  "flush.messages": " 5",
  "preallocate": "TRUE",
  "log.preallocate": " True ",
  "min.cleanable.dirty.ratio": ".250",
  "log.cleaner.min.cleanable.ratio": "2.5e-1",
  "match": "client_id=a.*",
  "metrics": "org.apache.",
};

/** Returns a valid non-default value for the config. */
function otherValue(name: string, key: ConfigKey): string {
  if (name in SPECIAL_VALUES) return SPECIAL_VALUES[name];
  const { type, default: fallback } = key;
  const defaultValue = typeof fallback === "string" ? fallback : "3600000";
  switch (type) {
    case "boolean":
      return defaultValue === "true" ? "false" : "true";
    case "int":
    case "short":
    case "long":
      return firstValid(name, key, [
        String(BigInt(defaultValue) + 1n),
        String(BigInt(defaultValue) - 1n),
        String(key.min),
      ]);
    case "double":
      return "0.75";
    case "list":
    case "string":
      return key.in?.find((value) => value !== defaultValue) ?? "other";
    default:
      return "other";
  }
}

function firstValid(name: string, key: ConfigKey, candidates: readonly string[]): string {
  const valid = candidates.find((value) => {
    try {
      return canonicalValue(name, key, value) === value;
    } catch {
      return false;
    }
  });
  if (valid === undefined) throw new Error(`${name}: none of ${candidates.join(", ")} is valid`);
  return valid;
}

export async function testConfigKeys(target: Target): Promise<void> {
  await createTopic(target, TOPIC_NAME);
  await testResource(target, TOPIC, TOPIC_NAME, KAFKA_TOPIC_CONFIGS);
  await testCreation(target);
  await testResource(target, GROUP, "keys-group", KAFKA_GROUP_CONFIGS);
  await testResource(target, CLIENT_METRICS, "keys-metrics", CLIENT_METRICS_CONFIGS);
  for (const [name, key] of Object.entries(SHARED_BROKER_CONFIGS)) {
    if (key.update === undefined || EXCLUDED.includes(name)) continue;
    for (const broker of [NODE, ALL_NODES]) await testBrokerKey(target, name, key, broker);
    await testBothLevels(target, name, key);
  }
  await deleteTopics(target, [TOPIC_NAME]);
}

function describe(target: Target, label: string, type: number, name: string, keys: string[]) {
  return target.send(label, DescribeConfigs, 4, {
    resources: [{ resourceType: type, resourceName: name, configurationKeys: keys }],
    includeSynonyms: true,
    includeDocumentation: true,
  });
}

/** Sets or deletes one config. Returns true if the broker accepted the change. */
async function alter(
  target: Target,
  label: string,
  [resourceType, resourceName]: Resource,
  name: string,
  value: string | null,
): Promise<boolean> {
  const configOperation = value === null ? DELETE : SET;
  const response = await target.send(label, IncrementalAlterConfigs, 1, {
    resources: [{ resourceType, resourceName, configs: [{ name, configOperation, value }] }],
  });
  return response?.responses[0].errorCode === 0;
}

async function testResource(
  target: Target,
  type: number,
  resource: string,
  keys: ConfigKeys,
): Promise<void> {
  const configResource: Resource = [type, resource];
  for (const [name, key] of Object.entries(keys)) {
    const value = otherValue(name, key);
    const before = await sourceOf(target, name, configResource);
    if (await alter(target, `${type} ${name}=${value}`, configResource, name, value)) {
      await untilSource(target, name, RESOURCE_SOURCES[type], configResource);
    }
    await describe(target, `${type} ${name}=${value}`, type, resource, [name]);
    if (await alter(target, `${type} ${name} deleted`, configResource, name, null)) {
      await untilSource(target, name, before, configResource);
    }
    await describe(target, `${type} ${name} deleted`, type, resource, [name]);
  }
}

/** The CreateTopics response describes the configs that the request overrides. */
async function testCreation(target: Target): Promise<void> {
  for (const [name, key] of Object.entries(KAFKA_TOPIC_CONFIGS)) {
    const value = otherValue(name, key);
    await target.send(`with ${name}=${value}`, CreateTopics, 7, {
      topics: [{
        name: "keys-other",
        numPartitions: 1,
        replicationFactor: 1,
        configs: [{ name, value }],
      }],
      validateOnly: true,
    });
  }
}

/** Returns the topic configs that take their default from a broker config. */
function topicKeysOf(brokerKey: string): string[] {
  return Object.entries(TOPIC_SYNONYMS)
    .filter(([, synonyms]) => synonyms.some(({ name }) => name === brokerKey))
    .map(([name]) => name);
}

async function describeAll(target: Target, label: string, name: string): Promise<void> {
  for (const broker of [NODE, ALL_NODES]) {
    await describe(target, `${label}, described for broker "${broker}"`, BROKER, broker, [name]);
  }
  const topicKeys = topicKeysOf(name);
  if (topicKeys.length > 0) {
    await describe(target, `${label}, described for a topic`, TOPIC, TOPIC_NAME, topicKeys);
  }
}

async function testBrokerKey(
  target: Target,
  name: string,
  key: ConfigKey,
  broker: string,
): Promise<void> {
  const value = otherValue(name, key);
  const label = `"${broker}" ${name}=${value}`;
  const resource: Resource = [BROKER, broker];
  const before = await sourceOf(target, name);
  if (await alter(target, label, resource, name, value)) {
    await untilSource(target, name, dynamicSource(broker));
  }
  await describeAll(target, label, name);
  if (await alter(target, `${label}, deleted`, resource, name, null)) {
    await untilSource(target, name, before);
  }
  await describeAll(target, `${label}, deleted`, name);
}

/** A per-broker config overrides the cluster-wide default. */
async function testBothLevels(target: Target, name: string, key: ConfigKey): Promise<void> {
  if (key.update !== "cluster-wide") return;
  const value = otherValue(name, key);
  const before = await sourceOf(target, name);
  for (const broker of [NODE, ALL_NODES]) {
    if (await alter(target, `both levels: "${broker}" ${name}`, [BROKER, broker], name, value)) {
      await until(async () => (await sourcesOf(target, name)).includes(dynamicSource(broker)));
    }
  }
  await describeAll(target, `both levels: ${name}`, name);
  for (const broker of [NODE, ALL_NODES]) {
    await alter(target, `both levels: "${broker}" ${name} deleted`, [BROKER, broker], name, null);
  }
  await untilSource(target, name, before);
}

function dynamicSource(broker: string): number {
  return broker === NODE
    ? ConfigSource.DYNAMIC_BROKER_CONFIG
    : ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG;
}
