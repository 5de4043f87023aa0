/**
 * Authorizes registry requests by the caller's role and ACLs on the `_schemas` topic: Read allows
 * reading schemas, Write allows registering them, and so on.
 */
import { type Caller, type Role, roleIncludes, type ServiceHost } from "../../host.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { AUDIT_REQUEST } from "../audit.ts";
import { RegistryError } from "../core/errors.ts";
import { SCHEMAS_TOPIC } from "../store/schemas_topic.ts";

export type Permission = "Read" | "Write" | "Delete" | "AlterConfigs";

/**
 * Kafka's ACL operation codes, which are the bit positions in a Metadata response's authorized
 * operations (KIP-430).
 */
const OPERATIONS: Readonly<Record<Permission, number>> = {
  Read: 3,
  Write: 4,
  Delete: 6,
  AlterConfigs: 11,
};

const ROLES: Readonly<Record<Permission, Role>> = {
  Read: "view",
  Write: "write",
  Delete: "admin",
  AlterConfigs: "admin",
};

const FORBIDDEN = 40301;

/** Throws `RegistryError`. */
export async function requirePermission(
  serviceHost: ServiceHost,
  caller: Caller,
  permission: Permission,
): Promise<void> {
  const role = ROLES[permission];
  if (!roleIncludes(caller.role, role)) {
    serviceHost.auditOf(caller).roleDenied(AUDIT_REQUEST);
    throw new RegistryError(
      FORBIDDEN,
      `This request requires the role "${role}", but the API key has the role "${caller.role}"`,
    );
  }
  if (!serviceHost.config.text("authorizer.class.name")) return;
  using cluster = serviceHost.clientOf(caller);
  const { topics: [topic] } = await cluster.request(Metadata, {
    topics: [{ name: SCHEMAS_TOPIC }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  });
  // The topic does not exist before the first registration, but Metadata still returns its
  // authorized operations.
  const isMissing = topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  const isAllowed = (isMissing || topic.errorCode === ErrorCode.NONE) &&
    (topic.topicAuthorizedOperations & (1 << OPERATIONS[permission])) !== 0;
  // Reads are allowed in that case, because there is nothing to read.
  if (isAllowed || (isMissing && permission === "Read")) return;
  // If the topic is hidden from the caller, the Metadata request has logged the denial.
  if (topic.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
    const operation = permission === "AlterConfigs" ? "ALTER_CONFIGS" : permission.toUpperCase();
    serviceHost.auditOf(caller).denied(AUDIT_REQUEST, {
      operation,
      resource: `Topic:${SCHEMAS_TOPIC}`,
    });
  }
  throw new RegistryError(
    FORBIDDEN,
    `${caller.principal.type}:${caller.principal.name} does not have the ${permission} permission ` +
      `on topic ${SCHEMAS_TOPIC}`,
  );
}
