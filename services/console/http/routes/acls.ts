/** Routes for ACLs. */
import {
  type AclBinding,
  createAcls,
  deleteAcls,
  describeAcls,
  requireEffectiveDenies,
} from "../../../../client/admin/acls.ts";
import { nullOn } from "../../../../client/admin/requests.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import { brokerSuperUsers } from "../../../../config/security/super_users.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import {
  AccessChangeQuery,
  Acl,
  Acls,
  AclsChange,
  AclsChanged,
  AclsQuery,
} from "../../api/access.ts";
import { PAGE_LIMIT } from "../../api/common.ts";
import { listPage } from "../../state/list_page.ts";
import { operation } from "../operation.ts";

// Kafka's enums start with UNKNOWN and ANY, which never appear in a stored ACL.
const FIRST_CODE = 2;
const RESOURCE_TYPES = Acl.shape.resourceType.options;
const OPERATIONS = Acl.shape.operation.options;
const PATTERN_TYPES = ["any", "match", "literal", "prefixed"] as const;
const PERMISSIONS = ["unknown", "any", "deny", "allow"] as const;

/** Returns all ACLs, or null if no authorizer is configured. */
async function allAcls(cluster: ClusterClient): Promise<Acl[] | null> {
  const acls = await describeAcls(cluster).catch(nullOn("SECURITY_DISABLED"));
  return acls &&
    acls.map(({ resourceType, resourceName, patternType, principal, host, ...codes }) => ({
      resourceType: RESOURCE_TYPES[resourceType - FIRST_CODE],
      resourceName,
      patternType: PATTERN_TYPES[patternType - 1] as Acl["patternType"],
      principal,
      host,
      operation: OPERATIONS[codes.operation - FIRST_CODE],
      permission: PERMISSIONS[codes.permissionType] as Acl["permission"],
    }));
}

function toBinding({ resourceType, patternType, operation, permission, ...acl }: Acl): AclBinding {
  return {
    ...acl,
    resourceType: RESOURCE_TYPES.indexOf(resourceType) + FIRST_CODE,
    patternType: PATTERN_TYPES.indexOf(patternType) + 1,
    operation: OPERATIONS.indexOf(operation) + FIRST_CODE,
    permissionType: PERMISSIONS.indexOf(permission),
  };
}

/** Returns a key that uniquely identifies an ACL. */
function nameOf(acl: Acl): string {
  const { resourceType, resourceName, patternType, principal, host, operation, permission } = acl;
  return [principal, resourceType, patternType, resourceName, operation, permission, host].join(
    "\0",
  );
}

const list = operation({
  method: "get",
  path: "/acls",
  tag: "Access",
  summary: "List ACLs",
  role: "view",
  query: AclsQuery,
  response: Acls,
  run: async (
    { query: { q = "", sort = "resourceName", order, limit = PAGE_LIMIT, after } },
    context,
  ) => {
    const acls = await allAcls(context.cluster);
    const page = await listPage(context.serviceHost, acls ?? [], {
      q,
      order: order ?? "asc",
      limit,
      after,
      textOf: ({ principal, resourceType, resourceName }) =>
        `${principal} ${resourceType} ${resourceName}`,
      nameOf,
      valueOf: (acl) => acl[sort],
    });
    return { ...page, isEnforced: acls !== null };
  },
});

const change = operation({
  method: "post",
  path: "/acls",
  tag: "Access",
  summary: "Create and delete ACLs",
  role: "admin",
  query: AccessChangeQuery,
  body: AclsChange,
  response: AclsChanged,
  run: async ({ query: { dryRun = false }, body }, { cluster, serviceHost }) => {
    const existing = await allAcls(cluster);
    if (existing === null) {
      throw new KafkaError("SECURITY_DISABLED", "No Authorizer is configured on the broker");
    }
    const names = new Set(existing.map(nameOf));
    const created = (body.create ?? []).filter((acl) => !names.has(nameOf(acl)));
    const deleted = (body.delete ?? []).filter((acl) => names.has(nameOf(acl)));
    // A dry run must fail too, and the controller would still create the request's other ACLs.
    requireEffectiveDenies(created.map(toBinding), brokerSuperUsers(serviceHost.config));
    if (!dryRun && created.length > 0) await createAcls(cluster, created.map(toBinding));
    if (!dryRun && deleted.length > 0) await deleteAcls(cluster, deleted.map(toBinding));
    return { dryRun, warnings: [], created, deleted };
  },
});

export const ACL_OPERATIONS = [list, change];
