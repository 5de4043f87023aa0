/**
 * Authorizes operations like Kafka's `StandardAuthorizer`. All of a client's allowed operations on
 * a resource are computed together and cached, so a check costs one map lookup.
 */
import { LRUCache } from "lru-cache";
import { CONNECT_TOPICS, CONNECT_TRANSACTIONAL_ID_PREFIX } from "../config/internal_topics.ts";
import {
  type Acl,
  AclOperation,
  aclText,
  ANY_USER,
  CLUSTER_NAME,
  PatternType,
  PermissionType,
  ResourceType,
  WILDCARD,
} from "./acl.ts";
import { hostMatcher } from "./acl_host.ts";
import { AclIndex, type AclsByPrincipal } from "./acl_index.ts";
import { type Principal, principalText } from "./principal.ts";

/** The maximum number of cached resources per client. */
const CACHED_NAMES_MAX = 10_000;

/** Longer names are not cached, which bounds the memory of the cache. Topic names have at most 249 characters. */
const CACHED_NAME_LENGTH_MAX = 255;

/** The maximum number of cached clients. A client is a principal and a host. */
const CACHED_CLIENTS_MAX = 10_000;

const bitOf = (operation: number) => 1 << operation;

/** All operations, as a bit field indexed by operation code. */
const ALL_OPERATIONS = Object.values(AclOperation).filter((code) => code > AclOperation.ALL)
  .reduce<number>((bits, code) => bits | bitOf(code), 0);

const { READ, WRITE, DELETE, ALTER, DESCRIBE, ALTER_CONFIGS, DESCRIBE_CONFIGS } = AclOperation;

/** Allowing an operation also allows the one that it maps to. */
const IMPLIED: ReadonlyMap<number, number> = new Map([
  ...[READ, WRITE, DELETE, ALTER].map((code): [number, number] => [code, DESCRIBE]),
  [ALTER_CONFIGS, DESCRIBE_CONFIGS],
]);

function operationBits({ operation, permissionType }: Acl): number {
  if (operation === AclOperation.ALL) return ALL_OPERATIONS;
  const implied = permissionType === PermissionType.ALLOW ? IMPLIED.get(operation) : undefined;
  return bitOf(operation) | (implied === undefined ? 0 : bitOf(implied));
}

/** All that ACLs can allow on a reserved resource, unless the principal may act as a node. */
const RESERVED_OPERATIONS = bitOf(DESCRIBE) | bitOf(DESCRIBE_CONFIGS);

/** Connect's topics hold passwords and decide as whom a connector runs, so a wildcard ACL must not open them. */
function isReserved(type: number, name: string): boolean {
  if (type === ResourceType.TOPIC) return CONNECT_TOPICS.includes(name);
  return type === ResourceType.TRANSACTIONAL_ID && name.startsWith(CONNECT_TRANSACTIONAL_ID_PREFIX);
}

/** Returns whether a client may write and describe a resource regardless of ACLs. */
export type Grant = (type: number, name: string) => boolean;

export interface AuthorizerSettings {
  /** Principals that bypass ACL checks, such as `User:admin`. */
  readonly superUsers: ReadonlySet<string>;
  /** Whether all users may access a resource that has no ACL (`allow.everyone.if.no.acl.found`). */
  readonly allowIfNoAcl: boolean;
}

/** A decision and the rule behind it, in the format of Kafka's authorizer log. */
export interface AuthorizationResult {
  readonly allowed: boolean;
  readonly rule: string;
}

export class Authorizer {
  readonly acls = new AclIndex();
  private readonly cache = new LRUCache<string, ClientPermissions>({ max: CACHED_CLIENTS_MAX });

  constructor(readonly settings: AuthorizerSettings) {}

  /**
   * Returns a client's permissions, which track later ACL changes. `host` is its address in Java's
   * notation.
   */
  permissionsOf(principal: Principal, host: string): ClientPermissions {
    const key = `${host} ${principalText(principal)}`;
    let permissions = this.cache.get(key);
    if (permissions === undefined) {
      this.cache.set(
        key,
        permissions = new ClientPermissions(this, principalText(principal), host),
      );
    }
    return permissions;
  }
}

export class ClientPermissions {
  /** The allowed operations as a bit field, by resource type and name. */
  private readonly operations: Map<string, number>[] = [];
  private cachedNames = 0;
  /** The ACL version from which `operations` was computed. */
  private version = -1;
  private readonly isSuperUser: boolean;
  private readonly matchesHost: (acl: Acl) => boolean;

  /** Use `Authorizer.permissionsOf`. */
  constructor(
    private readonly authorizer: Authorizer,
    private readonly user: string,
    private readonly host: string,
    private readonly grant: Grant | null = null,
  ) {
    this.isSuperUser = authorizer.settings.superUsers.has(user);
    this.matchesHost = hostMatcher(host);
  }

  /** Returns a copy with additional permissions. */
  withGrant(grant: Grant): ClientPermissions {
    return new ClientPermissions(this.authorizer, this.user, this.host, grant);
  }

  permits(operation: number, type: number, name: string): boolean {
    return (this.allowedOperations(type, name) & bitOf(operation)) !== 0;
  }

  /** Returns the allowed operations on a resource, as a bit field indexed by operation code. */
  allowedOperations(type: number, name: string): number {
    if (this.isSuperUser) return ALL_OPERATIONS;
    if (name.length > CACHED_NAME_LENGTH_MAX) return this.findOperations(type, name);
    const { version } = this.authorizer.acls;
    if (version !== this.version || this.cachedNames >= CACHED_NAMES_MAX) {
      this.operations.length = 0;
      this.cachedNames = 0;
      this.version = version;
    }
    const byName = this.operations[type] ??= new Map();
    const cached = byName.get(name);
    if (cached !== undefined) return cached;
    const found = this.findOperations(type, name);
    byName.set(name, found);
    this.cachedNames++;
    return found;
  }

  private principalAcls(acls: AclsByPrincipal): Acl[] {
    return [...acls.get(this.user) ?? [], ...acls.get(ANY_USER) ?? []];
  }

  private findOperations(type: number, name: string): number {
    const granted = this.grant?.(type, name) ? bitOf(WRITE) | bitOf(DESCRIBE) : 0;
    const allowed = this.aclOperations(type, name);
    return granted | (this.isRestricted(type, name) ? allowed & RESERVED_OPERATIONS : allowed);
  }

  private isRestricted(type: number, name: string): boolean {
    return isReserved(type, name) &&
      !this.permits(AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, CLUSTER_NAME);
  }

  private aclOperations(type: number, name: string): number {
    let hasAcls = false;
    let allowed = 0;
    let denied = 0;
    this.authorizer.acls.forEachMatching(type, name, (acls) => {
      hasAcls = true;
      for (const acl of this.principalAcls(acls)) {
        if (!this.matchesHost(acl)) continue;
        if (acl.permissionType === PermissionType.ALLOW) allowed |= operationBits(acl);
        else denied |= operationBits(acl);
      }
    });
    if (!hasAcls) return this.authorizer.settings.allowIfNoAcl ? ALL_OPERATIONS : 0;
    return allowed & ~denied;
  }

  /** Whether the operation is allowed on any resource of a type (`Authorizer.authorizeByResourceType`). */
  permitsAny(operation: number, type: number): boolean {
    // As in Kafka, probing an arbitrary name handles super users and rules that allow every name.
    if (this.permits(operation, type, "hardcode")) return true;
    const allowed: Acl[] = [];
    const denied = new Set<string>();
    const key = ({ patternType }: Acl, name: string) => `${patternType}/${name}`;
    for (const acl of this.authorizer.acls.aclsOfPrincipals(type, [this.user, ANY_USER])) {
      if (!this.matchesHost(acl)) continue;
      if (acl.operation !== operation && acl.operation !== AclOperation.ALL) continue;
      if (acl.permissionType === PermissionType.ALLOW) allowed.push(acl);
      else if (acl.resourceName === WILDCARD && acl.patternType === PatternType.LITERAL) {
        return false;
      } else denied.add(key(acl, acl.resourceName));
    }
    return allowed.some((acl) => {
      const { resourceName: name, patternType } = acl;
      if (patternType === PatternType.LITERAL && name === WILDCARD) return true;
      if (denied.has(key(acl, name))) return false;
      for (let end = 1; end <= name.length; end++) {
        if (denied.has(`${PatternType.PREFIXED}/${name.slice(0, end)}`)) return false;
      }
      return true;
    });
  }

  /** Returns the decision with the rule behind it, for logging. */
  explain(operation: number, type: number, name: string): AuthorizationResult {
    if (this.isSuperUser) return { allowed: true, rule: "SuperUser" };
    const allowed = this.permits(operation, type, name);
    if (!allowed && this.isRestricted(type, name)) return { allowed, rule: "ReservedForConnect" };
    let hasAcls = false;
    let decidingAcl: Acl | undefined;
    this.authorizer.acls.forEachMatching(type, name, (acls) => {
      hasAcls = true;
      decidingAcl ??= this.principalAcls(acls).find((acl) =>
        this.matchesHost(acl) && (operationBits(acl) & bitOf(operation)) !== 0 &&
        (acl.permissionType === PermissionType.ALLOW) === allowed
      );
    });
    if (decidingAcl !== undefined) {
      return { allowed, rule: `MatchingAcl(acl=${aclText(decidingAcl)})` };
    }
    return { allowed, rule: allowed && !hasAcls ? "DefaultAllow" : "DefaultDeny" };
  }
}
