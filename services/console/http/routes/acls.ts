/** Routes for ACLs. */
import type { ClusterClient } from "../../../../client/cluster.ts";
import { requireNoError } from "../../../../client/cluster.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { DescribeAcls } from "../../../../protocol/messages/29_describe_acls.ts";
import { CreateAcls } from "../../../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../../../protocol/messages/31_delete_acls.ts";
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
const ANY = 1;

/** Returns all ACLs, or null if no authorizer is configured. */
async function describeAcls(cluster: ClusterClient): Promise<Acl[] | null> {
  const { errorCode, errorMessage, resources } = await cluster.request(DescribeAcls, {
    resourceTypeFilter: ANY,
    resourceNameFilter: null,
    patternTypeFilter: ANY,
    principalFilter: null,
    hostFilter: null,
    operation: ANY,
    permissionType: ANY,
  });
  try {
    requireNoError(errorCode, errorMessage);
  } catch (error) {
    if (error instanceof KafkaError && error.errorName === "SECURITY_DISABLED") return null;
    throw error;
  }
  return resources.flatMap(({ resourceType, resourceName, patternType, acls }) =>
    acls.map(({ principal, host, operation, permissionType }) => ({
      resourceType: RESOURCE_TYPES[resourceType - FIRST_CODE],
      resourceName,
      patternType: PATTERN_TYPES[patternType - 1] as Acl["patternType"],
      principal,
      host,
      operation: OPERATIONS[operation - FIRST_CODE],
      permission: PERMISSIONS[permissionType] as Acl["permission"],
    }))
  );
}

/** Returns Kafka's enum codes for the fields of an ACL. */
function toEnumCodes({ resourceType, patternType, operation, permission }: Acl) {
  return {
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
    const acls = await describeAcls(context.cluster);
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
  run: async ({ query: { dryRun = false }, body }, { cluster }) => {
    const existing = await describeAcls(cluster);
    if (existing === null) {
      throw new KafkaError("SECURITY_DISABLED", "No Authorizer is configured on the broker");
    }
    const names = new Set(existing.map(nameOf));
    const created = (body.create ?? []).filter((acl) => !names.has(nameOf(acl)));
    const deleted = (body.delete ?? []).filter((acl) => names.has(nameOf(acl)));
    if (!dryRun && created.length > 0) {
      const { results } = await cluster.request(CreateAcls, {
        creations: created.map((acl) => {
          const { patternType: resourcePatternType, ...codes } = toEnumCodes(acl);
          const { resourceName, principal, host } = acl;
          return { resourceName, principal, host, resourcePatternType, ...codes };
        }),
      });
      for (const { errorCode, errorMessage } of results) requireNoError(errorCode, errorMessage);
    }
    if (!dryRun && deleted.length > 0) {
      const { filterResults } = await cluster.request(DeleteAcls, {
        filters: deleted.map((acl) => {
          const { resourceType, patternType, ...codes } = toEnumCodes(acl);
          return {
            ...codes,
            resourceTypeFilter: resourceType,
            patternTypeFilter: patternType,
            resourceNameFilter: acl.resourceName,
            principalFilter: acl.principal,
            hostFilter: acl.host,
          };
        }),
      });
      for (const { errorCode, errorMessage } of filterResults) {
        requireNoError(errorCode, errorMessage);
      }
    }
    return { dryRun, warnings: [], created, deleted };
  },
});

export const ACL_OPERATIONS = [list, change];
