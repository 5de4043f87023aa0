/**
 * What somebody may do with schemas: as much as with the topic `_schemas`, by his role and by ACLs. Reading it is
 * reading schemas, writing to it is registering them, and so on.
 */
import { type Caller, includes, type Role, type ServiceHost } from "../../host.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { Metadata } from "../../../protocol/messages/03_metadata.ts";
import { AUDIT_REQUEST } from "../audit.ts";
import { RegistryError } from "../core/errors.ts";
import { SCHEMAS_TOPIC } from "../store/schemas_topic.ts";

export type Right = "Read" | "Write" | "Delete" | "AlterConfigs";

/** Numbers of Kafka's operations, which are bits in the answer of Metadata (KIP-430). */
const OPERATIONS: Readonly<Record<Right, number>> = {
  Read: 3,
  Write: 4,
  Delete: 6,
  AlterConfigs: 11,
};

const ROLES: Readonly<Record<Right, Role>> = {
  Read: "view",
  Write: "write",
  Delete: "admin",
  AlterConfigs: "admin",
};

const FORBIDDEN = 40301;

/** Throws `RegistryError`. */
export async function requireRight(
  surface: ServiceHost,
  asker: Caller,
  right: Right,
): Promise<void> {
  const role = ROLES[right];
  if (!includes(asker.role, role)) {
    surface.auditOf(asker).roleDenied(AUDIT_REQUEST);
    throw new RegistryError(
      FORBIDDEN,
      `This needs the role "${role}"; the key that was used has "${asker.role}"`,
    );
  }
  if (!surface.config.text("authorizer.class.name")) return;
  using cluster = surface.clientOf(asker);
  const { topics: [topic] } = await cluster.ask(Metadata, {
    topics: [{ name: SCHEMAS_TOPIC }],
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  });
  // Before the first schema there is no topic, but the rights to it are told all the same.
  const isMissing = topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  const isAllowed = (isMissing || topic.errorCode === ErrorCode.NONE) &&
    (topic.topicAuthorizedOperations & (1 << OPERATIONS[right])) !== 0;
  // And there is nothing to be read yet.
  if (isAllowed || (isMissing && right === "Read")) return;
  // If the topic is hidden from the caller, the Metadata request has logged the denial.
  if (topic.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
    const operation = right === "AlterConfigs" ? "ALTER_CONFIGS" : right.toUpperCase();
    surface.auditOf(asker).denied(AUDIT_REQUEST, { operation, resource: `Topic:${SCHEMAS_TOPIC}` });
  }
  throw new RegistryError(
    FORBIDDEN,
    `${asker.principal.type}:${asker.principal.name} has no right to ${right} on the topic ${SCHEMAS_TOPIC}`,
  );
}
