/** Finds a share group's dead-letter topic. Unlike `group_configs.ts`, it loads no config declarations, so `sdk/` can use it. */
import type { ClusterClient } from "../cluster.ts";
import { groupResource, readConfigs } from "./configs.ts";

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
