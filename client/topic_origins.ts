/** A mirror topic has a new ID, so a client that has stored the source's ID needs the mirror state (ADR 59). */
import { MIRROR_STATE } from "../config/mirror/keys.ts";
import type { MirrorTopic } from "../config/mirror/model.ts";
import { decodeMirrorTopic } from "../config/mirror/stored_values.ts";
import { KafkaError } from "../protocol/errors.ts";
import { configValues, describeConfigs, topicResource } from "./admin/configs.ts";
import { failedTo } from "./admin/requests.ts";
import type { ClusterClient } from "./cluster.ts";

export type TopicOrigin = Pick<MirrorTopic, "sourceTopicId" | "isForced" | "promotionOffsets">;

/** The origin is null unless the topic is a mirror topic. A topic is omitted if the principal may not read its configs. */
export function readTopicOrigins(
  client: ClusterClient,
  names: readonly string[],
): Promise<Map<string, TopicOrigin | null>> {
  return client.withRetries(async () => {
    const origins = new Map<string, TopicOrigin | null>();
    const described = await describeConfigs(client, names.map(topicResource), {
      keys: [MIRROR_STATE],
    });
    for (const { name, error, configs } of described) {
      if (error?.errorName === "TOPIC_AUTHORIZATION_FAILED") continue;
      if (error !== null) {
        throw failedTo(`describe the configs of topic ${name}`, new KafkaError(error.errorName));
      }
      origins.set(name, decodeMirrorTopic(new Map(Object.entries(configValues(configs)))));
    }
    return origins;
  });
}
