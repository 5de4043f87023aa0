/** Stops a node whose config would give everyone access to a secured cluster's data (ADR 16). */
import { listenerSpecs } from "../../broker/network/listeners.ts";
import { authenticatesClients, awaitsSecuredStart } from "../../cluster/backup/source_access.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { AUTHORIZER, AUTHORIZER_KEY } from "../../config/broker/authorizer.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { pluralize } from "../../lib/text/pluralize.ts";

/** Throws `ConfigError`. */
export function requireStoredSecurity(image: MetadataImage, config: BrokerConfig): void {
  if (config.string(AUTHORIZER_KEY) !== "") return;
  requireNoAcls(image);
  if (awaitsSecuredStart(image)) requireLogin(config);
}

function requireLogin(config: BrokerConfig): void {
  const listeners = listenerSpecs(config).filter(({ role }) => role === "broker");
  const settings = Object.fromEntries(config.staticConfigs);
  if (listeners.length === 0 || authenticatesClients(listeners, settings)) return;
  throw new ConfigError(
    "listeners",
    "listeners: the data was restored from a secured cluster, but anonymous clients would have " +
      "full access. Start the node with the source's listener and authorizer configs. " +
      `For an open copy, start it once with ${AUTHORIZER_KEY}=${AUTHORIZER} and ` +
      "super.users=User:ANONYMOUS",
  );
}

function requireNoAcls({ acls }: MetadataImage): void {
  if (acls.size === 0) return;
  throw new ConfigError(
    AUTHORIZER_KEY,
    `${AUTHORIZER_KEY}: the cluster has ${pluralize(acls.size, "ACL")}, but without an ` +
      `authorizer all clients would have full access. Set it to ${AUTHORIZER}, and list the ` +
      "administrators and nodes in super.users (without authentication, they are User:ANONYMOUS). To " +
      'run without ACLs, start all nodes that way once, run "takhin acl remove --all", and then ' +
      "remove both keys",
  );
}
