/**
 * Who may do what, as Kafka's `StandardAuthorizer` decides it. All operations that a client may carry out
 * on a resource are found at once and kept, so that a request costs a look into a map.
 */
import { LRUCache } from "lru-cache";
import {
  type Acl,
  AclOperation,
  aclText,
  ANY_USER,
  PatternType,
  PermissionType,
  WILDCARD,
} from "./acl.ts";
import { AclIndex, type AclsByPrincipal } from "./acl_index.ts";
import { type Principal, principalText } from "./principal.ts";

/** For how many names of resources the operations of one client are kept. */
const KEPT_NAMES_MAX = 10_000;

/** Longer names are not cached, which bounds the memory of the cache. Topic names have at most 249 characters. */
const CACHED_NAME_LENGTH_MAX = 255;

/** Of how many clients (user and address) they are kept. */
const KEPT_CLIENTS_MAX = 10_000;

const bitOf = (operation: number) => 1 << operation;

/** Every operation, as a bit field by code. */
const EVERYTHING = Object.values(AclOperation).filter((code) => code > AclOperation.ALL)
  .reduce<number>((bits, code) => bits | bitOf(code), 0);

const { READ, WRITE, DELETE, ALTER, DESCRIBE, ALTER_CONFIGS, DESCRIBE_CONFIGS } = AclOperation;

/** What ACLs that allow something allow besides. */
const IMPLIED: ReadonlyMap<number, number> = new Map([
  ...[READ, WRITE, DELETE, ALTER].map((code): [number, number] => [code, DESCRIBE]),
  [ALTER_CONFIGS, DESCRIBE_CONFIGS],
]);

function operationsOf({ operation, permissionType }: Acl): number {
  if (operation === AclOperation.ALL) return EVERYTHING;
  const implied = permissionType === PermissionType.ALLOW ? IMPLIED.get(operation) : undefined;
  return bitOf(operation) | (implied === undefined ? 0 : bitOf(implied));
}

export interface AuthorizerSettings {
  /** As texts: `User:admin`. They may do everything, whatever ACLs say. */
  readonly superUsers: ReadonlySet<string>;
  /** Whether resources that no ACL covers are everybody's. */
  readonly allowIfNoAcl: boolean;
}

/** Why something is allowed or not, in Kafka's words. */
export interface Ruling {
  readonly allowed: boolean;
  readonly rule: string;
}

export class Authorizer {
  readonly acls = new AclIndex();
  private readonly kept = new LRUCache<string, Rights>({ max: KEPT_CLIENTS_MAX });

  constructor(readonly settings: AuthorizerSettings) {}

  /** What a client may do: who it is, and its address as Java writes it. Follows the ACLs. */
  rightsOf(principal: Principal, host: string): Rights {
    const key = `${host} ${principalText(principal)}`;
    let rights = this.kept.get(key);
    if (rights === undefined) {
      this.kept.set(key, rights = new Rights(this, principalText(principal), host));
    }
    return rights;
  }
}

export class Rights {
  /** By resource type and name, the operations that are allowed, as a bit field. */
  private readonly operations: Map<string, number>[] = [];
  private keptNames = 0;
  /** The version of the ACLs that `operations` comes from. */
  private version = -1;
  private readonly isSuperUser: boolean;

  /** Use `Authorizer.rightsOf`. */
  constructor(
    private readonly authorizer: Authorizer,
    private readonly user: string,
    private readonly host: string,
  ) {
    this.isSuperUser = authorizer.settings.superUsers.has(user);
  }

  permits(operation: number, type: number, name: string): boolean {
    return (this.operationsOn(type, name) & bitOf(operation)) !== 0;
  }

  /** The operations that are allowed on a resource, as a bit field by code. */
  operationsOn(type: number, name: string): number {
    if (this.isSuperUser) return EVERYTHING;
    if (name.length > CACHED_NAME_LENGTH_MAX) return this.findOperations(type, name);
    const { version } = this.authorizer.acls;
    if (version !== this.version || this.keptNames >= KEPT_NAMES_MAX) {
      this.operations.length = 0;
      this.keptNames = 0;
      this.version = version;
    }
    const byName = this.operations[type] ??= new Map();
    const known = byName.get(name);
    if (known !== undefined) return known;
    const found = this.findOperations(type, name);
    byName.set(name, found);
    this.keptNames++;
    return found;
  }

  private concerns({ host }: Acl): boolean {
    return host === this.host || host === WILDCARD;
  }

  private ownAcls(acls: AclsByPrincipal): Acl[] {
    return [...acls.get(this.user) ?? [], ...acls.get(ANY_USER) ?? []];
  }

  private findOperations(type: number, name: string): number {
    let isCovered = false;
    let allowed = 0;
    let denied = 0;
    this.authorizer.acls.covering(type, name, (acls) => {
      isCovered = true;
      for (const acl of this.ownAcls(acls)) {
        if (!this.concerns(acl)) continue;
        if (acl.permissionType === PermissionType.ALLOW) allowed |= operationsOf(acl);
        else denied |= operationsOf(acl);
      }
    });
    if (!isCovered) return this.authorizer.settings.allowIfNoAcl ? EVERYTHING : 0;
    return allowed & ~denied;
  }

  /** Whether the operation is allowed on any resource of a type (`Authorizer.authorizeByResourceType`). */
  permitsAny(operation: number, type: number): boolean {
    // A name like any other: what is allowed for all, or to a super user, is allowed for it.
    if (this.permits(operation, type, "hardcode")) return true;
    const allowed: Acl[] = [];
    const denied = new Set<string>();
    const key = ({ patternType }: Acl, name: string) => `${patternType}/${name}`;
    for (const acl of this.authorizer.acls.allOf(type, [this.user, ANY_USER])) {
      if (!this.concerns(acl)) continue;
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

  /** The decision with its reason, for the log. */
  rulingOn(operation: number, type: number, name: string): Ruling {
    if (this.isSuperUser) return { allowed: true, rule: "SuperUser" };
    const allowed = this.permits(operation, type, name);
    let isCovered = false;
    let decisive: Acl | undefined;
    this.authorizer.acls.covering(type, name, (acls) => {
      isCovered = true;
      decisive ??= this.ownAcls(acls).find((acl) =>
        this.concerns(acl) && (operationsOf(acl) & bitOf(operation)) !== 0 &&
        (acl.permissionType === PermissionType.ALLOW) === allowed
      );
    });
    if (decisive !== undefined) return { allowed, rule: `MatchingAcl(acl=${aclText(decisive)})` };
    return { allowed, rule: allowed && !isCovered ? "DefaultAllow" : "DefaultDeny" };
  }
}
