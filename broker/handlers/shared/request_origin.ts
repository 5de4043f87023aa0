/** Returns the client ID and host that a group stores for a member. */
import { javaAddress } from "../../../lib/net/ip_address.ts";
import type { RequestOrigin, TopicAccess } from "../../../coordinator/group/group.ts";
import { AclOperation, ResourceType } from "../../../security/acl.ts";
import type { ClientPermissions } from "../../../security/authorizer.ts";
import type { RequestContext } from "../../dispatch/api_handler.ts";

export function originOf({ client, clientId, version }: RequestContext): RequestOrigin {
  return { clientId: clientId ?? "", clientHost: `/${javaAddress(client.host)}`, version };
}

const topicAccesses = new WeakMap<
  ClientPermissions,
  TopicAccess & { readonly aclVersion: number }
>();

/** Returns undefined if the request is not subject to authorization. */
export function topicAccessOf(
  { services: { authorizer }, client }: RequestContext,
): TopicAccess | undefined {
  if (authorizer === null || client.isNode) return undefined;
  const permissions = client.permissions ??= authorizer.permissionsOf(
    client.principal,
    javaAddress(client.host),
  );
  const aclVersion = authorizer.acls.version;
  let access = topicAccesses.get(permissions);
  if (access?.aclVersion !== aclVersion) {
    const mayDescribe = (topic: string) =>
      permissions.permits(AclOperation.DESCRIBE, ResourceType.TOPIC, topic);
    topicAccesses.set(permissions, access = { aclVersion, mayDescribe });
  }
  return access;
}
