/** Selects ACLs to describe or delete (`AclBindingFilter`). */
import {
  type Acl,
  AclOperation,
  PatternType,
  PermissionType,
  ResourceType,
  WILDCARD,
} from "./acl.ts";

export interface AclFilter {
  readonly resourceTypeFilter: number;
  /** Null for any name. */
  readonly resourceNameFilter: string | null;
  readonly patternTypeFilter: number;
  readonly principalFilter: string | null;
  readonly hostFilter: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

function matchesName(
  { resourceNameFilter: name, patternTypeFilter }: AclFilter,
  { resourceName, patternType }: Acl,
): boolean {
  if (name === null) return true;
  if (patternTypeFilter !== PatternType.MATCH) return name === resourceName;
  // MATCH selects every ACL that applies to a resource with this name.
  if (patternType === PatternType.PREFIXED) return name.startsWith(resourceName);
  return name === resourceName || resourceName === WILDCARD;
}

export function matchesAcl(filter: AclFilter, acl: Acl): boolean {
  const { resourceTypeFilter, patternTypeFilter, principalFilter, hostFilter } = filter;
  const isAnyPattern = patternTypeFilter === PatternType.ANY ||
    patternTypeFilter === PatternType.MATCH;
  return (resourceTypeFilter === ResourceType.ANY || resourceTypeFilter === acl.resourceType) &&
    (isAnyPattern || patternTypeFilter === acl.patternType) &&
    (principalFilter === null || principalFilter === acl.principal) &&
    (hostFilter === null || hostFilter === acl.host) &&
    (filter.operation === AclOperation.ANY || filter.operation === acl.operation) &&
    (filter.permissionType === PermissionType.ANY ||
      filter.permissionType === acl.permissionType) &&
    matchesName(filter, acl);
}
