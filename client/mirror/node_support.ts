/** An earlier release ignores a mirror's state, and would accept writes to its topics. */
import { MIRROR_SOURCE } from "../../config/mirror/keys.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { alterConfigs, brokerResource, readConfigs } from "../admin/configs.ts";
import { viaBroker } from "../admin/requests.ts";
import type { ClusterClient } from "../cluster.ts";

/** Only a controller that supports mirroring rejects this key. */
const UNKNOWN_KEY = "takhin.mirror.probe";

function unsupported(node: string, feature: string): KafkaError {
  return new KafkaError(
    "UNSUPPORTED_VERSION",
    `${node} does not support ${feature}. Connect to a Takhin cluster, and upgrade all of its nodes first.`,
  );
}

/** Throws UNSUPPORTED_VERSION unless all running brokers know the config of a feature. */
export async function requireBrokerSupport(
  client: ClusterClient,
  key: string,
  feature: string,
): Promise<void> {
  await Promise.all((await client.nodes()).map(async (node) => {
    const configs = await readConfigs(viaBroker(client, node), brokerResource(node.id), {
      keys: [key],
    });
    if (configs.every(({ isSensitive }) => isSensitive)) {
      throw unsupported(`Broker ${node.id}`, feature);
    }
  }));
}

/** Checks the running brokers and the active controller. Throws UNSUPPORTED_VERSION. */
export async function requireMirrorSupport(client: ClusterClient): Promise<void> {
  await requireBrokerSupport(client, MIRROR_SOURCE, "mirroring");
  const [{ error }] = await alterConfigs(client, [[brokerResource(), [[UNKNOWN_KEY, null]]]], {
    validateOnly: true,
  });
  if (error === null) throw unsupported("The active controller", "mirroring");
  if (error.errorName !== "INVALID_CONFIG") throw error;
}
