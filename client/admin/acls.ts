/** Describes, creates and deletes ACLs. Each function throws the first error, such as SECURITY_DISABLED. */
import { KafkaError } from "../../protocol/errors.ts";
import { DescribeAcls } from "../../protocol/messages/29_describe_acls.ts";
import { CreateAcls } from "../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../protocol/messages/31_delete_acls.ts";
import {
  type Acl,
  AclOperation,
  PatternType,
  PermissionType,
  ResourceType,
} from "../../security/acl.ts";
import { ineffectiveDenyProblem } from "../../security/ineffective_deny.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

/** The numbers are values of the enums in `security/acl.ts`. */
export type AclBinding = Pick<
  Acl,
  | "resourceType"
  | "resourceName"
  | "patternType"
  | "principal"
  | "host"
  | "operation"
  | "permissionType"
>;

/** An omitted field matches any value. */
export type AclFilter = Partial<AclBinding>;

function toProtocol(filter: AclFilter) {
  return {
    resourceTypeFilter: filter.resourceType ?? ResourceType.ANY,
    resourceNameFilter: filter.resourceName ?? null,
    patternTypeFilter: filter.patternType ?? PatternType.ANY,
    principalFilter: filter.principal ?? null,
    hostFilter: filter.host ?? null,
    operation: filter.operation ?? AclOperation.ANY,
    permissionType: filter.permissionType ?? PermissionType.ANY,
  };
}

export async function describeAcls(
  cluster: ClusterClient,
  filter: AclFilter = {},
): Promise<AclBinding[]> {
  const { resources, ...response } = await cluster.request(DescribeAcls, toProtocol(filter));
  requireNoError(response.errorCode, response.errorMessage);
  return resources.flatMap(({ acls, ...resource }) => acls.map((acl) => ({ ...resource, ...acl })));
}

/** Throws the controller's `KafkaError` for the first DENY that would have no effect, for a dry run. */
export function requireEffectiveDenies(
  acls: readonly AclBinding[],
  superUsers: readonly string[],
): void {
  for (const acl of acls) {
    const problem = ineffectiveDenyProblem(acl, superUsers);
    if (problem !== null) throw new KafkaError("INVALID_REQUEST", problem);
  }
}

export async function createAcls(
  cluster: ClusterClient,
  acls: readonly AclBinding[],
): Promise<void> {
  const { results } = await cluster.request(CreateAcls, {
    creations: acls.map(({ patternType, ...acl }) => ({
      ...acl,
      resourcePatternType: patternType,
    })),
  });
  for (const { errorCode, errorMessage } of results) requireNoError(errorCode, errorMessage);
}

/** Returns the deleted ACLs. */
export async function deleteAcls(
  cluster: ClusterClient,
  filters: readonly AclFilter[],
): Promise<AclBinding[]> {
  const { filterResults } = await cluster.request(DeleteAcls, { filters: filters.map(toProtocol) });
  for (const { errorCode, errorMessage } of filterResults) requireNoError(errorCode, errorMessage);
  const matching = filterResults.flatMap(({ matchingAcls }) => matchingAcls);
  return matching.map(({ errorCode, errorMessage, ...acl }) => {
    requireNoError(errorCode, errorMessage);
    return acl;
  });
}
