/** Finds the partitions whose cleanup a change of topic or broker configs makes stricter. */
import { BrokerConfig, type ConfigValues } from "../../../config/broker_config.ts";
import { TopicConfig } from "../../../config/topic/topic_config.ts";
import { TOPIC_SYNONYMS } from "../../../config/topic/topic_configs.ts";
import type { ClusterClient, Node } from "../../cluster.ts";
import {
  brokerResource,
  type ConfigEdit,
  type ConfigEntry,
  type ConfigOrigin,
  type ConfigResource,
  configValues,
  readConfigs,
} from "../configs.ts";
import { viaBroker } from "../requests.ts";
import type { TopicLayout } from "./summary.ts";

/** Valid edits of one resource. A null value deletes the key. */
export interface ResourceEdits {
  readonly resource: ConfigResource;
  readonly edits: readonly ConfigEdit[];
}

/** Compaction spares superseded records and tombstones for these times. */
const COMPACTION_DELAYS = ["min.compaction.lag.ms", "delete.retention.ms"] as const;

/** `local.retention.*` is absent, because it removes only local copies of remote data. */
export const TOPIC_KEYS = [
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

export interface TopicCleanupChange<T extends TopicLayout> {
  readonly topic: T;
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

/** Rebuilds a broker's config layers from the synonyms of its configs, or of a topic's. */
export function brokerDefaultsIn(configs: readonly ConfigEntry[]): BrokerConfig {
  const synonyms = configs.flatMap((each) => each.synonyms);
  const layer = (source: ConfigOrigin) => new Map(Object.entries(configValues(synonyms, source)));
  const config = new BrokerConfig(layer("static"));
  config.setDynamic(layer("cluster"), layer("broker"));
  return config;
}

export async function readBrokerDefaults(
  cluster: ClusterClient,
  node: Node,
): Promise<BrokerConfig> {
  const options = { keys: BROKER_KEYS, includeSynonyms: true };
  return brokerDefaultsIn(
    await readConfigs(viaBroker(cluster, node), brokerResource(node.id), options),
  );
}

function applyEdits(values: ConfigValues, edits: readonly ConfigEdit[]): ConfigValues {
  const changed = new Map(values);
  for (const [name, value] of edits) {
    if (value === null) changed.delete(name);
    else changed.set(name, value);
  }
  return changed;
}

function changedBroker(
  broker: BrokerConfig,
  id: number,
  { resource, edits }: ResourceEdits,
): BrokerConfig {
  const isClusterWide = resource.name === "";
  if (resource.type !== "broker" || (!isClusterWide && resource.name !== String(id))) return broker;
  const { staticConfigs, dynamicDefaults, dynamicPerBroker } = broker;
  const changed = new BrokerConfig(staticConfigs);
  changed.setDynamic(
    isClusterWide ? applyEdits(dynamicDefaults, edits) : dynamicDefaults,
    isClusterWide ? dynamicPerBroker : applyEdits(dynamicPerBroker, edits),
  );
  return changed;
}

/** Keeps only the edits that can change which records are retained. */
export function cleanupEdits({ resource, edits }: ResourceEdits): ResourceEdits {
  const { type } = resource;
  const keys: readonly string[] = type === "topic"
    ? TOPIC_KEYS
    : type === "broker"
    ? BROKER_KEYS
    : [];
  return { resource, edits: edits.filter(([name]) => keys.includes(name)) };
}

/** Returns null if the change cannot delete data in the topic, whose overrides are `before`. */
export function topicCleanupChange<T extends TopicLayout>(
  topic: T,
  before: ConfigValues,
  change: ResourceEdits,
  brokerOf: (id: number) => BrokerConfig,
): TopicCleanupChange<T> | null {
  const after = change.resource.type === "topic" ? applyEdits(before, change.edits) : before;
  const ids = new Set(topic.partitions.flatMap(({ replicas }) => replicas));
  const byBroker = new Map(Array.from(ids, (id) => [
    id,
    compare(
      new TopicConfig(before, brokerOf(id)),
      new TopicConfig(after, changedBroker(brokerOf(id), id, change)),
    ),
  ]));
  const partitions = topic.partitions.map(({ replicas }) =>
    strictest(replicas.map((id) => byBroker.get(id)!))
  );
  return partitions.some(isStricter) ? { topic, partitions } : null;
}
