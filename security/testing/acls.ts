/** Builds ACLs for tests, with defaults for omitted fields. */
import {
  type Acl,
  AclOperation,
  type OperationName,
  PatternType,
  PermissionType,
  ResourceType,
  type ResourceTypeName,
} from "../acl.ts";

export interface AclDraft {
  readonly type?: ResourceTypeName;
  readonly name?: string;
  readonly pattern?: "LITERAL" | "PREFIXED";
  readonly user?: string;
  readonly host?: string;
  readonly operation?: OperationName;
  readonly permission?: "ALLOW" | "DENY";
}

export function createAcl(id: string, draft: AclDraft): Acl {
  const { type = "TOPIC", name = "t", pattern = "LITERAL", user = "alice", host = "*" } = draft;
  const { operation = "READ", permission = "ALLOW" } = draft;
  return {
    id,
    resourceType: ResourceType[type],
    resourceName: name,
    patternType: PatternType[pattern],
    principal: `User:${user}`,
    host,
    operation: AclOperation[operation],
    permissionType: PermissionType[permission],
  };
}

/** Builds ACLs keyed by ID, as in a metadata image. */
export const aclsOf = (...drafts: AclDraft[]): Map<string, Acl> =>
  new Map(drafts.map((draft, i) => [String(i), createAcl(String(i), draft)]));
