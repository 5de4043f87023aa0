/** Finds the DENY ACLs that no request can match, and so only appear to restrict access (ADR 16). */
import { API_KEY_NAME_RULE, isApiKeyName } from "../config/api_keys.ts";
import { topicNameProblem } from "../protocol/topic_name.ts";
import {
  type Acl,
  AclOperation,
  type OperationName,
  operationText,
  PatternType,
  PermissionType,
  ResourceType,
  resourceTypeText,
  SUPPORTED_OPERATIONS,
  WILDCARD,
} from "./acl.ts";
import { matchesNoClient } from "./acl_host.ts";
import { parsePrincipal } from "./principal.ts";

type Binding = Omit<Acl, "id">;

/** The operations that requests are authorized for, by resource type. */
const CHECKED_OPERATIONS = new Map<number, readonly OperationName[]>([
  [ResourceType.TOPIC, SUPPORTED_OPERATIONS.TOPIC],
  [ResourceType.GROUP, SUPPORTED_OPERATIONS.GROUP],
  // DeleteTopics checks Delete on the cluster, although Kafka does not list it.
  [ResourceType.CLUSTER, [...SUPPORTED_OPERATIONS.CLUSTER, "DELETE"]],
  [ResourceType.TRANSACTIONAL_ID, SUPPORTED_OPERATIONS.TRANSACTIONAL_ID],
  [ResourceType.DELEGATION_TOKEN, SUPPORTED_OPERATIONS.DELEGATION_TOKEN],
  [ResourceType.USER, SUPPORTED_OPERATIONS.USER],
]);

const quoted = (text: string): string => JSON.stringify(text);

/** Whether any request is authorized for this operation on this type of resource. */
export function isCheckedOperation(
  { resourceType, operation }: Pick<Binding, "resourceType" | "operation">,
): boolean {
  const checked = CHECKED_OPERATIONS.get(resourceType) ?? [];
  return operation === AclOperation.ALL || checked.some((name) => AclOperation[name] === operation);
}

/** Whether a topic can have this name, or this prefix. */
export function canMatchTopic(name: string, isPrefix: boolean): boolean {
  // As a prefix, the wildcard has no special meaning, and "." and ".." are valid.
  const isSpecial = isPrefix ? /^\.\.?$/.test(name) : name === WILDCARD;
  return isSpecial || topicNameProblem(name) === null;
}

/** Returns why no client authenticates as this principal, or null if one can. */
export function unknownPrincipalReason(text: string): string | null {
  const principal = parsePrincipal(text);
  if (principal === null || (principal.type !== "User" && principal.type !== "ApiKey")) {
    return `no client has the principal ${quoted(text)}; write User:NAME or ApiKey:NAME ` +
      "(case-sensitive)";
  }
  const { type, name } = principal;
  if (type === "ApiKey" && !isApiKeyName(name)) {
    return `no API key has the name ${quoted(name)}; names have ${API_KEY_NAME_RULE}`;
  }
  if (name !== WILDCARD && name.endsWith(WILDCARD)) {
    return `the * in ${quoted(text)} matches only itself; name each user, or write User:*`;
  }
  // A certificate's subject can end with an escaped space (RFC 2253).
  if (!/^\s|(?<!\\)\s$/.test(name)) return null;
  return `the name in ${quoted(text)} starts or ends with whitespace; remove it`;
}

function unmatchedReason(acl: Binding): string | null {
  const { resourceType, resourceName, patternType, principal, host, operation } = acl;
  if (matchesNoClient(host)) {
    return `no client has the address ${quoted(host)}; use an IP address, a CIDR range or *`;
  }
  const isPrefix = patternType === PatternType.PREFIXED;
  if (resourceType === ResourceType.TOPIC && !canMatchTopic(resourceName, isPrefix)) {
    return `no topic can match ${quoted(resourceName)}; use one name, a prefix without *, or the ` +
      "literal name *";
  }
  if (!isCheckedOperation(acl)) {
    return `${operationText(operation)} does not apply to the resource type ` +
      `${resourceTypeText(resourceType)}; use ALL or one of ` +
      CHECKED_OPERATIONS.get(resourceType)?.join(", ");
  }
  return unknownPrincipalReason(principal);
}

/** Returns why a DENY would deny nothing, with the fix. Returns null for any other ACL. */
export function ineffectiveDenyProblem(
  acl: Binding,
  superUsers: readonly string[] = [],
): string | null {
  if (acl.permissionType !== PermissionType.DENY) return null;
  const reason = superUsers.includes(acl.principal)
    ? `${acl.principal} bypasses ACLs; first remove it from super.users`
    : unmatchedReason(acl);
  return reason && `The DENY has no effect, because ${reason}`;
}
