/** An earlier release ignores a mirror's state, and would accept writes to its topics. */
import { MIRROR_SOURCE } from "../../config/mirror/keys.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { alterConfigs, brokerResource, readConfigs } from "../admin/configs.ts";
import { viaBroker } from "../admin/requests.ts";
import type { ClusterClient } from "../cluster.ts";

/** Only a controller that supports mirroring rejects this key. */
const UNKNOWN_KEY = "takhin.mirror.probe";

function unsupported(node: string): KafkaError {
  return new KafkaError(
    "UNSUPPORTED_VERSION",
    `${node} does not support mirroring. Connect to a Takhin cluster, and upgrade all of its nodes first.`,
  );
}

/** Checks the running brokers and the active controller. Throws UNSUPPORTED_VERSION. */
export async function requireMirrorSupport(client: ClusterClient): Promise<void> {
  await Promise.all((await client.nodes()).map(async (node) => {
    const configs = await readConfigs(viaBroker(client, node), brokerResource(node.id), {
      keys: [MIRROR_SOURCE],
    });
    if (configs.every(({ isSensitive }) => isSensitive)) throw unsupported(`Broker ${node.id}`);
  }));
  const [{ error }] = await alterConfigs(client, [[brokerResource(), [[UNKNOWN_KEY, null]]]], {
    validateOnly: true,
  });
  if (error === null) throw unsupported("The active controller");
  if (error.errorName !== "INVALID_CONFIG") throw error;
}
