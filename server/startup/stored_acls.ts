/** Stops a node that would not enforce the cluster's ACLs, such as after a restore (ADR 16). */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import { AUTHORIZER, AUTHORIZER_KEY } from "../../config/broker/authorizer.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../config/parse.ts";
import { pluralize } from "../../lib/text/pluralize.ts";

/** Throws `ConfigError` if there are ACLs but no authorizer. */
export function requireAuthorizerForAcls({ acls }: MetadataImage, config: BrokerConfig): void {
  if (acls.size === 0 || config.string(AUTHORIZER_KEY) !== "") return;
  throw new ConfigError(
    AUTHORIZER_KEY,
    `${AUTHORIZER_KEY}: the cluster has ${pluralize(acls.size, "ACL")}, but without an ` +
      `authorizer all clients would have full access. Set it to ${AUTHORIZER}, and list the ` +
      "administrators and nodes in super.users (without a login, they are User:ANONYMOUS). To " +
      'run without ACLs, start all nodes that way once, run "takhin acl remove --all", and then ' +
      "remove both keys",
  );
}
