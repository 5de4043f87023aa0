/** Classifies the ACLs of a mirror's source, for the controller and for `mirror check`. */
import {
  type Acl,
  AclOperation,
  operationText,
  PatternType,
  PermissionType,
  ResourceType,
  resourceTypeText,
} from "./acl.ts";
import { aclHostProblem } from "./acl_host.ts";

export type SourceAcl = Omit<Acl, "id">;

const COPIED_TYPES: readonly number[] = [
  ResourceType.TOPIC,
  ResourceType.GROUP,
  ResourceType.TRANSACTIONAL_ID,
];

export const NO_AUTHORIZER = "the source has ACLs, but this cluster has no authorizer; set " +
  'authorizer.class.name on every node, or run "takhin mirror start" with --without-acls';

export const isCopiedAcl = (acl: SourceAcl): boolean => COPIED_TYPES.includes(acl.resourceType);
export const isDeny = (acl: SourceAcl): boolean => acl.permissionType !== PermissionType.ALLOW;

export function sourceAclText(acl: SourceAcl): string {
  const { principal, operation, resourceType, resourceName, patternType, host } = acl;
  const name = resourceName + (patternType === PatternType.PREFIXED ? "*" : "");
  return `${isDeny(acl) ? "DENY" : "ALLOW"} ${principal} ${operationText(operation)} on ` +
    `${resourceTypeText(resourceType)} ${name} from ${host}`;
}

/** Returns why this cluster cannot enforce an ACL, with the remedy, or null if it can. */
export function unsupportedAclProblem(acl: SourceAcl): string | null {
  const { operation, patternType, permissionType } = acl;
  const isKnown = operation >= AclOperation.ALL && operationText(operation) !== "UNKNOWN" &&
    (patternType === PatternType.LITERAL || patternType === PatternType.PREFIXED) &&
    (permissionType === PermissionType.ALLOW || permissionType === PermissionType.DENY) &&
    acl.principal.includes(":") && acl.resourceName !== "";
  if (isKnown && aclHostProblem(acl.host) === null) return null;
  return `the ACL "${sourceAclText(acl)}" is not supported; replace it at the source, or run ` +
    '"takhin mirror start" with --without-acls';
}
