/** Checks a dead-letter topic's name. Brokers accept any prefix in a group's config, and fail only when they write. */
import { brokerResource, configValues, readConfigs } from "../../client/admin/configs.ts";
import { nullOn, viaBroker } from "../../client/admin/requests.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { KafkaError } from "../../protocol/errors.ts";

const PREFIX = "errors.deadletterqueue.topic.name.prefix";

/** Throws INVALID_CONFIG. A principal without DescribeConfigs on the cluster cannot check the name. */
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
