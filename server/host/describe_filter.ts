import { javaAddress } from "../../lib/net/ip_address.ts";
import { AclOperation, ResourceType } from "../../security/acl.ts";
import type { Authorizer } from "../../security/authorizer.ts";
import type { Caller } from "../../services/host/caller.ts";

/** Returns a predicate that is true for the topics or groups that the caller may describe. */
export function describeFilter(
  authorizer: Authorizer | null,
  { principal, host }: Caller,
  type: "TOPIC" | "GROUP",
): (name: string) => boolean {
  if (authorizer === null) return () => true;
  const permissions = authorizer.permissionsOf(principal, javaAddress(host));
  return (name) => permissions.permits(AclOperation.DESCRIBE, ResourceType[type], name);
}
