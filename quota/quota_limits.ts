/**
 * Resolves the quota of a client (KIP-13, KIP-55), in Kafka's order of precedence:
 *
 * 1. user and client ID
 * 2. user and default client ID
 * 3. user
 * 4. default user and client ID
 * 5. default user and default client ID
 * 6. default user
 * 7. client ID
 * 8. default client ID
 *
 * The first match also determines which connections share a rate: those of a user (3 and 6), of a
 * user and client ID (1, 2, 4 and 5), or of a client ID (7 and 8). If nothing matches, the sharing
 * depends on the entity types that have quotas (`DefaultQuotaCallback`).
 */

/**
 * One component of an entity: a name, null for the default, or undefined if the entity lacks it.
 */
type EntityComponent = string | null | undefined;

/** An entity's quota of one type. */
export interface EntityQuota {
  readonly user: EntityComponent;
  readonly clientId: EntityComponent;
  readonly limit: number;
}

/**
 * Identifies the clients that share a rate. An empty string matches any value, and a null client ID
 * represents requests without one.
 */
export interface QuotaTags {
  readonly user: string;
  readonly clientId: string | null;
}

/** Flags for the entity types that have quotas (`quotaTypesEnabled`). */
const CLIENT_ID = 1;
const USER = 2;
const USER_AND_CLIENT_ID = 4;

/** Returns a unique map key for a pair of components. */
function pairKey(user: EntityComponent, clientId: EntityComponent): string {
  return JSON.stringify([user === undefined ? 0 : user, clientId === undefined ? 0 : clientId]);
}

export class QuotaLimits {
  private readonly byEntity = new Map<string, number>();
  private readonly entityTypes: number = 0;

  constructor(quotas: Iterable<EntityQuota> = []) {
    for (const { user, clientId, limit } of quotas) {
      this.byEntity.set(pairKey(user, clientId), limit);
      this.entityTypes |= user === undefined
        ? CLIENT_ID
        : clientId === undefined
        ? USER
        : USER_AND_CLIENT_ID;
    }
  }

  /** Whether any quota exists. */
  get hasQuotas(): boolean {
    return this.entityTypes !== 0;
  }

  /** Returns the tags of the rate that a client shares. */
  tagsOf(user: string, clientId: string | null): QuotaTags {
    switch (this.entityTypes) {
      case 0:
      case CLIENT_ID:
        return { user: "", clientId };
      case USER:
        return { user, clientId: "" };
      case USER_AND_CLIENT_ID:
        return { user, clientId };
    }
    const namedClientId = clientId ?? undefined;
    // The checks follow the order of precedence above.
    if (namedClientId !== undefined && this.has(user, namedClientId)) return { user, clientId };
    if (this.has(user, null)) return { user, clientId };
    if (this.has(user, undefined)) return { user, clientId: "" };
    if (namedClientId !== undefined && this.has(null, namedClientId)) return { user, clientId };
    if (this.has(null, null)) return { user, clientId };
    if (this.has(null, undefined)) return { user, clientId: "" };
    return { user: "", clientId };
  }

  /** Returns the per-second limit for these tags, or Infinity if no quota applies. */
  limitOf({ user, clientId }: QuotaTags): number {
    // Client ID quotas do not apply to a request without a client ID.
    if (clientId === null) return Infinity;
    if (user !== "" && clientId !== "") {
      return this.get(user, clientId) ?? this.get(user, null) ?? this.get(null, clientId) ??
        this.get(null, null) ?? Infinity;
    }
    if (user !== "") return this.get(user, undefined) ?? this.get(null, undefined) ?? Infinity;
    if (clientId === "") return Infinity;
    return this.get(undefined, clientId) ?? this.get(undefined, null) ?? Infinity;
  }

  private has(user: EntityComponent, clientId: EntityComponent): boolean {
    return this.byEntity.has(pairKey(user, clientId));
  }

  private get(user: EntityComponent, clientId: EntityComponent): number | undefined {
    return this.byEntity.get(pairKey(user, clientId));
  }
}
