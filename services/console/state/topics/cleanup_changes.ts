/** Finds the topics in this node's metadata whose cleanup a config change makes stricter. */
import {
  cleanupEdits,
  readBrokerDefaults,
  type ResourceEdits,
  TOPIC_KEYS,
  type TopicCleanupChange,
  topicCleanupChange,
} from "../../../../client/admin/data_loss/cleanup_changes.ts";
import type { ServiceHost, TopicImage } from "../../../host.ts";
import { BrokerConfig } from "../../../../config/broker_config.ts";
import { mapInSteps } from "../../../../lib/async/steps.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { ConfigChange } from "../../api/configs.ts";
import { getClusterState } from "../cluster_state.ts";
import { ALL_BROKERS, type Entity } from "../configs.ts";
import { topicOverrides } from "./topic_configs.ts";

/** Returns a function that gives each broker's defaults. An offline broker is assumed to match this node. */
async function brokerDefaults(serviceHost: ServiceHost): Promise<(id: number) => BrokerConfig> {
  const { nodes } = getClusterState(serviceHost);
  const described = await nodes.queryAll(async (
    node,
  ) => [[node.id, await readBrokerDefaults(nodes.client, node)] as const]);
  const byId = new Map(described);
  const fallback = new BrokerConfig(serviceHost.config.staticConfigs);
  fallback.setDynamic(serviceHost.config.dynamicDefaults, new Map());
  return (id) => byId.get(id) ?? fallback;
}

function toEdits({ kind, name }: Entity, changes: readonly ConfigChange[]): ResourceEdits {
  const isClusterWide = kind === "broker" && name === ALL_BROKERS;
  const source = isClusterWide ? "all-brokers" : kind;
  return {
    resource: { type: kind, name: isClusterWide ? "" : name },
    edits: changes.map((each) => [each.name, each.sourceAfter === source ? each.after : null]),
  };
}

/** Returns the topics in which valid `changes` to the entity can delete data. */
export async function cleanupChanges(
  serviceHost: ServiceHost,
  entity: Entity,
  changes: readonly ConfigChange[],
): Promise<TopicCleanupChange<TopicImage>[]> {
  const isTopic = entity.kind === "topic";
  const change = cleanupEdits(toEdits(entity, changes));
  if (change.edits.length === 0) return [];
  const topics = [...serviceHost.topics.values()]
    .filter(({ name }) => !isTopic || name === entity.name);
  const [overrides, brokerOf] = await Promise.all([
    topicOverrides(serviceHost, topics, TOPIC_KEYS),
    brokerDefaults(serviceHost),
  ]);
  const all = await serviceHost.scheduler.run(mapInSteps(topics, (topic) => {
    const before = overrides.get(topic.name);
    if (before === undefined) {
      throw new KafkaError("BROKER_NOT_AVAILABLE", `Cannot read the configs of ${topic.name}`);
    }
    return topicCleanupChange(topic, before, change, brokerOf);
  }));
  return all.filter((each) => each !== null);
}
