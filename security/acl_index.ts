/** Indexes ACLs by resource pattern, so that a lookup visits only those that match the resource. */
import { type Acl, PatternType, WILDCARD } from "./acl.ts";

/** The ACLs of one resource pattern by principal, so that a check skips those of other principals. */
export type AclsByPrincipal = ReadonlyMap<string, ReadonlySet<Acl>>;

/** The ACLs of one resource type. */
class AclsOfType {
  readonly literals = new Map<string, Map<string, Set<Acl>>>();
  readonly prefixes = new Map<string, Map<string, Set<Acl>>>();
  /** The distinct prefix lengths, or null if they must be recomputed. */
  private lengths: readonly number[] | null = null;

  private byPattern({ patternType }: Acl): Map<string, Map<string, Set<Acl>>> {
    return patternType === PatternType.PREFIXED ? this.prefixes : this.literals;
  }

  add(acl: Acl): void {
    const byName = this.byPattern(acl);
    let byPrincipal = byName.get(acl.resourceName);
    if (byPrincipal === undefined) {
      byName.set(acl.resourceName, byPrincipal = new Map());
      this.lengths = null;
    }
    byPrincipal.set(acl.principal, (byPrincipal.get(acl.principal) ?? new Set<Acl>()).add(acl));
  }

  remove(acl: Acl): void {
    const byName = this.byPattern(acl);
    const byPrincipal = byName.get(acl.resourceName)!;
    const acls = byPrincipal.get(acl.principal)!;
    acls.delete(acl);
    if (acls.size === 0) byPrincipal.delete(acl.principal);
    if (byPrincipal.size > 0) return;
    byName.delete(acl.resourceName);
    this.lengths = null;
  }

  /** Calls `visit` with the ACLs of each pattern that matches `name`. */
  forEachMatching(name: string, visit: (acls: AclsByPrincipal) => void): void {
    const exact = this.literals.get(name);
    if (exact !== undefined) visit(exact);
    this.lengths ??= [...new Set([...this.prefixes.keys()].map(({ length }) => length))];
    for (const length of this.lengths) {
      if (length > name.length) continue;
      const acls = this.prefixes.get(name.slice(0, length));
      if (acls !== undefined) visit(acls);
    }
    // As in Kafka, the wildcard pattern is not applied to a name that starts with `*`.
    const wildcard = name.startsWith(WILDCARD) ? undefined : this.literals.get(WILDCARD);
    if (wildcard !== undefined) visit(wildcard);
  }
}

export class AclIndex {
  private readonly byId = new Map<string, Acl>();
  private readonly byType = new Map<number, AclsOfType>();
  /** Incremented on every change. */
  version = 0;

  /**
   * Applies the ACLs of a metadata image. `changed` lists the IDs that may differ. If it is
   * omitted, all ACLs are compared.
   */
  update(acls: ReadonlyMap<string, Acl>, changed?: Iterable<string>): void {
    for (const id of changed ?? new Set([...this.byId.keys(), ...acls.keys()])) {
      const before = this.byId.get(id);
      const after = acls.get(id);
      if (before === after) continue;
      this.version++;
      if (before !== undefined) this.byType.get(before.resourceType)!.remove(before);
      if (after === undefined) this.byId.delete(id);
      else {
        this.byId.set(id, after);
        this.getOrCreate(after.resourceType).add(after);
      }
    }
  }

  private getOrCreate(type: number): AclsOfType {
    let acls = this.byType.get(type);
    if (acls === undefined) this.byType.set(type, acls = new AclsOfType());
    return acls;
  }

  /** Calls `visit` with the ACLs of each pattern that matches a resource. */
  forEachMatching(type: number, name: string, visit: (acls: AclsByPrincipal) => void): void {
    this.byType.get(type)?.forEachMatching(name, visit);
  }

  /** Yields the ACLs of the given principals for a resource type. */
  *aclsOfPrincipals(type: number, principals: readonly string[]): Generator<Acl> {
    const acls = this.byType.get(type);
    if (acls === undefined) return;
    for (const byName of [acls.literals, acls.prefixes]) {
      for (const byPrincipal of byName.values()) {
        for (const principal of principals) {
          const found = byPrincipal.get(principal);
          if (found !== undefined) yield* found;
        }
      }
    }
  }
}
