/** The principal that configured a group's dead letters. Each dead letter is authorized for it (ADR 45). */
import { ConfigResourceType, configsOf } from "../../../cluster/image/metadata_image.ts";
import { apiKeyConfig } from "../../../config/api_keys.ts";
import { DEAD_LETTER_OWNER, DEAD_LETTER_TOPIC } from "../../../config/dead_letter_configs.ts";
import { javaAddress } from "../../../lib/net/ip_address.ts";
import {
  AclOperation,
  CLUSTER_NAME,
  type OperationName,
  ResourceType,
} from "../../../security/acl.ts";
import type { Authorizer } from "../../../security/authorizer.ts";
import { parsePrincipal, type Principal, principalText } from "../../../security/principal.ts";
import { DeadLetterTopicError, type Metadata } from "./destination.ts";

export interface OwnerServices extends Metadata {
  readonly authorizer: Authorizer | null;
  readonly hasUser: (name: string) => boolean;
}

const TAKE_OVER = `set ${DEAD_LETTER_TOPIC} again as another principal`;

function hasCredential({ type, name }: Principal, { image, hasUser }: OwnerServices): boolean {
  if (type !== "ApiKey") return hasUser(name);
  return configsOf(image, ConfigResourceType.BROKER, "").has(apiKeyConfig(name));
}

/** The value of `DEAD_LETTER_OWNER`. Only the removal of a "local" principal, a user or an API key, is visible. */
export function ownerText(principal: Principal, host: string, services: OwnerServices): string {
  const kind = hasCredential(principal, services) ? "local" : "external";
  return `${principalText(principal)} ${javaAddress(host)} ${kind}`;
}

export class Owner {
  private constructor(
    private readonly authorizer: Authorizer,
    private readonly principal: Principal,
    private readonly host: string,
  ) {}

  /**
   * Returns null if there is no authorizer, or if the configs were stored without an owner. Throws
   * `DeadLetterTopicError` if the owner was removed.
   */
  static of(groupId: string, services: OwnerServices): Owner | null {
    const { authorizer, image } = services;
    const text = configsOf(image, ConfigResourceType.GROUP, groupId).get(DEAD_LETTER_OWNER);
    if (authorizer === null || text === undefined) return null;
    const words = text.split(" ");
    const [host, kind] = words.splice(-2);
    const name = words.join(" ");
    const principal = parsePrincipal(name);
    if (principal === null || (kind !== "external" && !hasCredential(principal, services))) {
      throw new DeadLetterTopicError(
        `${name} configured the group's dead letters, but was removed; ${TAKE_OVER}`,
      );
    }
    return new Owner(authorizer, principal, host);
  }

  permits(operation: OperationName, topic: string): boolean {
    const permissions = this.authorizer.permissionsOf(this.principal, this.host);
    const code = AclOperation[operation];
    return permissions.permits(code, ResourceType.TOPIC, topic) ||
      (operation === "CREATE" && permissions.permits(code, ResourceType.CLUSTER, CLUSTER_NAME));
  }

  /** Throws `DeadLetterTopicError`. */
  require(operation: OperationName, topic: string): void {
    if (this.permits(operation, topic)) return;
    throw new DeadLetterTopicError(
      `${
        principalText(this.principal)
      } configured the group's dead letters, but lacks ${operation} ` +
        `permission on topic ${topic}; grant it, or ${TAKE_OVER}`,
    );
  }
}

/** Returns the owner, as `Owner.of` does. Throws `DeadLetterTopicError` unless it may copy these records. */
export function authorizeCopy(
  groupId: string,
  source: string,
  destination: string,
  services: OwnerServices,
): Owner | null {
  const owner = Owner.of(groupId, services);
  owner?.require("READ", source);
  owner?.require("WRITE", destination);
  return owner;
}
