/** Finds the partitions whose cleanup a change of topic or broker configs makes stricter. */
import {
  brokerResource,
  type ConfigOrigin,
  configValues,
  readConfigs,
} from "../../../../client/admin/configs.ts";
import { viaBroker } from "../../../../client/admin/requests.ts";
import type { ServiceHost, TopicImage } from "../../../host.ts";
import { BrokerConfig, type ConfigValues } from "../../../../config/broker_config.ts";
import { TopicConfig } from "../../../../config/topic/topic_config.ts";
import { TOPIC_SYNONYMS } from "../../../../config/topic/topic_configs.ts";
import { mapInSteps } from "../../../../lib/async/pacer.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { ConfigChange } from "../../api/configs.ts";
import { getClusterState } from "../cluster_state.ts";
import { ALL_BROKERS, type Entity } from "../configs.ts";
import { topicOverrides } from "./topic_configs.ts";

/** Compaction spares superseded records and tombstones for these times. */
const COMPACTION_DELAYS = ["min.compaction.lag.ms", "delete.retention.ms"] as const;

/** `local.retention.*` is absent, because it removes only local copies of remote data. */
const TOPIC_KEYS = [
  "cleanup.policy",
  "retention.ms",
  "retention.bytes",
  "remote.storage.enable",
  ...COMPACTION_DELAYS,
] as const;

const BROKER_KEYS: readonly string[] = TOPIC_KEYS.flatMap((key) =>
  (TOPIC_SYNONYMS[key] ?? []).map(({ name }) => name)
);

/** The cleanup rules of a partition that a change adds or tightens. */
export interface CleanupChange {
  /** The new limit if it is lower or starts to apply; otherwise Infinity. */
  readonly retentionMs: number;
  readonly retentionBytes: number;
  /** Whether compaction starts, or may remove records that it had to keep. */
  readonly compactsMore: boolean;
  readonly deletesRemoteData: boolean;
  /** Whether the log has been compacted so far, so that it has fewer records than offsets. */
  readonly wasCompacted: boolean;
}

export interface TopicCleanupChange {
  readonly topic: TopicImage;
  readonly partitions: readonly CleanupChange[];
}

function limitOf(config: TopicConfig, key: "retention.ms" | "retention.bytes"): number {
  const limit = config.number(key);
  return limit >= 0 && config.list("cleanup.policy").includes("delete") ? limit : Infinity;
}

function compare(before: TopicConfig, after: TopicConfig): CleanupChange {
  const lowered = (key: "retention.ms" | "retention.bytes") =>
    limitOf(after, key) < limitOf(before, key) ? limitOf(after, key) : Infinity;
  const wasCompacted = before.list("cleanup.policy").includes("compact");
  return {
    retentionMs: lowered("retention.ms"),
    retentionBytes: lowered("retention.bytes"),
    compactsMore: after.list("cleanup.policy").includes("compact") &&
      (!wasCompacted || COMPACTION_DELAYS.some((key) => after.number(key) < before.number(key))),
    deletesRemoteData: before.boolean("remote.storage.enable") &&
      !after.boolean("remote.storage.enable"),
    wasCompacted,
  };
}

/** Each replica applies its broker's configs, and any replica can become the leader. */
function strictest(replicas: readonly CleanupChange[]): CleanupChange {
  return {
    retentionMs: Math.min(...replicas.map((each) => each.retentionMs)),
    retentionBytes: Math.min(...replicas.map((each) => each.retentionBytes)),
    compactsMore: replicas.some((each) => each.compactsMore),
    deletesRemoteData: replicas.some((each) => each.deletesRemoteData),
    wasCompacted: replicas.some((each) => each.wasCompacted),
  };
}

function isStricter(change: CleanupChange): boolean {
  return change.retentionMs < Infinity || change.retentionBytes < Infinity ||
    change.compactsMore || change.deletesRemoteData;
}

/** Returns a function that gives each broker's defaults. An offline broker is assumed to match this node. */
async function brokerDefaults(serviceHost: ServiceHost): Promise<(id: number) => BrokerConfig> {
  const { nodes } = getClusterState(serviceHost);
  const described = await nodes.queryAll(async (node) => {
    const configs = await readConfigs(viaBroker(nodes.client, node), brokerResource(node.id), {
      keys: BROKER_KEYS,
      includeSynonyms: true,
    });
    const synonyms = configs.flatMap((each) => each.synonyms);
    const layer = (source: ConfigOrigin) => new Map(Object.entries(configValues(synonyms, source)));
    const config = new BrokerConfig(layer("static"));
    config.setDynamic(layer("cluster"), layer("broker"));
    return [[node.id, config] as const];
  });
  const byId = new Map(described);
  const fallback = new BrokerConfig(serviceHost.config.staticConfigs);
  fallback.setDynamic(serviceHost.config.dynamicDefaults, new Map());
  return (id) => byId.get(id) ?? fallback;
}

function applyChanges(
  values: ConfigValues,
  changes: readonly ConfigChange[],
  source: ConfigChange["sourceAfter"],
): ConfigValues {
  const changed = new Map(values);
  for (const { name, after, sourceAfter } of changes) {
    if (sourceAfter === source && after !== null) changed.set(name, after);
    else changed.delete(name);
  }
  return changed;
}

function changedBroker(
  broker: BrokerConfig,
  id: number,
  { kind, name }: Entity,
  changes: readonly ConfigChange[],
): BrokerConfig {
  if (kind !== "broker" || (name !== ALL_BROKERS && name !== String(id))) return broker;
  const { staticConfigs, dynamicDefaults, dynamicPerBroker } = broker;
  const changed = new BrokerConfig(staticConfigs);
  changed.setDynamic(
    name === ALL_BROKERS ? applyChanges(dynamicDefaults, changes, "all-brokers") : dynamicDefaults,
    name === ALL_BROKERS ? dynamicPerBroker : applyChanges(dynamicPerBroker, changes, "broker"),
  );
  return changed;
}

/** Returns the topics in which valid `changes` to the entity can delete data. */
export async function cleanupChanges(
  serviceHost: ServiceHost,
  entity: Entity,
  changes: readonly ConfigChange[],
): Promise<TopicCleanupChange[]> {
  const isTopic = entity.kind === "topic";
  const keys: readonly string[] = isTopic
    ? TOPIC_KEYS
    : entity.kind === "broker"
    ? BROKER_KEYS
    : [];
  if (!changes.some(({ name }) => keys.includes(name))) return [];
  const topics = [...serviceHost.topics.values()]
    .filter(({ name }) => !isTopic || name === entity.name);
  const [overrides, brokerOf] = await Promise.all([
    topicOverrides(serviceHost, topics, TOPIC_KEYS),
    brokerDefaults(serviceHost),
  ]);
  const all = await serviceHost.pacer.run(mapInSteps(topics, (topic) => {
    const before = overrides.get(topic.name);
    if (before === undefined) {
      throw new KafkaError("BROKER_NOT_AVAILABLE", `Cannot read the configs of ${topic.name}`);
    }
    const after = isTopic ? applyChanges(before, changes, "topic") : before;
    const ids = new Set(topic.partitions.flatMap(({ replicas }) => replicas));
    const byBroker = new Map(Array.from(ids, (id) => [
      id,
      compare(
        new TopicConfig(before, brokerOf(id)),
        new TopicConfig(after, changedBroker(brokerOf(id), id, entity, changes)),
      ),
    ]));
    const partitions = topic.partitions.map(({ replicas }) =>
      strictest(replicas.map((id) => byBroker.get(id)!))
    );
    return { topic, partitions };
  }));
  return all.filter(({ partitions }) => partitions.some(isStricter));
}
