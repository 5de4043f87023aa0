/** Making and deleting ACLs: CreateAcls (30) and DeleteAcls (31) as the controller decides them. */
import { filterInSteps, mapInSteps, setInSteps, type Steps } from "../../lib/async/pacer.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type {
  CreateAclsRequest,
  CreateAclsResponse,
} from "../../protocol/messages/30_create_acls.ts";
import type {
  DeleteAclsRequest,
  DeleteAclsResponse,
} from "../../protocol/messages/31_delete_acls.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  type Acl,
  AclOperation,
  CLUSTER_NAME,
  PatternType,
  PermissionType,
  ResourceType,
} from "../../security/acl.ts";
import { matchesAcl } from "../../security/acl_filter.ts";
import {
  type ApiError,
  apiError,
  type ControllerContext,
  type Decision,
  NO_ERROR,
  requireBounded,
} from "./operation.ts";

type Creation = CreateAclsRequest["creations"][number];

/** What makes two ACLs the same. */
const contentOf = (acl: Omit<Acl, "id">) =>
  JSON.stringify([
    acl.resourceType,
    acl.resourceName,
    acl.patternType,
    acl.principal,
    acl.host,
    acl.operation,
    acl.permissionType,
  ]);

/** Whether a code is one of an enumeration's. */
const isOf = (codes: Readonly<Record<string, number>>, code: number) =>
  Object.values(codes).includes(code);

/** What is wrong with an ACL, if anything. */
function problemOf(creation: Creation): string | null {
  const { resourceType, resourceName, resourcePatternType, operation, permissionType, principal } =
    creation;
  if (resourceType === ResourceType.CLUSTER && resourceName !== CLUSTER_NAME) {
    return `The only valid name for the CLUSTER resource is ${CLUSTER_NAME}`;
  }
  if (resourceName === "") return "Invalid empty resource name";
  if (resourceType === ResourceType.ANY) return "Invalid resourceType ANY";
  if (!isOf(ResourceType, resourceType)) return `Invalid resourceType ${resourceType}`;
  if (resourcePatternType !== PatternType.LITERAL && resourcePatternType !== PatternType.PREFIXED) {
    return `Invalid patternType ${resourcePatternType}, neither LITERAL nor PREFIXED`;
  }
  if (operation === AclOperation.ANY) return "Invalid operation ANY";
  if (!isOf(AclOperation, operation)) return `Invalid operation ${operation}`;
  if (permissionType === PermissionType.ANY) return "Invalid permissionType ANY";
  if (!isOf(PermissionType, permissionType)) return `Invalid permissionType ${permissionType}`;
  if (!principal.includes(":")) return `A principal is like User:name, not ${principal}`;
  return null;
}

/** What Kafka says of an ACL that is there now. */
const MADE: ApiError = { errorCode: 0, errorMessage: "" };

/** Decides CreateAcls: each by itself. One that is there already makes no record. */
export function* createAcls(
  { creations }: CreateAclsRequest,
  { image, random }: ControllerContext,
): Steps<Decision<CreateAclsResponse>> {
  const records: MetadataRecord[] = [];
  const known = yield* setInSteps(yield* mapInSteps(image.acls.values(), contentOf));
  const results = yield* mapInSteps(creations, (creation): ApiError => {
    const problem = problemOf(creation);
    if (problem !== null) return apiError("INVALID_REQUEST", problem);
    const { resourcePatternType: patternType, ...rest } = creation;
    const acl = { ...rest, patternType };
    const content = contentOf(acl);
    if (!known.has(content)) {
      known.add(content);
      const { resourceType, resourceName, principal, host, operation, permissionType } = acl;
      records.push(metadataRecord("AccessControlEntryRecord", 0, {
        id: randomUuid(random),
        resourceType,
        resourceName,
        patternType,
        principal,
        host,
        operation,
        permissionType,
      }));
    }
    return MADE;
  });
  requireBounded(records);
  return { records, response: { results } };
}

/** What is wrong with a filter, if anything: codes that nothing has. */
function filterProblem(filter: DeleteAclsRequest["filters"][number]): string | null {
  const { resourceTypeFilter, patternTypeFilter, operation, permissionType } = filter;
  if (!isOf(ResourceType, resourceTypeFilter) || !isOf(PatternType, patternTypeFilter)) {
    return `Unknown patternFilter: type ${resourceTypeFilter}, pattern ${patternTypeFilter}`;
  }
  if (!isOf(AclOperation, operation) || !isOf(PermissionType, permissionType)) {
    return `Unknown entryFilter: operation ${operation}, permission ${permissionType}`;
  }
  return null;
}

/** The response lists an ACL once for every filter that matches it. */
const MATCHES_PER_REQUEST_MAX = 200_000;

/** Decides DeleteAcls: whatever matches one of the filters. */
export function* deleteAcls(
  { filters }: DeleteAclsRequest,
  { image }: ControllerContext,
): Steps<Decision<DeleteAclsResponse>> {
  const deleted = new Set<string>();
  const filterResults = [];
  let matches = 0;
  for (const filter of filters) {
    yield;
    const problem = filterProblem(filter);
    if (problem !== null) {
      filterResults.push(apiError("INVALID_REQUEST", problem));
      continue;
    }
    const matching = yield* filterInSteps(image.acls.values(), (acl) => matchesAcl(filter, acl));
    if ((matches += matching.length) > MATCHES_PER_REQUEST_MAX) {
      throw new KafkaError(
        "POLICY_VIOLATION",
        `The filters of one request may not have more than ${MATCHES_PER_REQUEST_MAX} matches; send fewer filters`,
      );
    }
    const matchingAcls = yield* mapInSteps(matching, ({ id, ...acl }) => {
      deleted.add(id);
      return { ...acl, errorMessage: null };
    });
    filterResults.push({ ...NO_ERROR, matchingAcls });
  }
  const records = Array.from(
    deleted,
    (id) => metadataRecord("RemoveAccessControlEntryRecord", 0, { id }),
  );
  requireBounded(records);
  return { records, response: { filterResults } };
}
