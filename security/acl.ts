/** ACL types, with Kafka's codes (`AclOperation`, `ResourceType` and related enums). */
import type { MetadataRecordData } from "../protocol/metadata_records/mod.ts";

export const ResourceType = {
  UNKNOWN: 0,
  ANY: 1,
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const;

export const PatternType = { UNKNOWN: 0, ANY: 1, MATCH: 2, LITERAL: 3, PREFIXED: 4 } as const;

export const AclOperation = {
  UNKNOWN: 0,
  ANY: 1,
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15,
} as const;

export const PermissionType = { UNKNOWN: 0, ANY: 1, DENY: 2, ALLOW: 3 } as const;

export type OperationName = keyof typeof AclOperation;
export type ResourceTypeName = keyof typeof ResourceType;

/** The operations of each resource type (`AclEntry.supportedOperations`). */
export const SUPPORTED_OPERATIONS = {
  TOPIC: [
    "READ",
    "WRITE",
    "CREATE",
    "DELETE",
    "ALTER",
    "DESCRIBE",
    "DESCRIBE_CONFIGS",
    "ALTER_CONFIGS",
  ],
  GROUP: ["READ", "DELETE", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"],
  CLUSTER: [
    "CREATE",
    "ALTER",
    "DESCRIBE",
    "CLUSTER_ACTION",
    "DESCRIBE_CONFIGS",
    "ALTER_CONFIGS",
    "IDEMPOTENT_WRITE",
  ],
  TRANSACTIONAL_ID: ["WRITE", "DESCRIBE", "TWO_PHASE_COMMIT"],
  DELEGATION_TOKEN: ["DESCRIBE"],
  USER: ["CREATE_TOKENS", "DESCRIBE_TOKENS"],
} as const satisfies Partial<Record<ResourceTypeName, readonly OperationName[]>>;

/** An ACL as stored in the metadata log. */
export type Acl = MetadataRecordData<"AccessControlEntryRecord">;

/** The name of the single CLUSTER resource. */
export const CLUSTER_NAME = "kafka-cluster";

/** Matches any resource name, host or user. */
export const WILDCARD = "*";
export const ANY_USER = "User:*";

/** Returns the enum name of a code, as Kafka's tools print it. */
function nameOf(codes: Readonly<Record<string, number>>, code: number): string {
  return Object.keys(codes).find((name) => codes[name] === code) ?? "UNKNOWN";
}

/** Formats a resource type as in Kafka's log lines: `TransactionalId`. */
export function resourceTypeText(code: number): string {
  return nameOf(ResourceType, code).split("_").map((word) => word[0] + word.slice(1).toLowerCase())
    .join("");
}

export const operationText = (code: number) => nameOf(AclOperation, code);

/** Formats an ACL like Kafka's `StandardAcl.toString`. */
export function aclText(acl: Acl): string {
  return `StandardAcl(resourceType=${nameOf(ResourceType, acl.resourceType)}, ` +
    `resourceName=${acl.resourceName}, patternType=${nameOf(PatternType, acl.patternType)}, ` +
    `principal=${acl.principal}, host=${acl.host}, operation=${operationText(acl.operation)}, ` +
    `permissionType=${nameOf(PermissionType, acl.permissionType)})`;
}
