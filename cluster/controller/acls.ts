/** Controller operations for CreateAcls (30) and DeleteAcls (31). */
import { apiKeyConfig, storedKeyPrincipal } from "../../config/api_keys.ts";
import { brokerSuperUsers } from "../../config/security/super_users.ts";
import { filterInSteps, mapInSteps, setInSteps, type Steps } from "../../lib/async/steps.ts";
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
import { aclHostProblem } from "../../security/acl_host.ts";
import { ineffectiveDenyProblem } from "../../security/ineffective_deny.ts";
import { parsePrincipal } from "../../security/principal.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";
import { AclOwners } from "../image/mirror_acl_owners.ts";
import {
  type ApiError,
  apiError,
  checkRecordLimit,
  type ControllerContext,
  type ControllerResult,
  NO_ERROR,
} from "./operation.ts";

type Creation = CreateAclsRequest["creations"][number];

/** Returns a key that is equal for identical ACL bindings. */
const bindingKey = (acl: Omit<Acl, "id">) =>
  JSON.stringify([
    acl.resourceType,
    acl.resourceName,
    acl.patternType,
    acl.principal,
    acl.host,
    acl.operation,
    acl.permissionType,
  ]);

const isEnumValue = (codes: Readonly<Record<string, number>>, code: number) =>
  Object.values(codes).includes(code);

/** Returns the validation error for an ACL, or null if it is valid. */
function validateAcl(creation: Creation): string | null {
  const { resourceType, resourceName, resourcePatternType, operation, permissionType, principal } =
    creation;
  if (resourceType === ResourceType.CLUSTER && resourceName !== CLUSTER_NAME) {
    return `The only valid name for the CLUSTER resource is ${CLUSTER_NAME}`;
  }
  if (resourceName === "") return "Resource name should not be empty";
  if (resourceType === ResourceType.ANY) return "Invalid resourceType ANY";
  if (!isEnumValue(ResourceType, resourceType)) return `Invalid resourceType ${resourceType}`;
  if (resourcePatternType !== PatternType.LITERAL && resourcePatternType !== PatternType.PREFIXED) {
    const name = Object.entries(PatternType).find(([, code]) => code === resourcePatternType)?.[0];
    return `Invalid patternType ${name ?? resourcePatternType}: expected LITERAL or PREFIXED`;
  }
  if (operation === AclOperation.ANY) return "Invalid operation ANY";
  if (!isEnumValue(AclOperation, operation)) return `Invalid operation ${operation}`;
  if (permissionType === PermissionType.ANY) return "Invalid permissionType ANY";
  if (!isEnumValue(PermissionType, permissionType)) {
    return `Invalid permissionType ${permissionType}`;
  }
  if (!principal.includes(":")) {
    return `Could not parse principal from \`${principal}\` (no colon is present separating the ` +
      "principal type from the principal name)";
  }
  return null;
}

/** Kafka returns an empty message, not null, on success. */
const CREATED: ApiError = { errorCode: 0, errorMessage: "" };

/** The ACLs of an API key's own name do not apply to a key that acts as another principal. */
function borrowedPrincipalProblem(acl: Omit<Acl, "id">, image: MetadataImage): string | null {
  const principal = parsePrincipal(acl.principal);
  if (acl.permissionType !== PermissionType.DENY || principal?.type !== "ApiKey") return null;
  const value = configsOf(image, ConfigResourceType.BROKER, "").get(apiKeyConfig(principal.name));
  const actual = value === undefined ? undefined : storedKeyPrincipal(value);
  if (actual === undefined || actual === acl.principal) return null;
  return `The DENY has no effect, because that API key acts as ${actual}; deny that principal, ` +
    "or revoke the key";
}

/**
 * Handles CreateAcls. Each ACL succeeds or fails independently. An existing ACL produces no record,
 * and succeeds even if it would now be rejected. A mirror's copy becomes a local ACL.
 */
export function* createAcls(
  { creations }: CreateAclsRequest,
  { image, config, random }: ControllerContext,
): Steps<ControllerResult<CreateAclsResponse>> {
  const records: MetadataRecord[] = [];
  const existing = yield* setInSteps(yield* mapInSteps(image.acls.values(), bindingKey));
  const owners = AclOwners.of(image);
  const superUsers = brokerSuperUsers(config);
  const copies = new Set<Acl>();
  const results = yield* mapInSteps(creations, (creation): ApiError => {
    const problem = validateAcl(creation);
    if (problem !== null) return apiError("INVALID_REQUEST", problem);
    const { resourcePatternType: patternType, ...rest } = creation;
    const acl = { ...rest, patternType };
    const content = bindingKey(acl);
    const copy = owners && image.acls.get(owners.copyId(acl));
    if (copy) copies.add(copy);
    if (!existing.has(content)) {
      const rejection = aclHostProblem(acl.host) ?? ineffectiveDenyProblem(acl, superUsers) ??
        borrowedPrincipalProblem(acl, image);
      if (rejection !== null) return apiError("INVALID_REQUEST", rejection);
      existing.add(content);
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
    return CREATED;
  });
  checkRecordLimit(records);
  for (const copy of copies) {
    yield;
    owners!.claim(copy);
    records.push(
      metadataRecord("RemoveAccessControlEntryRecord", 0, { id: copy.id }),
      metadataRecord("AccessControlEntryRecord", 0, { ...copy, id: randomUuid(random) }),
    );
  }
  return { records: records.concat(owners?.claimRecords() ?? []), response: { results } };
}

/** Returns an error message if the filter contains an unknown code, otherwise null. */
function validateFilter(filter: DeleteAclsRequest["filters"][number]): string | null {
  const { resourceTypeFilter, patternTypeFilter, operation, permissionType } = filter;
  if (
    !isEnumValue(ResourceType, resourceTypeFilter) || !isEnumValue(PatternType, patternTypeFilter)
  ) {
    return `Unknown patternFilter. Resource type: ${resourceTypeFilter}, pattern type: ` +
      `${patternTypeFilter}`;
  }
  if (!isEnumValue(AclOperation, operation) || !isEnumValue(PermissionType, permissionType)) {
    return `Unknown entryFilter. Operation: ${operation}, permission type: ${permissionType}`;
  }
  return null;
}

/** The response lists an ACL once for every filter that matches it. */
const MATCHES_PER_REQUEST_MAX = 200_000;

/** Handles DeleteAcls: deletes every ACL that matches any filter. A filter fails if a mirror's source owns a match. */
export function* deleteAcls(
  { filters }: DeleteAclsRequest,
  { image }: ControllerContext,
): Steps<ControllerResult<DeleteAclsResponse>> {
  const deleted = new Set<string>();
  const owners = AclOwners.of(image);
  const filterResults = [];
  let matches = 0;
  for (const filter of filters) {
    yield;
    const problem = validateFilter(filter);
    if (problem !== null) {
      filterResults.push(apiError("INVALID_REQUEST", problem));
      continue;
    }
    const matching = yield* filterInSteps(image.acls.values(), (acl) => matchesAcl(filter, acl));
    if ((matches += matching.length) > MATCHES_PER_REQUEST_MAX) {
      throw new KafkaError(
        "POLICY_VIOLATION",
        `The filters in one request cannot have more than ${MATCHES_PER_REQUEST_MAX} ` +
          "matches; send fewer filters",
      );
    }
    const problems = yield* mapInSteps(matching, (acl) => owners?.deletionProblem(acl));
    const violation = problems.find(Boolean);
    if (violation) {
      filterResults.push(apiError("POLICY_VIOLATION", violation));
      continue;
    }
    const matchingAcls = yield* mapInSteps(matching, ({ id, ...acl }) => {
      deleted.add(id);
      owners?.claim({ id, ...acl });
      return { ...acl, errorMessage: null };
    });
    filterResults.push({ ...NO_ERROR, matchingAcls });
  }
  const records = Array.from(
    deleted,
    (id) => metadataRecord("RemoveAccessControlEntryRecord", 0, { id }),
  );
  checkRecordLimit(records);
  return { records: [...records, ...owners?.claimRecords() ?? []], response: { filterResults } };
}
