/** Finds a share group's dead-letter topic. Unlike `group_configs.ts`, it loads no config declarations, so `sdk/` can use it. */
import { KafkaError } from "../../protocol/errors.ts";
import type { ClusterClient } from "../cluster.ts";
import { brokerResource, configValues, groupResource, readConfigs } from "./configs.ts";
import { nullOn, viaBroker } from "./requests.ts";

/** KIP-1191. */
export const DEAD_LETTER_TOPIC_CONFIG = "errors.deadletterqueue.topic.name";

const PREFIX = "errors.deadletterqueue.topic.name.prefix";

/** Returns null if the group has none. Throws `KafkaError`. */
export async function deadLetterTopic(
  cluster: ClusterClient,
  groupId: string,
): Promise<string | null> {
  const keys = [DEAD_LETTER_TOPIC_CONFIG];
  const [config] = await readConfigs(cluster, groupResource(groupId), { keys });
  return config?.value || null;
}

/** The topic that `takhin/queue` uses unless the group's config names one, which Apache Kafka 4.3 does not allow. */
export function defaultDeadLetterTopic(groupId: string): string {
  return `dlq.${groupId.replace(/[^\w.-]/g, "_")}`;
}

/** Returns the configured topic, or else the default one if it exists. Throws `KafkaError`. */
export async function findDeadLetterTopic(
  cluster: ClusterClient,
  groupId: string,
): Promise<string | null> {
  const configured = await deadLetterTopic(cluster, groupId);
  if (configured !== null) return configured;
  const name = defaultDeadLetterTopic(groupId);
  const found = await cluster.topic(name).catch(
    nullOn("UNKNOWN_TOPIC_OR_PARTITION", "INVALID_TOPIC_EXCEPTION"),
  );
  return found && name;
}

/**
 * Brokers accept any prefix in a group's config, and fail only when they write. Throws INVALID_CONFIG.
 * A principal without DescribeConfigs on the cluster cannot check the name.
 */
export async function requireDeadLetterPrefix(cluster: ClusterClient, name: string): Promise<void> {
  const configs = await cluster.withRetries(async () => {
    const [node] = await cluster.nodes();
    return await readConfigs(viaBroker(cluster, node), brokerResource(node.id), { keys: [PREFIX] });
  }).catch(nullOn("CLUSTER_AUTHORIZATION_FAILED"));
  const prefix = configValues(configs ?? [])[PREFIX] ?? "";
  if (name.trim().startsWith(prefix)) return;
  throw new KafkaError(
    "INVALID_CONFIG",
    `Invalid dead-letter topic ${name}: its name must start with "${prefix}" (${PREFIX})`,
  );
}
