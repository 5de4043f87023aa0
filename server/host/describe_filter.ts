/** Evaluates ACLs for the checks that services make themselves. */
import { javaAddress } from "../../lib/net/ip_address.ts";
import { AclOperation, ResourceType } from "../../security/acl.ts";
import type { Authorizer } from "../../security/authorizer.ts";
import type { AclOperationName, AclResource, Caller } from "../../services/host/caller.ts";

export function permits(
  authorizer: Authorizer | null,
  { principal, host }: Caller,
  operation: AclOperationName,
  type: AclResource,
  name: string,
  { requiresAcl } = { requiresAcl: false },
): boolean {
  if (authorizer === null) return true;
  const permissions = authorizer.permissionsOf(principal, javaAddress(host));
  const access = [AclOperation[operation], ResourceType[type], name] as const;
  if (!permissions.permits(...access)) return false;
  const mayBeDefault = requiresAcl && authorizer.settings.allowIfNoAcl;
  return !mayBeDefault || permissions.explain(...access).rule !== "DefaultAllow";
}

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
