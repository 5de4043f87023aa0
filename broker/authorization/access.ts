/** Authorizes the operations of one request. */
import { topicNameOf } from "../../cluster/image/metadata_image.ts";
import { javaAddress } from "../../lib/net/ip_address.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { type ErrorName, KafkaError } from "../../protocol/errors.ts";
import {
  AclOperation,
  CLUSTER_NAME,
  type OperationName,
  ResourceType,
  type ResourceTypeName,
  resourceTypeText,
} from "../../security/acl.ts";
import type { ClientPermissions } from "../../security/authorizer.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";

const AUTHORIZATION_ERRORS: { readonly [Type in ResourceTypeName]?: ErrorName } = {
  TOPIC: "TOPIC_AUTHORIZATION_FAILED",
  GROUP: "GROUP_AUTHORIZATION_FAILED",
  CLUSTER: "CLUSTER_AUTHORIZATION_FAILED",
  TRANSACTIONAL_ID: "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  DELEGATION_TOKEN: "DELEGATION_TOKEN_AUTHORIZATION_FAILED",
  USER: "DELEGATION_TOKEN_AUTHORIZATION_FAILED",
};

export class Access {
  /** The topic IDs that `topicName` did not find. */
  private unknownIds: string[] | null = null;

  private constructor(
    private readonly api: string,
    readonly context: RequestContext,
    private readonly permissions: ClientPermissions,
  ) {}

  /** Returns null if there is no authorizer, or if the client is this node itself. */
  static of(api: string, context: RequestContext): Access | null {
    const { services: { authorizer }, client } = context;
    if (authorizer === null || client.isNode) return null;
    client.permissions ??= authorizer.permissionsOf(client.principal, javaAddress(client.host));
    return new Access(api, context, client.permissions);
  }

  /** Whether the operation is authorized. A denial is logged. */
  permits(operation: OperationName, type: ResourceTypeName, name = CLUSTER_NAME): boolean {
    if (this.permitsQuietly(operation, type, name)) return true;
    const codes = [AclOperation[operation], ResourceType[type]] as const;
    const action = { api: this.api, operation: codes[0], resourceType: codes[1], name };
    const { services: { denialLog }, client } = this.context;
    denialLog.recordDenial(client, action, () => this.permissions.explain(...codes, name));
    return false;
  }

  /**
   * Like `permits`, but does not log a denial. Use it for resources that the client did not name,
   * such as list elements.
   */
  permitsQuietly(operation: OperationName, type: ResourceTypeName, name = CLUSTER_NAME): boolean {
    return this.permissions.permits(AclOperation[operation], ResourceType[type], name);
  }

  permitsAny(operation: OperationName, type: ResourceTypeName): boolean {
    return this.permissions.permitsAny(AclOperation[operation], ResourceType[type]);
  }

  /**
   * Denies the whole request unless the operation is authorized, by throwing the error for the
   * resource type.
   */
  require(operation: OperationName, type: ResourceTypeName, name = CLUSTER_NAME): void {
    if (this.permits(operation, type, name)) return;
    const resource = `${resourceTypeText(ResourceType[type])} ${name}`;
    throw new KafkaError(
      AUTHORIZATION_ERRORS[type]!,
      `Request ${this.api} needs ${operation} permission on ${resource}.`,
    );
  }

  /**
   * Returns the authorized subset of `operations`. Both are bit fields indexed by `AclOperation`
   * code.
   */
  authorizedOperations(operations: number, type: ResourceTypeName, name = CLUSTER_NAME): number {
    return operations & this.permissions.allowedOperations(ResourceType[type], name);
  }

  /** Resolves a topic that is identified by name or by ID. Returns undefined for an unknown ID. */
  topicName(name: string | null, id: string): string | undefined {
    if (id === ZERO_UUID) return name || undefined;
    const topic = topicNameOf(this.context.services.image, id);
    if (topic === undefined) (this.unknownIds ??= []).push(id);
    return topic;
  }

  /**
   * Whether a topic ID that was unknown has become known since. Guards pass unknown IDs on for the handler to
   * reject, so the request must then be authorized again. Resets the list of unknown IDs.
   */
  hasMissedTopic(): boolean {
    const { unknownIds, context: { services: { image } } } = this;
    this.unknownIds = null;
    return unknownIds?.some((id) => image.topicsById.has(id)) ?? false;
  }
}
