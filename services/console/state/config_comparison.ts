/** Describes configs as all the relevant brokers apply them, rather than as one broker does. */
import {
  type ConfigsByBroker,
  defaultValues,
  readAllBrokerConfigs,
  readReplicaConfigs,
  replicaDifferences,
  synonymsOf,
} from "../../../client/admin/config_comparison/differences.ts";
import {
  brokerChangeWarnings,
  topicResetWarnings,
} from "../../../client/admin/config_comparison/warnings.ts";
import { configValues } from "../../../client/admin/configs.ts";
import type { MonitoredCluster } from "../../../client/availability.ts";
import { CLEANUP_POLICY } from "../../../config/internal_topics.ts";
import { defaultTopicValue } from "../../../config/topic/topic_config.ts";
import type { ServiceHost, TopicImage } from "../../host.ts";
import type { Notice } from "../api/common.ts";
import type { Config, ConfigChange } from "../api/configs.ts";
import type { CallerContext } from "./caller_context.ts";
import { getClusterState } from "./cluster_state.ts";
import {
  ALL_BROKERS,
  apiSource,
  describeClusterDefaults,
  diffConfigs,
  type Entity,
  entityConfigs,
  type Values,
} from "./configs.ts";

/** It has full permissions, so describe the entity with the caller's client first. */
function monitored(serviceHost: ServiceHost): MonitoredCluster {
  const { client, monitor } = getClusterState(serviceHost).nodes;
  return { cluster: client, monitor };
}

function replicaIds(topic?: TopicImage): number[] {
  return topic?.partitions.flatMap(({ replicas }) => replicas) ?? [];
}

function replicaConfigs(serviceHost: ServiceHost, name: string): Promise<ConfigsByBroker> {
  return readReplicaConfigs(monitored(serviceHost), name, replicaIds(serviceHost.topics.get(name)));
}

/** Returns the configs that each partition's leader applies, or null if that leader is unavailable. */
export async function leaderConfigs(
  serviceHost: ServiceHost,
  name: string,
): Promise<(Readonly<Record<string, string>> | null)[]> {
  const leaders = serviceHost.topics.get(name)?.partitions.map(({ leader }) => leader) ?? [];
  const { configs } = await readReplicaConfigs(monitored(serviceHost), name, new Set(leaders));
  const values = new Map(Array.from(configs, ([id, entries]) => [id, configValues(entries)]));
  return leaders.map((id) => values.get(id) ?? null);
}

/** The broker that described the config may have no replica of the topic. */
function withReplicaDefault(config: Config, replicas: ConfigsByBroker): Config {
  const [entries] = replicas.configs.values();
  const entry = entries?.find(({ name }) => name === config.name);
  if (entry === undefined || config.isSet !== (entry.source === "topic")) return config;
  if (!config.isSet) return { ...config, value: entry.value, source: apiSource(entry.source) };
  const [{ value }] = defaultValues(replicas, config.name);
  if (value === null || config.inherited === null || config.inherited.source === "topic") {
    return config;
  }
  const source = apiSource(entry.synonyms[1]?.source);
  return { ...config, inherited: { name: config.name, value, source } };
}

export async function comparedTopicConfigs(
  { cluster, serviceHost }: CallerContext,
  name: string,
): Promise<Config[]> {
  const configs = await entityConfigs(cluster, { kind: "topic", name }, serviceHost.config);
  const replicas = await replicaConfigs(serviceHost, name);
  const differences = replicaDifferences(replicas);
  return configs.map((config) => ({
    ...withReplicaDefault(config, replicas),
    ...differences.has(config.name) && { brokerValues: differences.get(config.name) },
  }));
}

/** Adds the effective values to each cluster default that not all brokers apply. */
export async function comparedClusterDefaults(
  { cluster, serviceHost }: CallerContext,
): Promise<Config[]> {
  const configs = await describeClusterDefaults(cluster, serviceHost.config);
  const brokers = await readAllBrokerConfigs(
    monitored(serviceHost),
    configs.map(({ name }) => name),
  );
  const overridden = new Set(
    [...brokers.configs.values()].flat().filter(({ source }) => source === "broker")
      .map(({ name }) => name),
  );
  return configs.map((config) => {
    // The values are in the unit of the first synonym.
    if (config.isSensitive || synonymsOf(config.name)[0].name !== config.name) return config;
    const brokerValues = defaultValues(brokers, config.name);
    const differs = brokerValues.length > 1 ||
      (overridden.has(config.name) && brokerValues[0].value !== config.value);
    return differs ? { ...config, brokerValues } : config;
  });
}

/** Returns the changes that `values` would cause. Throws `KafkaError`. */
export async function plannedChanges(
  context: CallerContext,
  entity: Entity,
  values: Values,
): Promise<ConfigChange[]> {
  const configs = entity.kind === "topic"
    ? await comparedTopicConfigs(context, entity.name)
    : await entityConfigs(context.cluster, entity, context.serviceHost.config);
  return diffConfigs(configs, values, entity);
}

/** Warns if brokers would disagree after `values` are applied. */
export async function differenceWarnings(
  serviceHost: ServiceHost,
  { kind, name }: Entity,
  values: Values,
): Promise<Notice[]> {
  if (kind === "broker") {
    const id = name === ALL_BROKERS ? null : Number(name);
    return await brokerChangeWarnings(monitored(serviceHost), id, Object.entries(values));
  }
  const reset = Object.keys(values).filter((key) => values[key] === null);
  if (kind !== "topic" || reset.length === 0) return [];
  return topicResetWarnings(await replicaConfigs(serviceHost, name), reset);
}

/** Returns a function that gives a topic's default cleanup policy, or null if its replicas disagree. */
export async function defaultCleanupPolicies(
  serviceHost: ServiceHost,
): Promise<(topic: TopicImage) => string | null> {
  const brokers = await readAllBrokerConfigs(monitored(serviceHost), [CLEANUP_POLICY]);
  const values = defaultValues(brokers, CLEANUP_POLICY);
  if (values.length === 0) return () => defaultTopicValue(CLEANUP_POLICY, serviceHost.config);
  if (values.length === 1) return () => values[0].value;
  return (topic) => {
    const ids = new Set(replicaIds(topic));
    const applied = values.filter(({ brokers }) => brokers.some((id) => ids.has(id)));
    return applied.length === 1 ? applied[0].value : null;
  };
}
