/** Finds a share group's dead-letter topic. Unlike `group_configs.ts`, it loads no config declarations, so `sdk/` can use it. */
import type { ClusterClient } from "../cluster.ts";
import { groupResource, readConfigs } from "./configs.ts";
import { nullOn } from "./requests.ts";

/** KIP-1191. */
export const DEAD_LETTER_TOPIC_CONFIG = "errors.deadletterqueue.topic.name";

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
